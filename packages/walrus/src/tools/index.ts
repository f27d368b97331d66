/**
 * Tools that inspect, verify, follow and repair the directory of a log.
 *
 * @packageDocumentation
 */

export { dumpWalrus } from "./dump.js";
export type { DumpedRecord } from "./dumped-record.js";
export { inspectWalrus } from "./inspect.js";
export { containsWalrus, type Progress } from "./log-directory.js";
export { repairWalrus } from "./repair/repair.js";
export type { LogContents } from "./repair/types.js";
export { tailWalrus } from "./tail-log.js";
export { verifyWalrus } from "./verify.js";
