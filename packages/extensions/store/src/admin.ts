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
} from "./definition/admin.ts";
export type { ReadonlyDatabase } from "./definition/context.ts";
export type {
  ImportBatch,
  ImportCheck,
  ImportOutcome,
  ImportRejectionCode,
  ImportResult,
  ImportRow,
} from "./definition/import.ts";
export type { Job, JobId, JobPage, JobTypeStatus, Worker } from "./definition/jobs.ts";
export type {
  HandlerStats,
  PendingTimer,
  TimerPage,
  TimerSelection,
  TimerStatus,
} from "./definition/operations.ts";
export type { SchemaCheck, SchemaFinding } from "./definition/schema-check.ts";
export type { Entry, IndexStatus, Key, Page } from "./definition/table.ts";
export type { Change } from "./definition/watch.ts";
export { decodeRow, readTables } from "./execution/executor/inspect.ts";
export { checkSchema, type SchemaCheckOptions } from "./node/admin/check/check-schema.ts";
export { checkPendingWork } from "./node/admin/check/check-work.ts";
export { compareRows, type RowDifference, type TableRange } from "./node/admin/compare-rows.ts";
export { connectAdmin } from "./node/admin/connect-admin.ts";
export { openBackup } from "./node/admin/open-backup.ts";
export { createStoreMachine, type LoggedChange, observeReplay } from "./node/admin/replay.ts";
export {
  createOwnerTransport,
  type OwnerFile,
  readOwnerFile,
} from "./remote/client/io/owner-file.ts";
