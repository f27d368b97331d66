import { markAllocating } from "@octopii/common";
import type { Consistency } from "@octopii/core";
import { isRejection, toRpcError } from "@octopii/core/client";
import { cborCodec, defineMethod, type Method } from "@octopii/rpc";
import { isStoreError, StoreError, type StoreErrorCode } from "../../definition/errors.ts";
import type { HandlerStats } from "../../definition/operations.ts";
import { aTraceContext, maxKeyChars } from "../../definition/rules.ts";
import {
  type Batch,
  type BatchResponse,
  type Call,
  type CallLease,
  isFailure,
  maxBatchCalls,
  maxJobIdChars,
} from "../../execution/requests/batch.ts";
import { decodeError, encodeError } from "../../execution/requests/wire-error.ts";
import { aCallerRelease, type CallerRelease } from "../../schema/release.ts";
import { decodeMessage, encodeMessage } from "./batch-codec.ts";

/** A batch on the wire. */
export interface BatchRequest extends Batch {
  /** The name of the store that the caller expects. */
  readonly store?: string | undefined;
  /** The caller's release. If it is absent, the node checks no release or schema version. */
  readonly release?: CallerRelease | undefined;
  /** Set if the calls are queries. */
  readonly consistency?: Consistency | undefined;
}

/** A response, or the encoded error of the whole batch. */
export type BatchReply = BatchResponse | Uint8Array;

/**
 * Defines the method for commands or for queries. Its decoder rejects a batch of the other kind.
 * Permissions are checked per method, so a read-only client could otherwise send commands.
 */
const defineBatchMethod = (name: string, isQuery: boolean): Method<BatchRequest, BatchReply> =>
  defineMethod(`octopii-store.v1.${name}`, {
    request: {
      encode: markAllocating(encodeRequest),
      decode: (message) => decodeRequest(message, isQuery),
    },
    response: { encode: markAllocating(encodeReply), decode: decodeReply },
  });

/** Runs a batch of commands. A follower forwards it to the leader. */
export const commandMethod: Method<BatchRequest, BatchReply> = defineBatchMethod("command", false);

/** Runs a batch of queries. A node whose code cannot serve the caller forwards it. */
export const queryMethod: Method<BatchRequest, BatchReply> = defineBatchMethod("query", true);

export const defineCborMethod = <Request, Response>(name: string): Method<Request, Response> =>
  defineMethod(`octopii-store.v1.${name}`, { request: cborCodec(), response: cborCodec() });

/** Returns the node's `maxEntryBytes`. */
export const inputLimitMethod: Method<null, number> = defineCborMethod("input-limit");

/** Returns whether the caller may edit rows. */
export const mayEditMethod: Method<null, boolean> = defineCborMethod("may-edit");

/** Returns the call statistics of all members. The receiving node collects them. */
export const handlerStatsMethod: Method<null, HandlerStats> = defineCborMethod("handler-stats");

/** @throws {StoreError} `STATE_MACHINE_MISMATCH` if the caller expects another store. */
export function checkStoreName(expected: string | undefined, name: string): void {
  if (expected === undefined || expected === name) return;
  const message = `The call is meant for the store "${expected}", but this node runs "${name}". Check the addresses.`;
  throw new StoreError("OCTOPII_STATE_MACHINE_MISMATCH", message);
}

/**
 * An RPC error loses its causes and most details, and makes a client try another member. That
 * cannot help with these codes: even with `BUSY`, every member forwards to the same leader.
 */
const replyCodes: ReadonlySet<StoreErrorCode> = new Set([
  "OCTOPII_BUSY",
  "OCTOPII_HANDLER_FAILED",
  "OCTOPII_INVALID_INPUT",
  "OCTOPII_UNKNOWN_NAME",
  "OCTOPII_SCHEMA_MISMATCH",
]);

/**
 * Encodes one of the store's own errors for a remote caller, with its details and causes.
 * @throws {RpcError} for the other codes that it shares with core, so that a client can fail over.
 */
export function toErrorReply(error: unknown): Uint8Array {
  const isReply = isRejection(error) || (isStoreError(error) && replyCodes.has(error.code));
  const converted = isReply ? error : toRpcError(error);
  if (converted !== error) throw converted;
  return encodeError(error);
}

/** Returns the response, or throws the error in the reply. */
export function fromReply<Response>(reply: Response | Uint8Array): Response {
  if (reply instanceof Uint8Array) throw decodeError(reply);
  return reply;
}

/**
 * The handler names, idempotency keys, leases and trace contexts in a request's header. A call has
 * a label only if it has one of the last three, or its name differs from the previous call's.
 */
type Labels = [
  index: number,
  name: string,
  idempotencyKey?: string | undefined,
  lease?: CallLease | undefined,
  traceContext?: string,
][];

function encodeRequest(request: BatchRequest): Uint8Array {
  const { id, time, calls, store, release = {}, consistency, isReserved, isSuspect } = request;
  const labels: Labels = [];
  for (const [index, [name, , key, lease, traceContext]] of calls.entries()) {
    if (traceContext !== undefined) labels.push([index, name, key, lease, traceContext]);
    else if (lease !== undefined) labels.push([index, name, key, lease]);
    else if (key !== undefined) labels.push([index, name, key]);
    else if (name !== labels.at(-1)?.[1]) labels.push([index, name]);
  }
  // The header is an array without trailing undefined values, which decodes faster than an object.
  const header: unknown[] = [id, time, labels, release.version, store, release.number];
  header.push(consistency, isReserved || undefined, isSuspect || undefined, request.caller);
  while (header.at(-1) === undefined) header.pop();
  return encodeMessage(
    header,
    calls.map((call) => call[1]),
  );
}

function decodeRequest(message: Uint8Array, isQuery: boolean): BatchRequest {
  const [header, inputs] = decodeMessage(message, maxBatchCalls);
  const [id, time, labels, version, store, number, consistency, isReserved, isSuspect, caller] =
    Array.isArray(header) ? header : [];
  const release = { version, number };
  const isValid =
    isText(id, 64) &&
    Number.isSafeInteger(time) &&
    (store === undefined || isText(store, 64)) &&
    (caller === undefined || isText(caller, 64)) &&
    aCallerRelease.accepts(release) &&
    (isQuery
      ? ["linearizable", "lease", "stale"].includes(consistency)
      : consistency === undefined) &&
    Array.isArray(labels) &&
    labels.every(isLabel) &&
    labels[0]?.[0] === 0 &&
    inputs.length > 0 &&
    !inputs.some(isFailure);
  if (!isValid) throw new TypeError("The batch is malformed.");
  let next = 0;
  const calls = inputs.map((input, index) => {
    const label = labels[next]?.[0] === index ? labels[next++] : undefined;
    const call = [labels[next - 1][1], input, label?.[2], label?.[3]];
    if (label?.[4] !== undefined) call.push(label[4]);
    return call as unknown as Call;
  });
  const flags = { isReserved: isReserved === true, isSuspect: isSuspect === true };
  return { id, time, calls, caller, ...flags, store, release, consistency };
}

function encodeReply(reply: BatchReply): Uint8Array {
  if (reply instanceof Uint8Array) return encodeMessage(reply, []);
  const { time, results, position } = reply;
  const header = [time, position?.revision ?? 0, position?.entries ?? 0];
  return encodeMessage(header, results ?? []);
}

function decodeReply(message: Uint8Array): BatchReply {
  const [header, results] = decodeMessage(message, maxBatchCalls);
  if (header instanceof Uint8Array) return header;
  const [time, revision, entries] = Array.isArray(header) ? header : [];
  if (typeof time !== "number" || !Number.isSafeInteger(revision) || !Number.isSafeInteger(entries))
    throw new TypeError("The response is malformed.");
  const position = { revision, entries };
  return { time, results: results.length === 0 ? null : results, position };
}

const isText = (value: unknown, maxChars: number): boolean =>
  typeof value === "string" && value.length <= maxChars;

const isLabel = (label: unknown): boolean =>
  Array.isArray(label) &&
  typeof label[1] === "string" &&
  (label[2] === undefined || isText(label[2], maxKeyChars)) &&
  (label[3] === undefined || isLease(label[3])) &&
  (label[4] === undefined || aTraceContext.accepts(label[4]));

const isLease = (lease: unknown): boolean =>
  Array.isArray(lease) && isText(lease[0], maxJobIdChars) && typeof lease[1] === "number";
