import { defineError, defineErrorGuard } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard, Outcome } from "@octopii/interfaces";

/**
 * The codes of {@link StoreError}:
 * - `ENGINE_FAILED`: the storage engine is not open, or failed with the error in `cause`.
 * - `INVALID_DEFINITION`: the argument of `defineStore` or `defineModule` is invalid.
 * - `INVALID_INPUT`: the input does not match the handler's schema. See `details.issues`.
 * - `UNKNOWN_COMMAND`, `UNKNOWN_QUERY`: the node's code has no handler with that name.
 * - `UNKNOWN_EFFECT`: `enqueue` was called with a name that is not in `effects`.
 * - `UNKNOWN_TABLE`: the node's code has no table with the name that `watch` was given.
 * - `REVISION_UNAVAILABLE`: a watch's revision has left the history, or does not exist.
 * - `SCHEMA_MISMATCH`: no reachable voter has code that can use the stored schema version.
 * - `MIGRATION_FAILED`: a migration threw the error in `cause`, and no node can serve.
 * - `INVALID_KEY`: a key is not a string, a number or a tuple of those.
 * - `UNENCODABLE`: a value, an input or a result cannot be encoded as CBOR.
 * - `TOO_LARGE`: a key exceeds 1,024 bytes, or a value or a transaction exceeds `maxEntryBytes`.
 * - `ASYNC_HANDLER`: a handler or a schema returned a promise.
 * - `TRANSACTION_CLOSED`: a context or a table was used after its handler had returned.
 * - `HANDLER_FAILED`: a handler threw the error in `cause`. Its writes were rolled back.
 * - `IDEMPOTENCY_KEY_REUSED`: the key was used with another command or input.
 * - `REQUEST_EXPIRED`: a retry arrived too late to be recognized. `outcome` is `unknown`.
 * - `WRONG_STORE`: the node runs another store than the client named, or none.
 * - `NOT_LEADER`: this node does not execute commands now.
 * - `BUSY`: too many commands are waiting. Retry later.
 * - `NO_SPACE`: the command grows the data, but the data has reached `maxDataBytes` or a voter is
 *   low on disk space. Retrying does not help until data is deleted or space is added.
 * - `TIMEOUT`: the deadline passed. Check `outcome`.
 * - `UNAVAILABLE`: the leader could not confirm that the command was committed. Check `outcome`.
 * - `CLOSED`: the node or client is closed. Check `outcome`.
 */
export type StoreErrorCode =
  | "OCTOPII_STORE_ENGINE_FAILED"
  | "OCTOPII_STORE_INVALID_DEFINITION"
  | "OCTOPII_STORE_INVALID_INPUT"
  | "OCTOPII_STORE_UNKNOWN_COMMAND"
  | "OCTOPII_STORE_UNKNOWN_QUERY"
  | "OCTOPII_STORE_UNKNOWN_EFFECT"
  | "OCTOPII_STORE_UNKNOWN_TABLE"
  | "OCTOPII_STORE_REVISION_UNAVAILABLE"
  | "OCTOPII_STORE_SCHEMA_MISMATCH"
  | "OCTOPII_STORE_MIGRATION_FAILED"
  | "OCTOPII_STORE_INVALID_KEY"
  | "OCTOPII_STORE_UNENCODABLE"
  | "OCTOPII_STORE_TOO_LARGE"
  | "OCTOPII_STORE_ASYNC_HANDLER"
  | "OCTOPII_STORE_TRANSACTION_CLOSED"
  | "OCTOPII_STORE_HANDLER_FAILED"
  | "OCTOPII_STORE_IDEMPOTENCY_KEY_REUSED"
  | "OCTOPII_STORE_REQUEST_EXPIRED"
  | "OCTOPII_STORE_WRONG_STORE"
  | "OCTOPII_STORE_NOT_LEADER"
  | "OCTOPII_STORE_BUSY"
  | "OCTOPII_STORE_NO_SPACE"
  | "OCTOPII_STORE_TIMEOUT"
  | "OCTOPII_STORE_UNAVAILABLE"
  | "OCTOPII_STORE_CLOSED";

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
export const isStoreError: CodedErrorGuard<StoreError> = defineErrorGuard({ name: "StoreError" });

/** A handler's refusal, created by `reject(code, data)`. The command changed nothing. */
export class StoreRejection<Code extends string = string, Data = unknown> extends Error {
  override readonly name = "StoreRejection" as const;
  readonly outcome = "failed" as const;
  readonly code: Code;
  readonly data: Data;

  constructor(code: Code, data: Data) {
    super(`The handler rejected the request with ${code}.`);
    this.code = code;
    this.data = data;
  }
}
