/**
 * Tools that inspect, verify and repair the directory of a log.
 *
 * @packageDocumentation
 */

export { type DumpReport, dumpWalrus } from "./dump.js";
export type { DumpedRecord } from "./dumped-record.js";
export { inspectWalrus, type LogSummary } from "./inspect.js";
export { containsWalrus, type Progress } from "./log-directory.js";
export { repairWalrus } from "./repair/repair.js";
export type { LogContents, RepairReport } from "./repair/types.js";
export type { VerifyReport } from "./replay.js";
export { verifyWalrus } from "./verify.js";
