import { EventEmitter } from "node:events";
import type { Logger, NodeId, Scheduler } from "@octopii/interfaces";
import type { Index, Role, Term } from "@octopii/raft";
import type { Alarm, NodeEvent, ReplicaHalted } from "../types/events.ts";

/** The events of {@link Node.events}. Each has at most one argument. */
export interface NodeEventMap {
  /**
   * This node learned of a leader change, or that the same leader has won a new term. `leaderId` is
   * null while no leader is known.
   */
  "leader:changed": [{ readonly leaderId: NodeId | null; readonly term: Term }];
  /** This node's Raft role or term changed. */
  "role:changed": [{ readonly role: Role; readonly term: Term }];
  /** A new membership took effect on this node. */
  "membership:changed": [
    { readonly voters: readonly NodeId[]; readonly learners: readonly NodeId[] },
  ];
  /**
   * A snapshot up to `index` is durable. It can be used to compact the log and to catch up
   * followers.
   */
  "snapshot:taken": [{ readonly index: Index }];
  /**
   * Taking a snapshot failed. No data is lost, but the log grows until one succeeds. Check the
   * disk.
   */
  "snapshot:failed": [{ readonly error: unknown }];
  /** The state machine was restored from a snapshot sent by the leader. */
  "snapshot:restored": [{ readonly index: Index }];
  /** The state machine threw. No entry from that index on is applied until the cluster skips it. */
  "replica:halted": [ReplicaHalted];
  /** The state machine is applying committed entries again. */
  "replica:resumed": [];
  /** An alarm was raised or updated. It is listed in `status().alarms` until it clears. */
  alarm: [Alarm];
  /** The cause of an alarm is gone. */
  "alarm:cleared": [Alarm];
  /** The node stopped after a fatal error. You must still call `close()`. */
  "node:stopped": [{ readonly error: unknown }];
}

/**
 * A typed Node.js `EventEmitter`. Use `node.events.on("leader:changed", …)`, or `once` and `on`
 * from `node:events`.
 */
export type NodeEvents = EventEmitter<NodeEventMap>;

/**
 * Emits a node's public events in a later event-loop turn, so that a listener can call the node and
 * cannot disrupt it.
 */
export class NodeEventEmitter {
  readonly emitter: NodeEvents = new EventEmitter<NodeEventMap>();
  /** Whether the node has known a leader since it started. */
  hasSeenLeader = false;
  readonly #scheduler: Scheduler;
  readonly #logger: Logger;
  /** Events to emit in the next turn, in order. */
  #pending: (() => void)[] = [];

  constructor(scheduler: Scheduler, logger: Logger) {
    this.#scheduler = scheduler;
    this.#logger = logger;
  }

  emit<Name extends keyof NodeEventMap>(name: Name, ...args: NodeEventMap[Name]): void {
    if (this.emitter.listenerCount(name) === 0) return;
    if (this.#pending.length === 0) this.#scheduler.nextTurn(() => this.#emitPending());
    this.#pending.push(() => (this.emitter as EventEmitter).emit(name, ...args));
  }

  #emitPending(): void {
    const pending = this.#pending;
    this.#pending = [];
    for (const emit of pending) {
      try {
        emit();
      } catch (error) {
        this.#logger.error({ error }, "Node event listener threw");
      }
    }
  }

  /** Translates an internal event into public events, if it has any. */
  observe(event: NodeEvent): void {
    switch (event.type) {
      case "role":
        return this.emit("role:changed", { role: event.role, term: event.term });
      case "leader":
        this.hasSeenLeader = true;
        return this.emit("leader:changed", { leaderId: event.leaderId || null, term: event.term });
      case "configuration": {
        const { voters, learners } = event.configuration;
        return this.emit("membership:changed", { voters, learners });
      }
      case "snapshot":
        if (event.phase === "available")
          this.emit("snapshot:taken", { index: event.snapshot.index });
        return;
      case "snapshotFailed":
        return this.emit("snapshot:failed", { error: event.error });
      case "restored":
        return this.emit("snapshot:restored", { index: event.snapshot.index });
      case "halted":
        return this.emit("replica:halted", event);
      case "alarm":
        return this.emit(event.isActive ? "alarm" : "alarm:cleared", event.alarm);
      case "stopped":
        return this.emit("node:stopped", { error: event.error });
      default:
        return;
    }
  }
}
