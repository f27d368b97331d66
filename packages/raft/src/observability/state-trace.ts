import type { NodeId } from "@octopii/interfaces";
import { type Configuration, emptyConfiguration } from "../configuration/index.js";
import type { AppendEntriesResponse, Message } from "../messages.js";
import type { RaftNodeEvent } from "../node/node-ports.js";
import type { Entry, Role } from "../types.js";
import {
  idsOf,
  messageEventName,
  roleNames,
  type StateTraceEvent,
  type StateTraceEventName,
  tracedChanges,
  tracedMessage,
} from "./state-trace-event.js";

/**
 * Writes a line of JSON for every transition, in the schema that etcd-io/raft's `Traceetcdraft.tla` reads; the lines of all replicas belong into
 * one file, in the order in which things happened. Each line is `{"tag":"trace","event":{…}}`: the event's name, the replica (`nid`), its hard
 * state, role, last index and voters after the event (before it, for a message that is received and a change that takes effect), and the message
 * or change that it is about.
 *
 * The specification knows no pre-vote, reads, transfers, and no changes of several members at once: turn pre-vote off for a trace that it is to
 * judge. It takes a write for done when it is handed over, so it cannot judge a crash that loses writes. Heartbeats, snapshots and the first
 * entry of a group stand for what the specification has in their place.
 *
 * Our tests hold traces against rules taken from the specification; TLC itself has not been run on one.
 *
 * @param id - of the replica, which must run with `traceSteps`: without, no message is told of.
 * @param write - takes each line, without a line break.
 * @returns what is to be given every event from the first: a node's `onEvent`, or a core's trace sink.
 */
export function createStateTrace(
  id: NodeId,
  write: (line: string) => void,
): (event: RaftNodeEvent) => void {
  const tracer = new StateTracer(id, write);
  return (event) => tracer.take(event);
}

class StateTracer {
  readonly #id: NodeId;
  readonly #write: (line: string) => void;
  /** The replica, as its events tell. */
  #role: Role = "follower";
  #term = 0;
  #votedFor: NodeId = 0;
  #commitIndex = 0;
  #lastIndex = 0;
  #configuration: Configuration = emptyConfiguration;
  /** What this replica has acknowledged to itself as leader. */
  #ownMatch = 0;
  /** What it is about to acknowledge so, each with the write that it waits for: infinite until the step has ended. */
  #toSelf: { sequence: number; readonly message: AppendEntriesResponse }[] = [];
  #hasSent = false;

  constructor(id: NodeId, write: (line: string) => void) {
    this.#id = id;
    this.#write = write;
  }

  take(event: RaftNodeEvent): void {
    switch (event.type) {
      case "restore":
        return this.#begin(event);
      case "message":
        this.#hasSent ||= event.way === "sent";
        return this.#message(event.way === "sent" ? "Send" : "Receive", event.message);
      case "durable":
        return this.#receiveOwn(event.sequence);
      case "stepped":
        return this.#stepped(event.sequence, event.isApplying);
      default:
        return this.#render(event);
    }
  }

  #begin({
    hardState,
    commitIndex,
    lastIndex,
    configuration,
  }: RaftNodeEvent & { readonly type: "restore" }): void {
    this.#term = hardState.currentTerm;
    this.#votedFor = hardState.votedFor;
    this.#commitIndex = commitIndex;
    this.#lastIndex = lastIndex;
    this.#configuration = configuration;
    this.#line("InitState");
    this.#line("BecomeFollower");
  }

  #stepped(sequence: number, isApplying: boolean): void {
    for (const own of this.#toSelf)
      if (own.sequence === Number.POSITIVE_INFINITY) own.sequence = sequence;
    if (sequence !== 0 || isApplying || this.#hasSent) this.#line("Ready");
    this.#hasSent = false;
  }

  /** What waited for the writes up to `sequence` reaches this replica itself. */
  #receiveOwn(sequence: number): void {
    const arrived = this.#toSelf.filter((own) => own.sequence <= sequence);
    this.#toSelf = this.#toSelf.filter((own) => own.sequence > sequence);
    for (const { message } of arrived) {
      this.#message("Receive", message);
      if (message.term === this.#term) this.#ownMatch = Math.max(this.#ownMatch, message.index);
    }
  }

  #render(event: RaftNodeEvent): void {
    switch (event.type) {
      case "role":
        return this.#become(event.role, event.term);
      case "vote":
        if (event.granted && event.ballot === "vote") this.#votedFor = event.candidate;
        return;
      case "append":
        return this.#append(event.entries);
      case "changeProposed":
        return this.#changeProposed({ changes: tracedChanges(event.change) });
      case "autoLeave":
        return this.#changeProposed({ changes: [] });
      case "truncate":
        this.#lastIndex = event.index - 1;
        return;
      case "commit":
        this.#commitIndex = event.index;
        return this.#role === "leader" ? this.#line("Commit") : undefined;
      case "configuration":
        return this.#configured(event.index, event.configuration);
      case "snapshot":
        return event.phase === "restoring" ? this.#restoring(event.snapshot.index) : undefined;
      default:
        return;
    }
  }

  #become(role: Role, term: number): void {
    if (term > this.#term) this.#votedFor = 0;
    this.#role = role;
    this.#term = term;
    if (role === "candidate") this.#votedFor = this.#id;
    if (role === "leader") this.#ownMatch = this.#lastIndex;
    if (role === "follower") this.#line("BecomeFollower");
    else if (role === "candidate") this.#line("BecomeCandidate");
    else if (role === "leader") this.#line("BecomeLeader");
  }

  #append(entries: readonly Entry[]): void {
    if (this.#role !== "leader") {
      this.#lastIndex += entries.length;
      return;
    }
    // A change has a line of its own, which the event after this one brings.
    if (entries[0]?.kind === "configuration") return;
    for (const _entry of entries) {
      this.#line("Replicate");
      this.#lastIndex++;
    }
    this.#acknowledgeOwn();
  }

  #changeProposed(cc: { changes: ReturnType<typeof tracedChanges> }): void {
    if (cc.changes.length > 0) this.#line("ChangeConf", { prop: { cc } });
    this.#lastIndex++;
    this.#acknowledgeOwn();
  }

  /** A leader's own log counts when it is on the disk: the specification has it send itself an answer. */
  #acknowledgeOwn(): void {
    const answer = { rejected: false, index: this.#lastIndex, hintIndex: 0, hintTerm: 0 };
    const own: AppendEntriesResponse = {
      type: "AppendEntriesResponse",
      group: 0,
      from: this.#id,
      to: this.#id,
      term: this.#term,
      ...answer,
    };
    this.#message("Send", own);
    this.#toSelf.push({ sequence: Number.POSITIVE_INFINITY, message: own });
  }

  #configured(index: number, configuration: Configuration): void {
    // The founders knew it from the start.
    const isKnown =
      index === 1 && configuration.voters.join() === this.#configuration.voters.join();
    if (!isKnown)
      this.#line("ApplyConfChange", { prop: { cc: { newconf: idsOf(configuration.voters) } } });
    this.#configuration = configuration;
  }

  #restoring(index: number): void {
    this.#lastIndex = index;
    this.#commitIndex = index;
  }

  #message(way: "Send" | "Receive", message: Message): void {
    const name = messageEventName(way, message);
    const msg = tracedMessage(message);
    if (name === null || msg === null) return;
    const isAppend = way === "Send" && message.type === "AppendEntries";
    this.#line(
      name,
      isAppend ? { msg, prop: { match: this.#ownMatch, next: this.#ownMatch + 1 } } : { msg },
    );
  }

  #line(name: StateTraceEventName, more: Pick<StateTraceEvent, "msg" | "prop"> = {}): void {
    const { voters, votersOutgoing } = this.#configuration;
    const event: StateTraceEvent = {
      name,
      nid: String(this.#id),
      state: { term: this.#term, vote: String(this.#votedFor), commit: this.#commitIndex },
      role: roleNames[this.#role],
      log: this.#lastIndex,
      conf: [idsOf(voters), idsOf(votersOutgoing)],
      ...more,
    };
    this.#write(JSON.stringify({ tag: "trace", event }));
  }
}
