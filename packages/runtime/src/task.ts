import { onAbort, orAborted, sleep } from "@octopii/common";
import type { Outcome, Scheduler } from "@octopii/interfaces";
import { isRuntimeError, RuntimeError } from "./errors.ts";

/**
 * The reaction to a failed task. A cancelled task counts as failed only if it throws an error that
 * the cancellation did not cause, such as that of a final write.
 * - `report`: log the error and emit an event.
 * - `close-runtime`: report it, then close the runtime gracefully, unless the task was cancelled.
 * - `ignore`: only callers of `join` see the error.
 */
export type ErrorPolicy = "report" | "ignore" | "close-runtime";

/**
 * A task is `running` until its function settles, even after `cancel()`. It is `abandoned` if it
 * outlives the close deadline.
 */
export type TaskStatus = "running" | "succeeded" | "failed" | "cancelled" | "abandoned";

/** The argument of a task's function. */
export interface TaskContext {
  readonly name: string;
  /** Aborts when the task is cancelled. Pass it to any operation that waits. */
  readonly signal: AbortSignal;
  /**
   * Waits using the runtime's scheduler. Rejects with the signal's reason if the task is cancelled.
   */
  sleep(delayMs: number): Promise<void>;
}

/** Options of `spawn`. */
export interface TaskOptions {
  /** Used in logs, events and status. Default: `task`. */
  readonly name?: string;
  /** Cancels the task when it aborts. A timeout is logged, unless the policy is `ignore`. */
  readonly signal?: AbortSignal;
  /** Default: the runtime's `onError`. */
  readonly onError?: ErrorPolicy;
  /**
   * How closing treats this task. `join` waits for half of the deadline before cancelling, for
   * work that should finish. `cancel` cancels immediately, for endless loops. Default: `join`.
   */
  readonly onClose?: "join" | "cancel";
}

/** A handle to a function running on a runtime. */
export interface Task<Value> {
  readonly name: string;
  readonly status: TaskStatus;
  /**
   * Resolves with the function's result. Any number of callers may join. Aborting `signal` stops
   * the wait, not the task.
   * @throws the function's error.
   * @throws {RuntimeError} `TASK_CANCELLED` or `CLOSED`.
   */
  join(options?: { readonly signal?: AbortSignal }): Promise<Value>;
  /**
   * Aborts the task's signal. If the function still returns a result, the task succeeds. Does
   * nothing once the task has settled.
   */
  cancel(reason?: unknown): void;
}

/** Notified once when a task ends, unless it was abandoned. */
export interface TaskOwner {
  readonly scheduler: Scheduler;
  settled(task: FunctionTask<unknown>): void;
  failed(task: FunctionTask<unknown>, error: unknown): void;
  timedOut(task: FunctionTask<unknown>): void;
}

/**
 * Implements {@link Task}. When {@link start} returns, the function has run up to its first
 * `await`.
 */
export class FunctionTask<Value> implements Task<Value> {
  readonly name: string;
  readonly policy: ErrorPolicy;
  readonly onClose: "join" | "cancel";
  readonly #owner: TaskOwner;
  readonly #abort = new AbortController();
  #stopListening: () => void = () => undefined;
  #status: TaskStatus = "running";
  /** Not typed by `Value`, so that a group can hold tasks of any value type. */
  readonly #result = Promise.withResolvers<unknown>();

  constructor(name: string, policy: ErrorPolicy, onClose: "join" | "cancel", owner: TaskOwner) {
    this.name = name;
    this.policy = policy;
    this.onClose = onClose;
    this.#owner = owner;
    // The error policy reports failures. An unjoined task must not cause an unhandled rejection.
    this.#result.promise.catch(() => undefined);
  }

  get status(): TaskStatus {
    return this.#status;
  }

  get isCancelled(): boolean {
    return this.#abort.signal.aborted;
  }

  start(
    run: (context: TaskContext) => Value | PromiseLike<Value>,
    outerSignal?: AbortSignal,
  ): void {
    const { signal } = this.#abort;
    if (outerSignal?.aborted) return this.#cancelBeforeStart(outerSignal.reason);
    this.#stopListening = onAbort(outerSignal, (reason) => this.cancel(reason));
    const context = {
      name: this.name,
      signal,
      sleep: async (delayMs: number) => {
        await sleep(this.#owner.scheduler, delayMs, signal);
        signal.throwIfAborted();
      },
    };
    Promise.try(run, context).then(
      (value) => this.#succeeded(value),
      (error: unknown) => this.#failed(error),
    );
  }

  join(options: { readonly signal?: AbortSignal } = {}): Promise<Value> {
    const { signal } = options;
    const result = this.#result.promise as Promise<Value>;
    return signal === undefined ? result : orAborted(result, signal);
  }

  cancel(reason?: unknown): void {
    if (this.#status === "running") this.#abort.abort(reason);
  }

  /** Stops waiting for the task. `join` rejects with an unknown outcome. */
  abandon(): void {
    const message = `Task "${this.name}" did not stop before the close deadline and may still be running. Make it observe its signal.`;
    this.#end("abandoned");
    this.#result.reject(
      new RuntimeError("OCTOPII_RUNTIME_CLOSED", message, { outcome: "unknown" }),
    );
  }

  #succeeded(value: Value): void {
    if (this.#status !== "running") return;
    this.#end("succeeded");
    this.#result.resolve(value);
    this.#owner.settled(this);
  }

  #failed(error: unknown): void {
    if (this.#status !== "running") return;
    const { aborted, reason } = this.#abort.signal;
    this.#end(aborted ? "cancelled" : "failed");
    // Prefer the function's own error to the abort reason as the cause.
    this.#result.reject(aborted ? this.#cancelled("unknown", error ?? reason) : error);
    if (!aborted || !isCausedByAbort(error ?? reason, reason)) this.#owner.failed(this, error);
    else if (isTimeout(reason)) this.#owner.timedOut(this);
    this.#owner.settled(this);
  }

  #cancelBeforeStart(reason: unknown): void {
    this.#end("cancelled");
    this.#result.reject(this.#cancelled("failed", reason));
    if (isTimeout(reason)) this.#owner.timedOut(this);
    this.#owner.settled(this);
  }

  #cancelled(outcome: Outcome, cause: unknown): RuntimeError {
    return new RuntimeError(
      "OCTOPII_RUNTIME_TASK_CANCELLED",
      `Task "${this.name}" was cancelled.`,
      { outcome, cause },
    );
  }

  #end(status: TaskStatus): void {
    this.#status = status;
    this.#stopListening();
  }
}

/** A chain of causes can be cyclic. */
const maxCauses = 8;

/** Whether a cancelled task's error only reports the cancellation, itself or through its causes. */
function isCausedByAbort(error: unknown, reason: unknown, causesLeft = maxCauses): boolean {
  if (error === reason) return true;
  // `close()` also ends the worker calls and other tasks that the task may be awaiting.
  if (isRuntimeError(error, "OCTOPII_RUNTIME_CLOSED")) return error.outcome === "unknown";
  const { name, cause } = (error ?? {}) as Partial<Error>;
  // Some libraries omit the reason. An `AbortError` with another cause is from another signal.
  if (cause === undefined) return name === "AbortError";
  return causesLeft > 0 && isCausedByAbort(cause, reason, causesLeft - 1);
}

/** Whether this is the reason of an `AbortSignal.timeout()`. */
function isTimeout(reason: unknown): boolean {
  return (reason as Partial<Error> | null)?.name === "TimeoutError";
}

/**
 * An event of a runtime.
 * - `taskFailed`: a task threw, and its policy is not `ignore`. With `close-runtime`, the runtime
 *   then closes.
 * - `taskAbandoned`: a task did not stop before the close deadline.
 * - `workersFailed`: an idle worker thread crashed. It is replaced on demand.
 * - `closing`: no new work is accepted. `cause` is the failure that triggered the close, or null.
 * - `closed`: all work has settled and all threads have exited.
 */
export type RuntimeEvent =
  | {
      readonly type: "taskFailed";
      readonly task: string;
      readonly group: string;
      readonly error: unknown;
      readonly policy: Exclude<ErrorPolicy, "ignore">;
    }
  | { readonly type: "taskAbandoned"; readonly task: string; readonly group: string }
  | { readonly type: "workersFailed"; readonly error: unknown }
  | { readonly type: "closing"; readonly cause: unknown }
  | { readonly type: "closed" };
