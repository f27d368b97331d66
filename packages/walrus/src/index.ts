/**
 * A segmented, multi-topic write-ahead log. Acknowledged entries survive a crash, and corruption is
 * reported.
 *
 * @packageDocumentation
 */
export type { FileSystem, Logger, Metrics } from "@octopii/interfaces";
export {
  isWalrusError,
  WalrusError,
  type WalrusErrorCode,
} from "./errors.js";
export { openWalrus, prepareWalrus } from "./open-walrus.js";
export {
  resolveWalrusOptions,
  type WalrusConfig,
  type WalrusOptions,
  walrusDefaults,
} from "./options.js";
export { type DumpOptions, type DumpReport, dumpWalrus } from "./tools/dump.js";
export type { DumpedRecord } from "./tools/dumped-record.js";
export { inspectWalrus, type LogSummary, type SegmentSummary } from "./tools/inspect.js";
export { containsWalrus, type Progress, type ToolDependencies } from "./tools/log-directory.js";
export {
  type RepairDependencies,
  type RepairOptions,
  repairWalrus,
} from "./tools/repair.js";
export type { RepairReport } from "./tools/repair-journal.js";
export { type TailLogDependencies, type TailLogOptions, tailWalrus } from "./tools/tail-log.js";
export type { LostEntries } from "./tools/tail-loss.js";
export {
  type TopicSummary,
  type VerifyOptions,
  type VerifyReport,
  verifyWalrus,
} from "./tools/verify.js";
export type {
  AppendOptions,
  BatchOperation,
  Corruption,
  Cursor,
  CursorOptions,
  IndexRange,
  Payload,
  ReadOptions,
  TailOptions,
  Walrus,
  WalrusDependencies,
  WalrusEntry,
  WalrusStatus,
} from "./types.js";
