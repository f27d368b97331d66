/**
 * The `octopii` command as a function, and development clusters whose nodes run in separate
 * processes, so that tests and tools can kill and restart them.
 *
 * @packageDocumentation
 */

export { type DevCluster, type DevClusterOptions, openDevCluster } from "./dev/cluster.js";
export type { NodeReport } from "./dev/node-process.js";
export { CliError, isCliError } from "./errors.js";
export { run } from "./program.js";
export type { Io } from "./terminal/output.js";
