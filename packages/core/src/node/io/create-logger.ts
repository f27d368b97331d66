import type { Logger } from "@octopii/interfaces";
import { createStdoutLogger } from "@octopii/system";

/**
 * Creates a logger for an application's own messages, which writes to stdout. Like a node's default
 * logger, it obeys `OCTOPII_LOG_JSON` and `OCTOPII_LOG_LEVEL`, and drops lines if the pipe is
 * blocked or closed. Its default level is `info`.
 *
 * A pipe counts as blocked once 1 MiB is pending. Node.js writes to a terminal synchronously, so a
 * stopped terminal stops the node. Unlike this logger, `console.log` to a closed pipe can end the
 * process with `EPIPE`.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if either variable is invalid.
 */
export const createLogger = (): Logger => createStdoutLogger();
