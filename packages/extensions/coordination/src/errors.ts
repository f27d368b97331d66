import { defineError, defineErrorGuard } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard, Outcome } from "@octopii/interfaces";

/**
 * The codes of {@link CoordinationError}:
 * - `NOT_HELD`: a lease, lock or leadership was released or may be lost. `details.reason` is
 *   `released`, `expired`, `revoked` or `failed`, in which case `cause` is the store's error.
 * - `LOCK_MISMATCH`: the name is in use as another kind of lock.
 * - `OCTOPII_TIMEOUT`: a lock or a leadership was not acquired within `timeoutMs`.
 * - `OCTOPII_CLOSED`: the coordinator is closed.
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
