/**
 * The runtime for background work: tasks that can be joined and cancelled, and worker threads for
 * CPU-bound work. It can be used without a node.
 *
 * @packageDocumentation
 */
export { isRuntimeError, RuntimeError, type RuntimeErrorCode } from "./errors.js";
export type { RuntimeOptions } from "./options.js";
export { createRuntime, type Runtime, type RuntimeStats } from "./runtime.js";
export type { RuntimeEvent, Task, TaskContext } from "./task.js";
export type { CloseSummary, TaskGroup, TaskInfo } from "./task-group.js";
export { defineWorkerTask, type Transferred, transferred, type WorkerTask } from "./worker-task.js";
