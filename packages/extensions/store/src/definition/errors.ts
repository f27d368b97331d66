import { defineError, defineErrorGuard, getErrorMessage } from "@octopii/common";
import { type CallErrorCode, isCallErrorCode } from "@octopii/core/client";
import type { CodedError, CodedErrorClass, CodedErrorGuard, Outcome } from "@octopii/interfaces";
import type { Key } from "./table.js";

/**
 * The codes of {@link StoreError}: those of `CallErrorCode`, such as `OCTOPII_TIMEOUT`, and
 * - `INVALID_DEFINITION`: the argument of `defineStore` or `defineModule` is invalid, or a handler
 *   or a schema returned a promise.
 * - `INVALID_INPUT`: the input does not match the handler's schema, or has a field that the
 *   schema does not know. See `details.issues`.
 * - `INVALID_VALUE`: a key is not a string, a number or a tuple of those; a value, an input or a
 *   result cannot be encoded as CBOR; or a row does not fit its table's schema or an index.
 * - `INDEX_NOT_READY`: a handler read an index whose `details.state` is `building`, `failed` or
 *   `missing`. `details` also has the `table`, the `index` and the rest of its `IndexStatus`.
 * - `UNKNOWN_NAME`: the node's code has no command, query, job or table with that name.
 * - `HANDLER_FAILED`: a handler threw the error in `cause`, and its writes were rolled back; or its
 *   context was used after it had returned.
 * - `LEASE_LOST`: a job's attempt is no longer the current one, or the job was cancelled.
 * - `JOB_FAILED`: the job that `jobs.wait()` waited for has no result. `details.state` is its
 *   state, or undefined if it does not exist, and `details.error` its last failure.
 * - `IDEMPOTENCY_KEY_REUSED`: the key was used with another command or input.
 * - `REVISION_UNAVAILABLE`: a watch's revision has left the history, precedes a migration, or does
 *   not exist.
 * - `SCHEMA_MISMATCH`: no reachable voter has code that can use the stored schema version, or
 *   the data has been migrated past the caller's version.
 * - `MIGRATION_FAILED`: a migration threw the error in `cause`, and no node can serve.
 * - `UNSUPPORTED_RUNTIME`: the process is not a supported version of Node.js or Bun.
 */
export type StoreErrorCode =
  | CallErrorCode
  | "OCTOPII_STORE_INVALID_DEFINITION"
  | "OCTOPII_STORE_INVALID_INPUT"
  | "OCTOPII_STORE_INVALID_VALUE"
  | "OCTOPII_STORE_INDEX_NOT_READY"
  | "OCTOPII_STORE_UNKNOWN_NAME"
  | "OCTOPII_STORE_HANDLER_FAILED"
  | "OCTOPII_STORE_LEASE_LOST"
  | "OCTOPII_STORE_JOB_FAILED"
  | "OCTOPII_STORE_IDEMPOTENCY_KEY_REUSED"
  | "OCTOPII_STORE_REVISION_UNAVAILABLE"
  | "OCTOPII_STORE_SCHEMA_MISMATCH"
  | "OCTOPII_STORE_MIGRATION_FAILED"
  | "OCTOPII_STORE_UNSUPPORTED_RUNTIME";

/** An error from a store. If `outcome` is `failed`, the command changed nothing. */
export interface StoreError extends CodedError {
  readonly code: StoreErrorCode;
  readonly outcome: Outcome;
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link StoreError}. */
export const StoreError: CodedErrorClass<StoreError> = defineError("StoreError", {
  outcome: "failed",
  details: {},
});

/** Tests for a {@link StoreError}, optionally with a given code. Works across package copies. */
export const isStoreError: CodedErrorGuard<StoreError> = defineErrorGuard("StoreError");

/** Whether a handler failed on an index that will become ready by itself. */
export const isIndexBuilding = (error: unknown): boolean =>
  isStoreError(error, "OCTOPII_STORE_INDEX_NOT_READY") && error.details.state !== "failed";

/** Whether a call changed nothing, and succeeds once the leader's background work has ended. */
export const mustWait = (error: unknown): boolean =>
  isIndexBuilding(error) || isExpiryBacklog(error);

/** Whether a scan met more expired rows than it may pass. It succeeds once they are deleted. */
export const isExpiryBacklog = (error: unknown): boolean =>
  isStoreError(error, "OCTOPII_BUSY") && error.details.reason === "expiredRows";

/** Whether a node refused a call because it would not have finished within its timeout. */
export function isOverloadRefusal(error: unknown): boolean {
  const { code, details } = Object(error) as Partial<StoreError>;
  return code === "OCTOPII_BUSY" && details?.reason === "overloaded";
}

/**
 * Converts the final error of a call or a watch to a StoreError. Keeps the code if it is one of
 * {@link StoreErrorCode}, and otherwise uses `OCTOPII_INTERNAL`.
 * @param outcome - The outcome of the whole call, which accounts for its earlier attempts.
 */
export function toStoreError(cause: unknown, outcome: Outcome): StoreError {
  if (isStoreError(cause) && cause.outcome === outcome) return cause;
  const { code, details } = Object(cause) as Partial<StoreError>;
  const isKnown = isStoreError(cause) || isCallErrorCode(code);
  return new StoreError(
    isKnown ? (code as StoreErrorCode) : "OCTOPII_INTERNAL",
    getErrorMessage(cause),
    {
      outcome,
      cause,
      ...(details && { details }),
    },
  );
}

/** The data of the rejection `UNIQUE_VIOLATION`. */
export interface UniqueViolation<Table = string, Index = string> {
  readonly table: Table;
  readonly index: Index;
  /** The values of the index's fields. */
  readonly values: readonly (string | number | boolean | Date)[];
  /** The key of the row that already has them. */
  readonly key: Key;
}

/**
 * A refusal by a handler's `reject(code, data)`, or by a unique index. The command changed nothing.
 */
export class StoreRejection<Code extends string = string, Data = unknown> extends Error {
  override readonly name = "StoreRejection" as const;
  readonly outcome = "failed" as const;
  readonly code: Code;
  readonly data: Data;

  constructor(code: Code, data: Data, message = `The handler rejected the request with ${code}.`) {
    super(message);
    this.code = code;
    this.data = data;
  }
}
