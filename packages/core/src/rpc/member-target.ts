import { copyBytes, describeCause } from "@octopii/common";
import {
  bytesCodec,
  type CallTarget,
  type Method,
  type CallOptions as RpcCallOptions,
  type RpcClient,
  RpcError,
} from "@octopii/rpc";
import { isClusterError, toCallerError } from "../protocol/error-mapping.js";
import type { RetryContext } from "../protocol/retry.js";
import type { CallOptions } from "../types/call-options.js";

/**
 * Creates the target of a service's client on one member. Each call waits for a connection until
 * its deadline, and is then sent once.
 * @param requireClient - Throws `UNAVAILABLE` while there is no connection.
 */
export function createMemberTarget(
  requireClient: () => RpcClient,
  createRetryContext: (options: CallOptions) => RetryContext,
): CallTarget {
  const connect = async ({ timeoutMs, signal, metadata }: RpcCallOptions = {}) => {
    const attempts = createRetryContext({
      ...(timeoutMs !== undefined && { timeoutMs: Math.max(0, timeoutMs) }),
      ...(signal && { signal }),
    });
    const client = await attempts.run(async () => requireClient());
    return { client, remaining: { ...attempts.limits, ...(metadata && { metadata }) } };
  };
  return {
    async call(method, request, options) {
      const payload = encodeRequest(method, request);
      const { client, remaining } = await connect(options);
      return client.call({ ...method, request: bytesCodec }, payload, remaining).catch(rethrow);
    },
    stream: (method, requests, options) =>
      openOnFirstRead(async () => {
        const { client, remaining } = await connect(options);
        const { timeoutMs, ...unlimited } = remaining;
        const hasDeadline = options?.timeoutMs !== undefined;
        return client.stream(method, requests, hasDeadline ? remaining : unlimited);
      }),
  };
}

/** Runs before the wait for a connection, during which the caller may modify its request. */
function encodeRequest<Request, Response>(method: Method<Request, Response>, request: Request) {
  try {
    const payload = method.request.encode(request);
    // The RPC client rejects any other type.
    return payload instanceof Uint8Array ? copyBytes(payload) : payload;
  } catch (cause) {
    const message = `Failed to encode the request for "${method.name}": ${describeCause(cause)}.`;
    throw new RpcError("INVALID_ARGUMENT", message, {
      outcome: "failed",
      method: method.name,
      cause,
    });
  }
}

function rethrow(error: unknown): never {
  throw isClusterError(error) ? toCallerError(error) : error;
}

/** A generator would queue `return()` behind a pending `next()`, and never end an idle stream. */
function openOnFirstRead<Message>(
  open: () => Promise<AsyncIterable<Message>>,
): AsyncIterable<Message> {
  const done = { done: true, value: undefined } as const;
  let opening: Promise<AsyncIterable<Message>> | undefined;
  let source: AsyncIterator<Message> | undefined;
  let isClosed = false;
  const iterator: AsyncIterator<Message> = {
    async next() {
      if (isClosed) return done;
      opening ??= open();
      const messages = await opening;
      if (isClosed) return done;
      source ??= messages[Symbol.asyncIterator]();
      return source.next().catch(rethrow);
    },
    async return() {
      isClosed = true;
      await source?.return?.();
      return done;
    },
  };
  return { [Symbol.asyncIterator]: () => iterator };
}
