import { defineError, defineErrorGuard } from "@octopii/common";
import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
  Outcome,
} from "@octopii/interfaces";

/**
 * The codes of {@link RuntimeError}:
 * - `OPTIONS_INVALID`: an option is invalid. The message lists every problem.
 * - `CLOSED`: the runtime or group is closing or closed. `outcome` is `unknown` for work that may
 *   have started.
 * - `TASK_CANCELLED`: the task was cancelled and has stopped. `cause` is the reason.
 * - `TASK_ABANDONED`: the task did not stop before the close deadline and may still be running.
 * - `TASKS_FULL`: `maxTasks` tasks are already running.
 * - `QUEUE_FULL`: `maxQueuedRuns` calls are already waiting for a worker. Submit fewer calls, or
 *   add workers.
 * - `WORKERS_MISSING`: the runtime has no workers, or piscina is not installed.
 * - `WORKER_LOST`: the thread exited before returning a result, because the function called
 *   `process.exit` or ran out of memory.
 */
export type RuntimeErrorCode =
  | "OCTOPII_RUNTIME_OPTIONS_INVALID"
  | "OCTOPII_RUNTIME_CLOSED"
  | "OCTOPII_RUNTIME_TASK_CANCELLED"
  | "OCTOPII_RUNTIME_TASK_ABANDONED"
  | "OCTOPII_RUNTIME_TASKS_FULL"
  | "OCTOPII_RUNTIME_QUEUE_FULL"
  | "OCTOPII_RUNTIME_WORKERS_MISSING"
  | "OCTOPII_RUNTIME_WORKER_LOST";

/** Constructor options of {@link RuntimeError}. `outcome` defaults to `failed`. */
export type RuntimeErrorOptions = CodedErrorOptions;

/** An error from a runtime. Check its `code` with {@link isRuntimeError}. */
export interface RuntimeError extends CodedError {
  readonly code: RuntimeErrorCode;
  readonly outcome: Outcome;
}

/** The class of {@link RuntimeError}. */
export const RuntimeError: CodedErrorClass<RuntimeError> = defineError("RuntimeError", {
  outcome: "failed",
});

/** Tests for a {@link RuntimeError}, optionally with a given code. Works across package copies. */
export const isRuntimeError: CodedErrorGuard<RuntimeError> = defineErrorGuard({
  name: "RuntimeError",
});
