import { defineError, defineErrorGuard } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard, Outcome } from "@octopii/interfaces";

/**
 * The codes of {@link RuntimeError}:
 * - `OCTOPII_RUNTIME_INVALID_CONFIGURATION`: An option is invalid, or `run()` has no workers or no
 *   piscina. Remedy: Correct the option, or install piscina.
 * - `OCTOPII_RUNTIME_CLOSED`: The runtime or group is closing or closed. With the outcome
 *   `unknown`, the work may have started and may still run. Remedy: Await the work before closing.
 * - `OCTOPII_RUNTIME_TASK_CANCELLED`: The task was canceled and has stopped. Remedy: Check `cause`
 *   before restarting it.
 * - `OCTOPII_RUNTIME_BUSY`: `maxTasks`, `maxQueuedRuns` or `maxQueuedBytes` is reached. Remedy:
 *   Await earlier work first, or raise the limit in the message.
 * - `OCTOPII_RUNTIME_WORKER_LOST`: The thread exited without a result. Remedy: Check the function
 *   for `process.exit` and for its memory use.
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
