import type { Clock, Logger, NodeId, Scheduler } from "@octopii/interfaces";
import type { SnapshotStorage, SnapshotWriter } from "@octopii/raft";
import { createRuntime, type Runtime } from "../../runtime/runtime.js";
import type { TaskOptions } from "../../runtime/task.js";
import type { TaskGroup } from "../../runtime/task-group.js";
import type { NodeEvent } from "../../types/events.js";

/** What {@link Background} needs from its node. */
export interface BackgroundDependencies {
  readonly runtime?: Runtime;
  readonly ownsRuntime?: boolean;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/**
 * A node's background work, as one task group on the given runtime or on a private one. All of the
 * node's timers use the group's scheduler, and anything that outlives a call is a task of the
 * group.
 */
export class Background {
  readonly tasks: TaskGroup;
  readonly #runtime: Runtime;
  readonly #isOwn: boolean;
  readonly #policy: Pick<TaskOptions, "onError">;

  /**
   * @param closeNode - Called if the runtime closes first, so that the node shuts down in its own
   *   order.
   */
  constructor(id: NodeId, dependencies: BackgroundDependencies, closeNode: () => Promise<unknown>) {
    const { runtime, clock, scheduler, logger } = dependencies;
    this.#isOwn = runtime === undefined || dependencies.ownsRuntime === true;
    // The private runtime has no worker threads, so piscina need not be installed.
    this.#runtime = runtime ?? createRuntime({ workers: 0 }, { clock, scheduler, logger });
    // The node reports its own failures, and a private runtime has no other observer.
    this.#policy = runtime === undefined ? { onError: "ignore" } : {};
    this.tasks = this.#runtime.group(`node ${id}`, { beforeClose: closeNode });
  }

  /**
   * Represents the replica as a task that runs until the node closes, and fails if the node stops
   * on an error.
   *   @returns A wrapper of `onEvent` that must receive all further events.
   */
  trackReplica(onEvent: ((event: NodeEvent) => void) | null): (event: NodeEvent) => void {
    let stopped: (error: unknown) => void = () => undefined;
    const run = ({ signal }: { signal: AbortSignal }): Promise<void> =>
      new Promise((resolve, reject) => {
        stopped = reject;
        signal.addEventListener("abort", () => resolve());
      });
    this.tasks.spawn(run, { name: "replica", onClose: "cancel", ...this.#policy });
    return (event) => {
      if (event.type === "stopped") stopped(event.error);
      onEvent?.(event);
    };
  }

  /**
   * Wraps `storage` so that each snapshot being written is a task. Cancelling the task aborts the
   * snapshot.
   */
  trackSnapshots(storage: SnapshotStorage): SnapshotStorage {
    const create: SnapshotStorage["create"] = async (group, metadata) => {
      const writer = await storage.create(group, metadata);
      try {
        return new SnapshotTask(writer, this.tasks, {
          name: `snapshot ${metadata.index}`,
          ...this.#policy,
        });
      } catch (error) {
        // The runtime is full or closed. The caller never receives the writer, so abort it here.
        await writer.abort();
        throw error;
      }
    };
    return {
      create,
      list: (group) => storage.list(group),
      read: (group, index) => storage.read(group, index),
      removeBelow: (group, index) => storage.removeBelow(group, index),
    };
  }

  /** Closes the task group, and the runtime if the node owns it. */
  async close(): Promise<void> {
    await this.tasks.close();
    // If the runtime is already closing, it is waiting for this node: awaiting it would deadlock.
    if (this.#isOwn && this.#runtime.state === "open") await this.#runtime.close();
  }
}

/** A snapshot writer whose lifetime is tracked as a task. */
class SnapshotTask implements SnapshotWriter {
  readonly #writer: SnapshotWriter;
  #signal: AbortSignal | null = null;
  #end: () => void = () => undefined;
  #fail: (error: unknown) => void = () => undefined;

  constructor(writer: SnapshotWriter, tasks: TaskGroup, options: TaskOptions) {
    this.#writer = writer;
    const run = ({ signal }: { signal: AbortSignal }): Promise<void> => {
      this.#signal = signal;
      return new Promise((resolve, reject) => {
        this.#end = resolve;
        this.#fail = reject;
      });
    };
    tasks.spawn(run, options);
  }

  write(chunk: Uint8Array): Promise<void> {
    return this.#step(() => this.#writer.write(chunk));
  }

  async commit(): Promise<void> {
    await this.#step(() => this.#writer.commit());
    this.#end();
  }

  async abort(): Promise<void> {
    await this.#writer.abort();
    this.#end();
  }

  async #step(work: () => Promise<void>): Promise<void> {
    try {
      this.#signal?.throwIfAborted();
      await work();
    } catch (error) {
      this.#fail(error);
      throw error;
    }
  }
}
