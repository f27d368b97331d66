/**
 * The runtime for background work: tasks that can be joined and cancelled, and worker threads for
 * CPU-bound work. It can be used without a node.
 *
 * @packageDocumentation
 */
export { isRuntimeError, RuntimeError, type RuntimeErrorCode } from "./errors.ts";
export type { RuntimeOptions } from "./options.ts";
export { createRuntime, type Runtime, type RuntimeStats } from "./runtime.ts";
export type { RuntimeEvent, Task, TaskContext } from "./task.ts";
export type { CloseSummary, TaskGroup, TaskInfo } from "./task-group.ts";
export { defineWorkerTask, type Transferred, transferred, type WorkerTask } from "./worker-task.ts";
