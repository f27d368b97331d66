import { orAborted } from "@octopii/common";
import type { Clock, Logger, Scheduler } from "@octopii/interfaces";
import type {
  PeerNetwork,
  SnapshotStorage,
  SnapshotWriter,
  StateMachine,
} from "../../interfaces.js";
import type { GroupId, SnapshotMetadata } from "../../types.js";
import { snapshotFailed } from "../call-errors.js";
import type { RaftNodeConfig } from "../node-options.js";
import { Throttle } from "./throttle.js";
import { Watchdog } from "./watchdog.js";

/** The dependencies of snapshot operations. */
export interface SnapshotDependencies {
  readonly group: GroupId;
  readonly storage: SnapshotStorage;
  readonly stateMachine: Pick<StateMachine<unknown>, "snapshot">;
  readonly network: PeerNetwork;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger | undefined;
}

/** State shared by taking, sending and receiving snapshots: their limits and their shutdown. */
export class SnapshotContext {
  readonly dependencies: SnapshotDependencies;
  readonly config: RaftNodeConfig;
  readonly #stopping = new AbortController();
  /** Running operations, which `stop` waits for. */
  readonly #running = new Set<Promise<unknown>>();

  constructor(dependencies: SnapshotDependencies, config: RaftNodeConfig) {
    this.dependencies = dependencies;
    this.config = config;
  }

  /** Aborted when the node closes. */
  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  track<Value>(work: Promise<Value>): Promise<Value> {
    this.#running.add(work);
    const done = (): void => {
      this.#running.delete(work);
    };
    work.then(done, done);
    return work;
  }

  throttle(): Throttle {
    return new Throttle(
      this.dependencies.clock,
      this.dependencies.scheduler,
      this.config.snapshotBytesPerSecond,
    );
  }

  watchdog(): Watchdog {
    const { snapshotStallMs, snapshotSyncMs } = this.config;
    return new Watchdog(
      this.dependencies.scheduler,
      { stallMs: snapshotStallMs, syncMs: snapshotSyncMs },
      this.stopping,
    );
  }

  /**
   * Creates a writer unless `signal` aborts first. A writer that arrives late is aborted, and
   * `stop` waits for that.
   */
  async create(metadata: SnapshotMetadata, signal: AbortSignal): Promise<SnapshotWriter> {
    const created = this.dependencies.storage.create(this.dependencies.group, metadata);
    try {
      return await orAborted(created, signal);
    } catch (error) {
      void this.track(this.waitWithTimeout(created.then((writer) => writer.abort())));
      throw error;
    }
  }

  /**
   * Waits for work that cannot be aborted, for at most `snapshotStallMs`, so that a hang does not
   * block other work or closing.
   */
  waitWithTimeout(work: Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.dependencies.scheduler.setTimer(this.config.snapshotStallMs, resolve);
      const over = (): void => {
        timer.cancel();
        resolve();
      };
      work.then(over, over);
    });
  }

  /** Aborts all operations and waits for them to end. */
  async stop(): Promise<void> {
    this.#stopping.abort(snapshotFailed("the node was closed"));
    // Aborting an operation may start cleanup work.
    while (this.#running.size > 0) await Promise.allSettled(this.#running);
  }
}
