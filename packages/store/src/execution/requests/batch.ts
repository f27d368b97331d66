import { decodeValue, encodeValue } from "../../data/encoding/values.js";
import { reservedLane } from "../executor/transaction.js";

/** A value in a batch: CBOR, or a primitive that needs no encoding of its own. */
export type Packed = Uint8Array | number | boolean | null | undefined;

/** A command or a query. Inputs are encoded one by one, so that a bad one fails only its call. */
export type Call = readonly [name: string, input: Packed, idempotencyKey?: string];

/** A call's encoded error. Only a caller in the same process gets the original, with its stack. */
export type Failure = readonly [error: Uint8Array, original?: unknown];

/** The value that a call returned, or its error. */
export type Result = Packed | Failure;

/** The calls that one caller made in one event-loop turn. */
export interface Batch {
  /** With `time`, identifies the batch. Every retry has the same ID, time and calls. */
  readonly id: string;
  /** The caller's estimate of the store time. The batch's record expires relative to it. */
  readonly time: number;
  readonly calls: readonly Call[];
  /** Set if the calls are commands with the option `reserved`. */
  readonly isReserved?: boolean | undefined;
  /** Set if an attempt to send these calls had no response, so they may have ended a node. */
  readonly isSuspect?: boolean | undefined;
}

/** The response to a {@link Batch}. */
export interface BatchResponse {
  /** The store time. */
  readonly time: number;
  /**
   * The results of the first calls, at least one. The other calls will never run in this batch.
   * Null if the store keeps no records for the batch's time, and therefore did not run it now.
   * For queries, null if the node is busy with the caller's other bulk reads.
   */
  readonly results: readonly Result[] | null;
}

/** The built-in command that only an operator may call. */
export const editCommand = "$data.edit";

export const maxBatchCalls = 256;
/** Only a batch with a single call is larger. */
export const maxBatchBytes: number = 256 * 1024;
/**
 * Fits in a frame beside one value, however small `maxEntryBytes` is. A response ends with the
 * result that reaches this size.
 */
export const safeBatchBytes: number = 32 * 1024;
/** From this size, the response to a batch of queries is a bulk read. */
export const largeResponseBytes: number = 32 * 1024;
export const maxIdempotencyKeyChars = 256;

/** @throws {StoreError} `INVALID_VALUE`. */
export function pack(value: unknown, subject: string): Packed {
  if (value === undefined || value === null || typeof value === "boolean") return value;
  return typeof value === "number" && !Object.is(value, -0) ? value : encodeValue(value, subject);
}

export const unpack = (packed: Packed): unknown =>
  packed instanceof Uint8Array ? decodeValue(packed) : packed;

/** Returns the executor's lane for a batch of commands. */
export const getLane = ({ isReserved }: Batch): string => (isReserved ? reservedLane : "calls");

export const isFailure = (result: Result): result is Failure => Array.isArray(result);

/** Returns an upper bound of the encoded size. A character takes up to 3 bytes. */
export const getCallSize = (call: Call): number =>
  getSize(call[1]) + 3 * (call[0].length + (call[2]?.length ?? 0));

/** Returns an upper bound of the encoded size. */
export function getSize(result: Result): number {
  const bytes = isFailure(result) ? result[0] : result;
  return 9 + (bytes instanceof Uint8Array ? bytes.length : 0);
}

export const getResponseSize = ({ results }: BatchResponse): number =>
  results?.reduce<number>((sum, result) => sum + getSize(result), 0) ?? 0;
