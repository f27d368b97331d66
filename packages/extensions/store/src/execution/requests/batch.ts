import type { Copied } from "../../data/encoding/copy-plain.ts";
import { decodeValue, encodeInput, encodeValue } from "../../data/encoding/values.ts";
import { createTooLargeError, type StoreError } from "../../definition/errors.ts";
import { reservedFlow } from "../executor/transaction.ts";

/** A value in a batch: CBOR, or a primitive that needs no encoding of its own. */
export type Packed = Uint8Array | number | boolean | null | undefined;

/** The attempt of a job that sends a command. The command runs only while it holds the lease. */
export type CallLease = readonly [jobId: string, token: number];

/** A command or a query. Inputs are encoded one by one, so that a bad one fails only its call. */
export type Call = readonly [
  name: string,
  input: Packed,
  idempotencyKey?: string | undefined,
  lease?: CallLease | undefined,
  traceContext?: string | undefined,
];

/** A call's encoded error. */
export type Failure = readonly [error: Uint8Array];

/**
 * The value that a call returned, or its error. Only a query whose caller is in the same process
 * may get a copy instead of CBOR.
 */
export type Result = Packed | Copied | Failure;

/** The calls that one caller made in one event-loop turn. */
export interface Batch {
  /** With `time`, identifies the batch. Every retry has the same ID, time and calls. */
  readonly id: string;
  /** The caller's estimate of the log time. The stored results expire relative to it. */
  readonly time: number;
  readonly calls: readonly Call[];
  /** A random ID of the client instance or process that made the calls. It selects their flow. */
  readonly caller?: string | undefined;
  /** Set if the calls are commands with the option `reserved`. */
  readonly isReserved?: boolean | undefined;
  /**
   * Set on a retry after an attempt got no response. One of the calls may have crashed or blocked
   * that node, so the next node runs them under `Watchdog.guard`.
   */
  readonly isSuspect?: boolean | undefined;
}

/**
 * How far a node has applied the log: the store's revision, and the number of applied entries. A
 * causal session compares positions to detect a node that is behind.
 */
export interface StatePosition {
  readonly revision: number;
  readonly entries: number;
}

/** The response to a {@link Batch}. */
export interface BatchResponse {
  /** The leader's log time, which the caller uses to date its next batch. 0 for queries. */
  readonly time: number;
  /**
   * The results of a prefix of the calls, at least one. The remaining calls did not run, and the
   * caller sends them in a new batch, unless the last result is a refusal (`isRefusal`). They then
   * fail with the same error.
   *
   * Null if this attempt ran nothing. For commands, the batch's time is outside the period in which
   * the leader can detect duplicates. For queries, the node is busy with large responses to the
   * same caller.
   */
  readonly results: readonly Result[] | null;
  /** A state that includes all that the calls have read and written. */
  readonly position?: StatePosition;
}

/** The built-in command that only an operator may call. */
export const editCommand = "$data.edit";
/** Drops the change history. It needs the same permission as {@link editCommand}. */
export const purgeCommand = "$data.purge";

/** The built-in command that imports rows. It needs the same role as {@link editCommand}. */
export const importCommand = "$data.import";

/** Runs in place of a call that was denied, and throws the error that its input describes. */
export const denyCommand = "$access.deny";

/** The built-in command that throws unless a {@link CallLease} permits a call. */
export const checkLeaseCommand = "$jobs.checkLease";

/** The built-in command with which an idle worker waits for jobs. */
export const pollCommand = "$jobs.poll";

export const isPoll = ({ calls }: Batch): boolean => calls.every(([name]) => name === pollCommand);

export const maxJobIdChars = 64;
export const maxBatchCalls = 256;
/**
 * The size limit of a batch, which is that of a log entry with large rows. A single call that
 * exceeds it is sent in a batch of its own.
 */
export const maxBatchBytes: number = 896 * 1024;
/**
 * An RPC frame always has room for this many bytes in addition to one value of `maxEntryBytes`. The
 * leader stops running a batch's commands once their results reach this size.
 */
export const safeBatchBytes: number = 32 * 1024;
/**
 * A response to queries of at least this size is a bulk read. Nodes limit the bulk reads per turn.
 */
export const largeResponseBytes: number = 32 * 1024;

/** @throws {StoreError} `INVALID_VALUE`. */
export function pack(value: unknown, subject: string): Packed {
  if (value === undefined || value === null || typeof value === "boolean") return value;
  // -0 goes through the codec, which turns it into 0, so that local and remote calls agree.
  return typeof value === "number" && !Object.is(value, -0) ? value : encodeValue(value, subject);
}

/** @throws {StoreError} `INVALID_VALUE`. */
export const packInput = (input: unknown): Packed =>
  typeof input === "object" && input !== null ? encodeInput(input) : pack(input, "The input");

/** @throws {StoreError} `INVALID_VALUE` or `TOO_LARGE`. */
export function packResult(query: string, value: unknown, maxEntryBytes: number): Packed {
  const result = pack(value, "The result");
  if (getSize(result) <= maxEntryBytes) return result;
  throw createResultSizeError(query, getSize(result), maxEntryBytes);
}

export const createResultSizeError = (query: string, bytes: number, maxBytes: number): StoreError =>
  createTooLargeError(
    `The result of ${query} is ${bytes} bytes, which exceeds maxEntryBytes (${maxBytes}). Read it in pages.`,
  );

export function unpack(packed: Packed | Copied): unknown {
  if (packed instanceof Uint8Array) return decodeValue(packed);
  return typeof packed === "object" && packed !== null ? packed.copy : packed;
}

/** Whether a call is one of a worker, or of a job that it runs. */
export const isJobCall = ([name, , , lease]: Call): boolean =>
  lease !== undefined || name === "$jobs.sync" || name === "$jobs.complete" || name === pollCommand;

/**
 * Returns the executor's flow for a batch of commands. A caller has three, so that its backlog
 * delays neither its keep-alives nor its jobs. No flow has priority, so none can starve another.
 */
export const getFlow = ({ caller = "", isReserved, calls }: Batch): string =>
  (isReserved ? reservedFlow : calls.every(isJobCall) ? "worker/" : "calls/") + caller;

export const isFailure = (result: Result): result is Failure => Array.isArray(result);

/** Returns an upper bound of the encoded size. A character takes up to 3 bytes. */
export const getCallSize = (call: Call): number =>
  getSize(call[1]) +
  3 * (call[0].length + (call[2]?.length ?? 0)) +
  (call[3] ? 2 * maxJobIdChars : 0) +
  (call[4] ? 2 * call[4].length : 0);

/** Returns an upper bound of the encoded size, or an estimate for a copy, which is never sent. */
export function getSize(result: Result): number {
  const value = isFailure(result) ? result[0] : result;
  // A CBOR number, or the header of a byte string, takes at most 9 bytes.
  if (value instanceof Uint8Array) return 9 + value.length;
  return 9 + (typeof value === "object" && value !== null ? value.bytes : 0);
}

export const getResponseSize = ({ results }: BatchResponse): number =>
  results?.reduce<number>((sum, result) => sum + getSize(result), 0) ?? 0;
