/**
 * A write-ahead log of many topics in one sequence of segments: what was acknowledged survives a crash, what was corrupt is reported.
 *
 * @packageDocumentation
 */
export {
  isWalrusError,
  WalrusError,
  type WalrusErrorCode,
  type WalrusErrorExtras,
} from "./errors.js";
export { openWalrus } from "./open-walrus.js";
export {
  resolveWalrusOptions,
  type WalrusConfig,
  type WalrusOptions,
  walrusDefaults,
} from "./options.js";
export { prepareWalrus } from "./prepare-walrus.js";
export { readDefaults } from "./read/log-reader.js";
export { type DumpOptions, type DumpReport, dumpWalrus } from "./tools/dump.js";
export type { DumpedRecord } from "./tools/dumped-record.js";
export { inspectWalrus, type LogSummary, type SegmentSummary } from "./tools/inspect.js";
export { containsWalrus, type Progress, type ToolDependencies } from "./tools/log-directory.js";
export type { LostEntries } from "./tools/lost.js";
export {
  type RepairOptions,
  type RepairDependencies,
  type RepairReport,
  repairWalrus,
} from "./tools/repair.js";
export { type TailLogOptions, type TailLogDependencies, tailWalrus } from "./tools/tail-log.js";
export {
  type TopicSummary,
  type VerifyOptions,
  type VerifyReport,
  verifyWalrus,
} from "./tools/verify.js";
export type {
  AppendOptions,
  BatchOperation,
  Cursor,
  CursorOptions,
  Corruption,
  Entry,
  IndexRange,
  ReadOptions,
  TailOptions,
  Walrus,
  WalrusDependencies,
  WalrusStatus,
} from "./types.js";
