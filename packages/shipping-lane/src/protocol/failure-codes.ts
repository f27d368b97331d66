import type { Outcome } from "@octopii/interfaces";
import { LaneError, type LaneErrorCode } from "../errors.ts";

/**
 * The wire number of each error code, used in `abort` frames and as the stream reset code. The
 * numbers are part of the format and must not change.
 */
export const failureNumbers: Readonly<Record<LaneErrorCode, number>> = {
  OCTOPII_LANE_REJECTED: 1,
  OCTOPII_LANE_TOO_LARGE: 2,
  OCTOPII_LANE_EXISTS: 3,
  OCTOPII_LANE_BUSY: 4,
  OCTOPII_LANE_CORRUPT: 5,
  OCTOPII_LANE_STORAGE_FAILED: 6,
  OCTOPII_LANE_INTERRUPTED: 7,
  OCTOPII_LANE_CANCELLED: 8,
  OCTOPII_LANE_SOURCE_CHANGED: 9,
  OCTOPII_LANE_SOURCE_FAILED: 10,
  OCTOPII_LANE_PROTOCOL: 11,
  OCTOPII_LANE_CLOSED: 12,
  OCTOPII_LANE_NAME_INVALID: 13,
};

const codes = new Map(
  Object.entries(failureNumbers).map(([code, number]) => [number, code as LaneErrorCode]),
);

/**
 * Returns the wire number for an error. Anything but a {@link LaneError} is a caller's abort
 * reason, and maps to `CANCELLED`.
 */
export function toFailureNumber(error: unknown): number {
  return error instanceof LaneError
    ? failureNumbers[error.code]
    : failureNumbers.OCTOPII_LANE_CANCELLED;
}

/**
 * Returns the error code for a wire number. Unknown numbers from later versions map to `REJECTED`.
 */
export function toFailureCode(number: number): LaneErrorCode {
  return codes.get(number) ?? "OCTOPII_LANE_REJECTED";
}

const descriptions: Partial<Record<LaneErrorCode, string>> = {
  OCTOPII_LANE_CANCELLED: "cancelled the transfer",
  OCTOPII_LANE_SOURCE_CHANGED: "aborted the transfer because its file changed",
  OCTOPII_LANE_SOURCE_FAILED: "aborted the transfer because it could not read the source",
  OCTOPII_LANE_INTERRUPTED: "aborted the transfer because it made no progress or was interrupted",
  OCTOPII_LANE_CLOSED: "aborted the transfer because its shipping lane was closed",
  OCTOPII_LANE_PROTOCOL: "aborted the transfer because it received an invalid frame",
};

/** Creates the error for a stream that the peer aborted, or that was lost. */
export function createStreamError(
  peer: string,
  close: { readonly by: string; readonly code: number } | null,
  outcome: Outcome,
): LaneError {
  const code =
    close !== null && (close.by === "reset" || close.by === "stopped")
      ? codes.get(close.code)
      : undefined;
  const description = code === undefined ? undefined : descriptions[code];
  if (code !== undefined && description !== undefined)
    return new LaneError(code, `${peer} ${description}.`, { outcome });
  const how = close === null ? "end of stream" : `${close.by}, code ${close.code}`;
  return new LaneError(
    "OCTOPII_LANE_INTERRUPTED",
    `The stream with ${peer} closed before the transfer completed (${how}).`,
    { outcome },
  );
}
