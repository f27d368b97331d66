import { getErrorCode, getErrorMessage } from "@octopii/common";
import type { Consistency } from "@octopii/core/client";
import type { CodedError, PeerIdentity } from "@octopii/interfaces";
import { cborCodec, defineMethod, isRpcError, type Method, RpcError } from "@octopii/rpc";
import {
  type Batch,
  type BatchResponse,
  type Call,
  isFailure,
  maxBatchCalls,
  maxIdempotencyKeyChars,
} from "../requests/batch.js";
import { decodeError, encodeError } from "../requests/wire-error.js";
import { decodeMessage, encodeMessage } from "./batch-codec.js";

/** A batch on the wire. */
export interface BatchRequest extends Batch {
  /** The name of the store that the caller expects. */
  readonly store?: string | undefined;
  /** Set if the calls are queries. */
  readonly consistency?: Consistency | undefined;
  /** In a forwarded batch, the client that sent it. */
  readonly caller?: PeerIdentity | undefined;
}

/** A response, or the encoded error of the whole batch. */
export type BatchReply = BatchResponse | Uint8Array;

const codecs = {
  request: { encode: encodeRequest, decode: decodeRequest },
  response: { encode: encodeReply, decode: decodeReply },
};

/** Runs a client's batch. The node forwards it to the leader if necessary. */
export const callMethod: Method<BatchRequest, BatchReply> = defineMethod(
  "octopii-store.v1.call",
  codecs,
);

/** Runs a batch that a member has authorized. It is never forwarded again. */
export const forwardMethod: Method<BatchRequest, BatchReply> = defineMethod(
  "octopii-store.v1.forward",
  codecs,
);

/** Returns the node's `maxEntryBytes`. */
export const inputLimitMethod: Method<null, number> = defineMethod("octopii-store.v1.input-limit", {
  request: cborCodec<null>(),
  response: cborCodec<number>(),
});

const transientCodes: ReadonlySet<unknown> = new Set([
  "OCTOPII_UNAVAILABLE",
  "OCTOPII_BUSY",
  "OCTOPII_TIMEOUT",
  "OCTOPII_RPC_UNAVAILABLE",
  "OCTOPII_RPC_DEADLINE_EXCEEDED",
  "OCTOPII_RPC_RESOURCE_EXHAUSTED",
  "OCTOPII_RPC_CANCELLED",
]);

/** Errors that are final on one node, while a remote caller can use another. */
const nodeLocalCodes: ReadonlySet<unknown> = new Set([
  "OCTOPII_CLOSED",
  "OCTOPII_CLOSED",
  "OCTOPII_NOT_MEMBER",
  "OCTOPII_HALTED",
]);

/** Whether a later attempt may succeed. */
export const isTransient = (error: unknown): boolean => transientCodes.has(getErrorCode(error));

/**
 * Encodes an error for a remote caller.
 * @throws {RpcError} `UNAVAILABLE`, on which a client fails over, if another node may succeed.
 */
export function toErrorReply(error: unknown): Uint8Array {
  if (isRpcError(error, "OCTOPII_RPC_PERMISSION_DENIED")) throw error;
  if (!isTransient(error) && !nodeLocalCodes.has(getErrorCode(error))) return encodeError(error);
  const { outcome = "unknown" } = error as CodedError;
  throw new RpcError("UNAVAILABLE", getErrorMessage(error), { outcome, cause: error });
}

/** Returns the response, or throws the error in the reply. */
export function fromReply<Response>(reply: Response | Uint8Array): Response {
  if (reply instanceof Uint8Array) throw decodeError(reply);
  return reply;
}

/** The header lists a call's name only where it differs from the previous call's. */
type Labels = [index: number, name: string, idempotencyKey?: string][];

function encodeRequest({ calls, ...rest }: BatchRequest): Uint8Array {
  const labels: Labels = [];
  for (const [index, [name, , key]] of calls.entries()) {
    if (key !== undefined) labels.push([index, name, key]);
    else if (name !== labels.at(-1)?.[1]) labels.push([index, name]);
  }
  return encodeMessage(
    { ...rest, labels },
    calls.map((call) => call[1]),
  );
}

function decodeRequest(message: Uint8Array): BatchRequest {
  const [header, inputs] = decodeMessage(message, maxBatchCalls);
  const { id, time, labels, store, consistency, caller } = Object(header);
  const isValid =
    isText(id, 64) &&
    Number.isSafeInteger(time) &&
    (store === undefined || isText(store, 64)) &&
    [undefined, "linearizable", "lease", "stale"].includes(consistency) &&
    Array.isArray(labels) &&
    labels.every(isLabel) &&
    labels[0]?.[0] === 0 &&
    inputs.length > 0 &&
    !inputs.some(isFailure);
  if (!isValid) throw new TypeError("The batch is malformed.");
  let next = 0;
  const calls = inputs.map((input, index) => {
    const key = labels[next]?.[0] === index ? labels[next++][2] : undefined;
    return [labels[next - 1][1], input, key] as Call;
  });
  return { id, time, calls, store, consistency, caller };
}

function encodeReply(reply: BatchReply): Uint8Array {
  if (reply instanceof Uint8Array) return encodeMessage(reply, []);
  return encodeMessage(reply.time, reply.results ?? []);
}

function decodeReply(message: Uint8Array): BatchReply {
  const [header, results] = decodeMessage(message, maxBatchCalls);
  if (header instanceof Uint8Array) return header;
  if (typeof header !== "number") throw new TypeError("The response is malformed.");
  return { time: header, results: results.length === 0 ? null : results };
}

const isText = (value: unknown, maxChars: number): boolean =>
  typeof value === "string" && value.length <= maxChars;

const isLabel = (label: unknown): boolean =>
  Array.isArray(label) &&
  typeof label[1] === "string" &&
  (label[2] === undefined || isText(label[2], maxIdempotencyKeyChars));
