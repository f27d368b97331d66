import { defineError, defineErrorGuard } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard, Outcome } from "@octopii/interfaces";

/**
 * The codes of {@link CoordinationError}: `OCTOPII_TIMEOUT` if a lock or a leadership was not
 * acquired within `timeoutMs`, `OCTOPII_CLOSED` if the coordinator is closed, and
 * - `OCTOPII_COORDINATION_NOT_HELD`: A lease, lock or leadership has ended or may be lost.
 *   `details.reason` is `released`, `expired`, `revoked`, or `failed` with a `cause`. Remedy: Stop
 *   the protected work, and acquire it again.
 * - `OCTOPII_COORDINATION_LOCK_MISMATCH`: The name is in use as another kind of lock. Remedy: Use
 *   another name.
 *
 * The modules also have rejections. The data of those of a topic includes its name as `topic`.
 * - `LEASE_NOT_FOUND`: The lease of a write has ended. Remedy: Grant a new one.
 * - `OFFSET_TRIMMED`: The message to read has been trimmed. Remedy: Continue at `data.first`.
 * - `OFFSET_AHEAD`: The offset is beyond that of the next append. Remedy: Use at most `data.end`.
 * - `OFFSET_LOST`: A restore or a forced recovery has lost the message at or before `data.offset`.
 *   Remedy: Continue at the consumer's stored position.
 * - `OFFSET_CONFLICT`: The commit is not for the consumer's next message. Remedy: Continue at
 *   `data.position`. After a restore, a consumer without one must start at the first message, or
 *   `seek`.
 */
export type CoordinationErrorCode =
  | "OCTOPII_COORDINATION_NOT_HELD"
  | "OCTOPII_COORDINATION_LOCK_MISMATCH"
  | "OCTOPII_TIMEOUT"
  | "OCTOPII_CLOSED";

/** An error from a coordinator. Errors of the underlying store are passed on unchanged. */
export interface CoordinationError extends CodedError {
  readonly code: CoordinationErrorCode;
  readonly outcome: Outcome;
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link CoordinationError}. */
export const CoordinationError: CodedErrorClass<CoordinationError> = defineError(
  "CoordinationError",
  { outcome: "failed", details: {} },
);

/** Tests for a {@link CoordinationError}, optionally with a given code. */
export const isCoordinationError: CodedErrorGuard<CoordinationError> =
  defineErrorGuard("CoordinationError");
