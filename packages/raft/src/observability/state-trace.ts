import { aFunction, aNumber, checkArgument } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { type Configuration, emptyConfiguration } from "../configuration/index.js";
import type { AppendEntriesResponse, Message } from "../messages.js";
import type { RaftNodeEvent } from "../node/node-dependencies.js";
import type { Entry, Role } from "../types.js";
import {
  formatIds,
  messageEventName,
  roleNames,
  type StateTraceEvent,
  type StateTraceEventName,
  tracedChanges,
  tracedMessage,
} from "./state-trace-event.js";

/**
 * Writes one JSON line per transition, in the schema of etcd-io/raft's `Traceetcdraft.tla`. Write
 * the lines of all nodes to one file, in order of occurrence. Each line is
 * `{"tag":"trace","event":{…}}` with the event name, the node (`nid`), its hard state, role, last
 * index and voters, and the message or change concerned. The state is the one after the event,
 * except for received messages and applied changes.
 *
 * The specification does not model pre-vote, reads, transfers or multi-member changes, so disable
 * pre-vote for traces that you want to check. It treats a write as durable when submitted, so it
 * cannot check crashes that lose writes. Heartbeats, snapshots and the bootstrap entry are mapped
 * to their nearest equivalents.
 *
 * The tests check traces against rules taken from the specification. TLC itself has not been run on
 * one.
 *
 * @param id - the node's id. The node must run with `traceSteps`, or messages are not traced.
 * @param write - receives each line, without a line break.
 * @returns a listener that must receive every event from the start: use it as a node's `onEvent` or
 *   a core's trace sink.
 */
export function createStateTrace(
  id: NodeId,
  write: (line: string) => void,
): (event: RaftNodeEvent) => void {
  checkArgument("createStateTrace()", "id", id, aNumber);
  checkArgument("createStateTrace()", "write", write, aFunction);
  const tracer = new StateTracer(id, write);
  return (event) => tracer.take(event);
}

class StateTracer {
  readonly #id: NodeId;
  readonly #write: (line: string) => void;
  /** The node's state, reconstructed from its events. */
  #role: Role = "follower";
  #term = 0;
  #votedFor: NodeId = 0;
  #commitIndex = 0;
  #lastIndex = 0;
  #configuration: Configuration = emptyConfiguration;
  /** The index that the leader has acknowledged to itself. */
  #ownMatch = 0;
  /**
   * Pending self-acknowledgements with the write that each waits for, which is infinite until the
   * step ends.
   */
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

  /** Delivers the self-acknowledgements that waited for writes up to `sequence`. */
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
    // A change is traced by the event that follows this one.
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

  /** The specification models the leader's own durable write as a response to itself. */
  #acknowledgeOwn(): void {
    const fields = { rejected: false, index: this.#lastIndex, hintIndex: 0, hintTerm: 0 };
    const own: AppendEntriesResponse = {
      type: "AppendEntriesResponse",
      group: 0,
      from: this.#id,
      to: this.#id,
      term: this.#term,
      ...fields,
    };
    this.#message("Send", own);
    this.#toSelf.push({ sequence: Number.POSITIVE_INFINITY, message: own });
  }

  #configured(index: number, configuration: Configuration): void {
    // The bootstrap entry changes nothing for the initial members.
    const isKnown =
      index === 1 && configuration.voters.join() === this.#configuration.voters.join();
    if (!isKnown)
      this.#line("ApplyConfChange", { prop: { cc: { newconf: formatIds(configuration.voters) } } });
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
      conf: [formatIds(voters), formatIds(votersOutgoing)],
      ...more,
    };
    this.#write(JSON.stringify({ tag: "trace", event }));
  }
}
