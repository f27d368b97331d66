/**
 * Tools that inspect, verify and repair the directory of a log.
 *
 * @packageDocumentation
 */

export { type DumpReport, dumpWalrus } from "./dump.ts";
export type { DumpedRecord } from "./dumped-record.ts";
export { inspectWalrus, type LogSummary } from "./inspect.ts";
export { containsWalrus, type Progress } from "./log-directory.ts";
export { repairWalrus } from "./repair/repair.ts";
export type { LogContents, RepairReport } from "./repair/types.ts";
export type { VerifyReport } from "./replay.ts";
export { verifyWalrus } from "./verify.ts";
