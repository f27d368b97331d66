/**
 * The runtime for background work: tasks that can be joined and cancelled, and worker threads for
 * CPU-bound work. It can be used without a node. `@octopii/core` exports the same names.
 *
 * @packageDocumentation
 */
export {
  isRuntimeError,
  RuntimeError,
  type RuntimeErrorCode,
  type RuntimeErrorOptions,
} from "./errors.js";
export type { RuntimeOptions } from "./options.js";
export {
  createRuntime,
  type GroupOptions,
  type Runtime,
  type RuntimeDependencies,
  type RuntimeStats,
} from "./runtime.js";
export type {
  ErrorPolicy,
  RuntimeEvent,
  Task,
  TaskContext,
  TaskOptions,
  TaskStatus,
} from "./task.js";
export type { CloseSummary, RuntimeCloseOptions, TaskGroup, TaskInfo } from "./task-group.js";
export type { RunOptions } from "./worker-runs.js";
export {
  type CreateWorkerPool,
  type WorkerCall,
  WorkerLostError,
  type WorkerPool,
} from "./worker-runs.js";
export { defineWorkerTask, type Transferred, transferred, type WorkerTask } from "./worker-task.js";
