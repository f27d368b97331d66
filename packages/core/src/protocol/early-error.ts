import { CoreError, isCoreError } from "../types/errors.ts";

/**
 * Refuses an attempt whose place in its session's order is unsettled. The session sends it again
 * without counting a failure, so no application receives this error.
 */
export const createEarlyError = (): CoreError =>
  new CoreError("OCTOPII_BUSY", "The command must follow an earlier one of its session.", {
    details: { limit: "order" },
  });

export const isEarlyError = (error: unknown): boolean =>
  isCoreError(error, "OCTOPII_BUSY") && error.details.limit === "order";
