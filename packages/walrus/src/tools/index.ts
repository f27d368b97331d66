/**
 * Tools that inspect, verify, follow and repair the directory of a log.
 *
 * @packageDocumentation
 */

export { type DumpOptions, type DumpReport, dumpWalrus } from "./dump.js";
export type { DumpedRecord } from "./dumped-record.js";
export { inspectWalrus, type LogSummary, type SegmentSummary } from "./inspect.js";
export { containsWalrus, type Progress, type ToolDependencies } from "./log-directory.js";
export { repairWalrus } from "./repair/repair.js";
export type {
  LogContents,
  LostEntries,
  MovedEntries,
  RepairDependencies,
  RepairOptions,
  RepairReport,
} from "./repair/types.js";
export { type TailLogDependencies, type TailLogOptions, tailWalrus } from "./tail-log.js";
export {
  type TopicSummary,
  type VerifyOptions,
  type VerifyReport,
  verifyWalrus,
} from "./verify.js";
