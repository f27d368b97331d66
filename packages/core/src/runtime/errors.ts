import { defineError, defineErrorGuard } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard, Outcome } from "@octopii/interfaces";

/**
 * The codes of {@link RuntimeError}:
 * - `INVALID_CONFIGURATION`: an option is invalid, or `run()` has no workers or no piscina.
 * - `CLOSED`: the runtime or group is closing or closed. `outcome` is `unknown` for work that may
 *   have started, and for a task that did not stop before the close deadline and may still run.
 * - `TASK_CANCELLED`: the task was canceled and has stopped. `cause` is the reason.
 * - `BUSY`: `maxTasks` tasks are running, or `maxQueuedRuns` calls are waiting for a worker.
 * - `WORKER_LOST`: the thread exited before returning a result, because the function called
 *   `process.exit` or ran out of memory.
 */
export type RuntimeErrorCode =
  | "OCTOPII_RUNTIME_INVALID_CONFIGURATION"
  | "OCTOPII_RUNTIME_CLOSED"
  | "OCTOPII_RUNTIME_TASK_CANCELLED"
  | "OCTOPII_RUNTIME_BUSY"
  | "OCTOPII_RUNTIME_WORKER_LOST";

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
export const isRuntimeError: CodedErrorGuard<RuntimeError> = defineErrorGuard("RuntimeError");
