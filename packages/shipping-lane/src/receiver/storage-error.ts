import { createLocalError, getSystemCode } from "../error-details.js";
import type { LaneError } from "../errors.js";

/**
 * Creates a `STORAGE_FAILED` error. The peer sees the system error code but not the path.
 * @param action - The operation that failed, such as `write`.
 */
export function createStorageError(
  path: string,
  action: string,
  cause: unknown,
  outcome: "failed" | "unknown" = "failed",
): LaneError {
  const code = getSystemCode(cause);
  const message = `Failed to ${action} ${path} (${code}). Check the disk and its free space.`;
  return createLocalError(
    "OCTOPII_LANE_STORAGE_FAILED",
    message,
    `the receiver could not store it (${code})`,
    { cause, outcome },
  );
}
