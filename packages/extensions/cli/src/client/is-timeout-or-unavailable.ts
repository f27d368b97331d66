import { getErrorCode } from "@octopii/common";
import { isRejection } from "@octopii/core/client";

/** Whether the error means that the cluster did not respond. */
export function isTimeoutOrUnavailable(error: unknown): boolean {
  // The application chooses a rejection's code, so that code says nothing about the cluster.
  if (isRejection(error)) return false;
  const code = getErrorCode(error);
  return code === "OCTOPII_TIMEOUT" || code === "OCTOPII_UNAVAILABLE";
}
