import type { ErrorPolicy } from "./task.js";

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
