/**
 * Inspects and repairs the rows of a cluster, a backup or an engine. For tools and tests.
 *
 * @packageDocumentation
 */

export type {
  AdminClient,
  BackupReader,
  ChangePosition,
  DataReader,
  Row,
  RowChangePage,
  RowEdit,
  RowPage,
  RowSelection,
  StoreDescription,
  TableDescription,
  TableSize,
} from "./definition/admin.js";
export type { ReadonlyDatabase } from "./definition/context.js";
export type {
  ImportBatch,
  ImportCheck,
  ImportOutcome,
  ImportRejectionCode,
  ImportResult,
  ImportRow,
} from "./definition/import.js";
export type { Job, JobId, JobPage, JobTypeStatus, Worker } from "./definition/jobs.js";
export type {
  HandlerStats,
  PendingTimer,
  TimerPage,
  TimerSelection,
  TimerStatus,
} from "./definition/operations.js";
export type { SchemaCheck, SchemaFinding } from "./definition/schema-check.js";
export type { Entry, IndexStatus, Key, Page } from "./definition/table.js";
export type { Change } from "./definition/watch.js";
export { decodeRow, readTables } from "./execution/executor/inspect.js";
export { checkSchema, type SchemaCheckOptions } from "./node/admin/check/check-schema.js";
export { checkPendingWork } from "./node/admin/check/check-work.js";
export { compareRows, type RowDifference, type TableRange } from "./node/admin/compare-rows.js";
export { connectAdmin } from "./node/admin/connect-admin.js";
export { openBackup } from "./node/admin/open-backup.js";
export { createStoreMachine, type LoggedChange, observeReplay } from "./node/admin/replay.js";
export {
  createOwnerTransport,
  type OwnerFile,
  readOwnerFile,
} from "./remote/client/io/owner-file.js";
