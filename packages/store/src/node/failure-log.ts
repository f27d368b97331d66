import type { Clock, Logger } from "@octopii/interfaces";
import { isStoreError } from "../definition/errors.js";

/** Any caller can make a handler fail, so each handler's failures are logged at most this often. */
const failureLogIntervalMs = 10_000;

/**
 * Returns a function that logs a handler's exception with its stack, which a remote caller does not
 * receive, and returns the error.
 */
export function createFailureLog(
  clock: Clock,
  logger: Logger,
): (error: unknown, handler: string) => unknown {
  const loggedAt = new Map<string, number>();
  return (error, handler) => {
    if (!isStoreError(error, "OCTOPII_STORE_HANDLER_FAILED")) return error;
    if (clock.now() - (loggedAt.get(handler) ?? -Infinity) < failureLogIntervalMs) return error;
    loggedAt.set(handler, clock.now());
    logger.warn({ handler, error, stack: Object(error.cause ?? error).stack }, "Handler failed");
    return error;
  };
}
