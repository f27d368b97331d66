/**
 * The `octopii` command as a function, and development clusters whose nodes run in separate
 * processes, so that tests and tools can kill and restart them.
 *
 * @packageDocumentation
 */

export { type DevCluster, type DevClusterOptions, openDevCluster } from "./dev/cluster.ts";
export type { NodeReport } from "./dev/node-process.ts";
export { CliError, isCliError } from "./errors.ts";
export { run } from "./program.ts";
export type { Io } from "./terminal/output.ts";
