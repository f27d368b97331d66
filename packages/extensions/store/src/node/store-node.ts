import type { ContinuousBackupOptions } from "@octopii/backup";
import type { Instrumentation, Node, NodeDependencies, NodeOptions } from "@octopii/core";
import type { EmbeddedStateMachine } from "@octopii/core/internal";
import type { Metrics } from "@octopii/interfaces";
import type { Engine } from "../data/engine/engine.ts";
import type { ModuleDefinition } from "../definition/definition.ts";
import type { WorkerOptions } from "../definition/jobs.ts";
import type { Store } from "../definition/store.ts";
import type { TimerRetryOptions } from "../definition/timers.ts";
import type { Tracing } from "../definition/tracing.ts";

/** The options of `core`'s node, and the engine. */
export interface StoreNodeOptions extends NodeOptions {
  /** The destination of a continuous backup, or all of its options. Default: none. */
  readonly backup?: string | ContinuousBackupOptions;
  /** Stores this node's rows. The node closes it. Default: `memoryEngine()`. */
  readonly engine?: Engine;
  /** The retries of timers. The leader's values apply. */
  readonly timers?: TimerRetryOptions;
  /** How this node runs jobs, or false to leave them to other workers. Default: it runs all. */
  readonly worker?: WorkerOptions | false;
  /**
   * Whether a dead letter keeps the stack of its error. A stack has the paths of files, so a test
   * whose rows must be the same on every machine turns it off. Default: true.
   */
  readonly recordStacks?: boolean;
  /** Records spans: pass `openTelemetry` of `@octopii/store/opentelemetry`. Default: none. */
  readonly tracing?: Tracing | undefined;
}

/** The dependencies of `core`'s node. The store supplies the state machine. */
export interface StoreNodeDependencies
  extends Omit<
    NodeDependencies,
    "stateMachine" | "remoteProposals" | "continuousBackup" | "runContained"
  > {
  /**
   * Creates the handler behind `monitor()` of `openStore`, for each node before it starts: pass
   * `createHttpHandler` of `@octopii/http`. The node's `close()` closes it. Default: none.
   */
  readonly createMonitor?: (node: StoreNode) => {
    fetch(request: Request): Promise<Response>;
    close(): void;
  };
  /** Wraps the store's state machine, so that a simulator can observe its calls. */
  readonly wrapStateMachine?: (machine: EmbeddedStateMachine) => EmbeddedStateMachine;
  /**
   * Runs a migration, or a handler that another node may have died with, and throws if it exits or
   * runs for more than `timeoutMs`. A simulator replaces it, and false turns the time limits of
   * handlers off, for a debugger. Default: `node:vm`'s timeout, in real time.
   */
  readonly runContained?: ((run: () => unknown, timeoutMs: number) => unknown) | false;
  /** Wraps each synchronous call of a handler, so that `testStore` can set its `Date`. */
  readonly runHandler?: (run: () => unknown) => unknown;
  /**
   * Called on the leader with the log time of its next timer, expiry or change of a job, so that
   * `testStore` can skip the time before it. The work may be cancelled later. Must not throw.
   */
  readonly onWorkScheduled?: (at: number) => void;
  /** False leaves all timers pending while this node leads, for `startAlone()`. Default: true. */
  readonly runsTimers?: boolean;
  /**
   * True keeps the indexes, TTLs and job types of newer releases that ran this node before.
   * `openStore` always sets it, because they may start again. Default: false, which is a rollback.
   */
  readonly keepsNewerReleases?: boolean;
  /**
   * Whether `start()` waits for another process in a worker of `node:cluster`. `openStore` sets
   * false, because it sends its calls to that process instead. Default: true.
   */
  readonly waitsForPredecessor?: boolean;
}

/** A cluster member that runs a store inside your process. */
export interface StoreNode<D extends ModuleDefinition = ModuleDefinition> extends Store<D> {
  /** The underlying node, for status, events and membership changes. */
  readonly cluster: Node;
  /** Whether this node is the leader and is ready for commands. */
  readonly isExecuting: boolean;
  /** Like `instrument()` of `core`'s node, and adds the store's metrics. */
  instrument(metrics: Metrics): Instrumentation;
  /** Starts a node from `createStoreNode`. Throws as `start()` of `core`'s node does. */
  start(): Promise<void>;
  /** Writes a backup to a path or a stream, as `backup()` of `core`'s node does. */
  readonly backup: Node["backup"];
}
