/**
 * Replicated tables and transactions in ordinary TypeScript.
 *
 * @packageDocumentation
 */

export {
  adoptSecret,
  closeOnSignal,
  createLogger,
  inspectNode,
  isCoreError,
  isRetryable,
  type Node,
  type NodeStatus,
  Rejection,
  recoverCluster,
  verifyBackup,
} from "@octopii/core";
export type { StandardSchema } from "@octopii/rpc";
export type { Engine, EngineReader } from "./data/engine/engine.js";
export { memoryEngine } from "./data/engine/memory-engine.js";
export type {
  CommandContext,
  Database,
  QueryContext,
  ReadonlyDatabase,
  Tables,
} from "./definition/context.js";
export { defineModule, defineStore, type MergedTypes } from "./definition/define-store.js";
export {
  type IndexDefinition,
  type TableBuilder,
  type TableDefinition,
  table,
} from "./definition/define-table.js";
export type {
  Migration,
  ModuleDefinition,
  ModuleTypes,
  StoreDefinition,
} from "./definition/definition.js";
export {
  isStoreError,
  StoreError,
  type StoreErrorCode,
  StoreRejection,
  type UniqueViolation,
} from "./definition/errors.js";
export {
  type DeadLetter,
  type Job,
  type JobDefinition,
  type JobFailure,
  type JobGroup,
  type JobId,
  type JobPage,
  type JobSelection,
  type JobState,
  type JobTable,
  type JobTypeStatus,
  type ReadonlyJobTable,
  RetryAfterError,
  UnrecoverableError,
  type Worker,
} from "./definition/jobs.js";
export type { LiveOptions, LiveResult } from "./definition/live.js";
export type { OpenedStore } from "./definition/opened-store.js";
export {
  type Callers,
  type CallOptions,
  type CausalSession,
  type CommandOptions,
  isRejection,
  type JobClient,
  type JobContext,
  type JobInputOf,
  type LiveQueries,
  type QueryOptions,
  type RejectionOf,
  type Store,
  type TypesOf,
} from "./definition/store.js";
export type { Entry, Index, Key, Page, ReadonlyTable, Table } from "./definition/table.js";
export { missing } from "./definition/table.js";
export type { Tracing } from "./definition/tracing.js";
export type { Change, Watch, WatchProgress } from "./definition/watch.js";
export { createStoreNode } from "./node/create-store-node.js";
export { openStore } from "./node/open/io/open-store.js";
export { restoreNode } from "./node/restore-node.js";
export { type StartOptions, startNode } from "./node/start-node.js";
export type { StoreNode, StoreNodeDependencies, StoreNodeOptions } from "./node/store-node.js";
export { connect } from "./remote/client/connect.js";
export type { ConnectOptions } from "./remote/client/connect-options.js";
