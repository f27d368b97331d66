import { types } from "node:util";
import { describeCause, encodeWithin } from "@octopii/common";
import { type Codec, toOwnedBytes } from "../codecs/codec.ts";
import { isSizeError } from "../codecs/size-error.ts";
import type { RpcContext } from "../context.ts";
import { RpcError } from "../errors.ts";
import type { Method } from "../method.ts";
import type { RpcStatus } from "../status.ts";

/** Creates the error for a request that was never sent. */
export function createUnsentError(
  method: string,
  status: RpcStatus,
  message: string,
  cause?: unknown,
): RpcError {
  return new RpcError(status, message, { outcome: "failed", method, cause });
}

/**
 * Protects JavaScript callers: a string payload would otherwise be sent as zero bytes of the same
 * length.
 */
export function checkPayload(method: string, payload: unknown): void {
  if (types.isUint8Array(payload)) return;
  throw new TypeError(
    `The payload for "${method}" must be a Uint8Array, not ${typeof payload}. Encode it first, or define the method with a codec.`,
  );
}

/** @throws {RpcError} `INVALID_ARGUMENT` if the codec throws. */
export function encodeArgument<T>(codec: Codec<T>, value: T, method: string): Uint8Array {
  try {
    return toOwnedBytes(codec, codec.encode(value));
  } catch (cause) {
    throw createUnsentError(
      method,
      "INVALID_ARGUMENT",
      `Failed to encode the payload for "${method}": ${describeCause(cause)}.`,
      cause,
    );
  }
}

/** The key of a call's `maxFrameBytes` in its context. A context that a test made has none. */
export const maxFrameBytesKey: unique symbol = Symbol("maxFrameBytes");

/** The handler has run, so the outcome is unknown. */
export const createOversizedError = (method: string, maxFrameBytes: number): RpcError =>
  new RpcError(
    "RESOURCE_EXHAUSTED",
    `The response of "${method}" is too large (maxFrameBytes is ${maxFrameBytes}). Use a stream, or raise the limit on both ends.`,
  );

/** @throws {RpcError} `RESOURCE_EXHAUSTED` as soon as the codec finds the response too large. */
export function encodeResponse<T>(codec: Codec<T>, value: T, context: RpcContext): Uint8Array {
  const maxBytes = (context as { [maxFrameBytesKey]?: number } | undefined)?.[maxFrameBytesKey];
  try {
    return toOwnedBytes(codec, encodeWithin(codec, value, maxBytes));
  } catch (error) {
    if (maxBytes === undefined || !isSizeError(error)) throw error;
    throw createOversizedError(context.method, maxBytes);
  }
}

/** @throws {RpcError} `INTERNAL` if the codec throws. */
export function decodeResponse<Response>(
  method: Pick<Method<unknown, Response>, "name" | "response">,
  response: Uint8Array,
): Response {
  try {
    return method.response.decode(response);
  } catch (cause) {
    throw new RpcError(
      "INTERNAL",
      `Failed to decode the response of "${method.name}": ${describeCause(cause)}.`,
      {
        method: method.name,
        cause,
      },
    );
  }
}
