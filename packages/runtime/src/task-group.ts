import { between, maxTimerMs } from "@octopii/common";
import type { Clock, Rules, Scheduler } from "@octopii/interfaces";
import type { Task, TaskContext, TaskOptions, TaskStatus } from "./task.ts";
import type { RunOptions } from "./worker-runs.ts";
import type { WorkerTask } from "./worker-task.ts";

/** Options of {@link TaskGroup.close}. */
export interface RuntimeCloseOptions {
  /**
   * The time limit. Tasks get half of it to finish and are then cancelled. Any still running at the
   * end are abandoned. With 0, they are cancelled and abandoned immediately. Default: 5,000.
   */
  readonly deadlineMs?: number;
}

/** The result of {@link TaskGroup.close}. */
export interface CloseSummary {
  /**
   * The names of the tasks that had not finished after half of the deadline, and were therefore
   * cancelled. It omits those that were cancelled earlier, as by `onClose: "cancel"`.
   */
  readonly cancelled: readonly string[];
  /**
   * The names of the tasks still running at the deadline. They were cancelled, but their functions
   * may continue. For a runtime it also lists groups, such as `node 1`, whose owner is still
   * closing; await the owner's `close()` to know when it has finished.
   */
  readonly abandoned: readonly string[];
}

/** A running task. */
export interface TaskInfo {
  readonly group: string;
  readonly name: string;
  readonly status: TaskStatus;
}

/** A set of tasks and timers that close together, such as the background work of one node. */
export interface TaskGroup {
  readonly name: string;
  /** The runtime's clock. */
  readonly clock: Clock;
  /** Schedules callbacks on the runtime. Timers still pending when the group closes never fire. */
  readonly scheduler: Scheduler;
  /**
   * Starts a task. The function runs synchronously up to its first `await`.
   * @throws {RuntimeError} `CLOSED` or `BUSY`; the function was not called.
   */
  spawn<Value>(
    run: (context: TaskContext) => Value | PromiseLike<Value>,
    options?: TaskOptions,
  ): Task<Value>;
  /**
   * Calls a function on a worker thread. Input and result are copied, unless listed for transfer.
   * The input is taken at the call, so the caller may then change it. In both directions, a
   * `Buffer` arrives as a `Uint8Array`.
   *
   * A typed array is copied without the rest of its buffer.
   * @throws a copy of the function's error, with `name`, `code`, `cause` and cloneable fields, but
   *   without a custom class.
   * @throws {RuntimeError} `CLOSED`, `BUSY`, `INVALID_CONFIGURATION` or `WORKER_LOST`; or the
   *   reason of `signal`.
   */
  run<Input, Output>(
    task: WorkerTask<Input, Output>,
    input: Input,
    options?: RunOptions,
  ): Promise<Output>;
  /** Lists the running tasks. */
  tasks(): readonly TaskInfo[];
  /**
   * Stops accepting work and waits for, cancels or abandons the running work. `run()` is accepted
   * until the tasks are cancelled. Repeated calls return the same promise. Never rejects.
   */
  close(options?: RuntimeCloseOptions): Promise<CloseSummary>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** The options of `close()`, for a runtime or a task group. */
export const closeRules: Rules<{ deadlineMs: number }> = { deadlineMs: between(0, maxTimerMs) };
