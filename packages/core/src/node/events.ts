import { EventEmitter } from "node:events";
import type { Logger, NodeId, Scheduler } from "@octopii/interfaces";
import type { Index, RaftNodeEvent, Role, Term } from "@octopii/raft";
import type { Halt } from "../replica/halt.js";

/**
 * All that happens in a node's replica of the Raft group, in its order, and the node's own end: for traces and tests. `stopped` comes once, when
 * the node stops by itself because its storage, or Raft itself, failed; `error` says which.
 */
export type NodeEvent = RaftNodeEvent | ReplicaHalted;

/** The state machine threw something that is no rejection: nothing is applied from that entry on. */
export interface ReplicaHalted extends Halt {
  readonly type: "halted";
  readonly error: unknown;
}

/** What a node's owner may want to act on. Each event has one argument. */
export interface NodeEventMap {
  /** Somebody else leads, as far as this node knows; null while nobody does. */
  "leader:changed": [{ readonly leaderId: NodeId | null; readonly term: Term }];
  /** This node has another part in the cluster. */
  "role:changed": [{ readonly role: Role; readonly term: Term }];
  /** Another membership is in effect on this node. */
  "membership:changed": [
    { readonly voters: readonly NodeId[]; readonly learners: readonly NodeId[] },
  ];
  /** A snapshot up to `index` is safe, from which the log can be compacted and others brought up. */
  "snapshot:taken": [{ readonly index: Index }];
  /** A snapshot of the state could not be taken. Nothing is lost, but the log grows until one can: look at the disk. */
  "snapshot:failed": [{ readonly error: unknown }];
  /** The state is that of a snapshot from the leader now. */
  "snapshot:restored": [{ readonly index: Index }];
  /** The state machine threw: nothing is applied from that entry on, until the cluster skips it. */
  "replica:halted": [ReplicaHalted];
  /** The state machine applies again what is committed. */
  "replica:resumed": [];
  /** The node stopped by itself and takes no part any more; close it. */
  "node:stopped": [{ readonly error: unknown }];
}

/**
 * A node's events, by Node.js's own means: `node.events.on("leader:changed", …)`, and from `node:events`, `once(node.events, "…", { signal })` and
 * `for await (const [event] of on(node.events, "…", { signal }))`.
 */
export type NodeEvents = EventEmitter<NodeEventMap>;

/** Tells a node's owner what happens, in a turn of its own: whoever listens may call the node, and cannot disturb it. */
export class NodeNews {
  readonly emitter: NodeEvents = new EventEmitter<NodeEventMap>();
  readonly #scheduler: Scheduler;
  readonly #logger: Logger;
  /** What is to be told in the next turn, in its order. */
  #untold: (() => void)[] = [];
  #leaderId: NodeId = 0;

  constructor(scheduler: Scheduler, logger: Logger) {
    this.#scheduler = scheduler;
    this.#logger = logger;
  }

  tell<Name extends keyof NodeEventMap>(name: Name, ...args: NodeEventMap[Name]): void {
    if (this.emitter.listenerCount(name) === 0) return;
    if (this.#untold.length === 0) this.#scheduler.nextTurn(() => this.#tellAll());
    this.#untold.push(() => (this.emitter as EventEmitter).emit(name, ...args));
  }

  #tellAll(): void {
    const untold = this.#untold;
    this.#untold = [];
    for (const tell of untold) {
      try {
        tell();
      } catch (error) {
        this.#logger.error({ error }, "A listener of the node's events threw.");
      }
    }
  }

  /** Picks out of all that happens what an owner may act on. */
  observe(event: NodeEvent): void {
    switch (event.type) {
      case "role":
        this.tell("role:changed", { role: event.role, term: event.term });
        return this.#leader(event.leaderId, event.term);
      case "leader":
        return this.#leader(event.leaderId, event.term);
      case "configuration": {
        const { voters, learners } = event.configuration;
        return this.tell("membership:changed", { voters, learners });
      }
      case "snapshot":
        if (event.phase === "available")
          this.tell("snapshot:taken", { index: event.snapshot.index });
        return;
      case "snapshotFailed":
        return this.tell("snapshot:failed", { error: event.error });
      case "restored":
        return this.tell("snapshot:restored", { index: event.snapshot.index });
      case "halted":
        return this.tell("replica:halted", event);
      case "stopped":
        return this.tell("node:stopped", { error: event.error });
      default:
        return;
    }
  }

  #leader(leaderId: NodeId, term: Term): void {
    if (leaderId === this.#leaderId) return;
    this.#leaderId = leaderId;
    this.tell("leader:changed", { leaderId: leaderId || null, term });
  }
}
