/**
 * Tools that inspect, verify, follow and repair the directory of a log.
 *
 * @packageDocumentation
 */

export { type DumpOptions, type DumpReport, dumpWalrus } from "./dump.js";
export type { DumpedRecord } from "./dumped-record.js";
export { inspectWalrus, type LogSummary, type SegmentSummary } from "./inspect.js";
export { containsWalrus, type Progress, type ToolDependencies } from "./log-directory.js";
export {
  type RepairDependencies,
  type RepairOptions,
  repairWalrus,
} from "./repair.js";
export type { RepairReport } from "./repair-journal.js";
export { type TailLogDependencies, type TailLogOptions, tailWalrus } from "./tail-log.js";
export type { LostEntries } from "./tail-loss.js";
export {
  type TopicSummary,
  type VerifyOptions,
  type VerifyReport,
  verifyWalrus,
} from "./verify.js";
