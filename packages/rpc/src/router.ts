import { aFunction, aString, checkArgument } from "@octopii/common";
import type { RpcContext } from "./context.js";
import { isRpcError, RpcError } from "./errors.js";
import { checkMethodName, type Method, type OneWayMethod, type StreamMethod } from "./method.js";
import { aMethod, aOneWayMethod, aStreamMethod } from "./method-rules.js";
import { isThenable } from "./thenable.js";

/**
 * Handles a call and returns the response, synchronously or as a promise. A thrown `RpcError`
 * reaches the caller with its status, message, outcome and details. Any other error is logged, and
 * the caller gets `INTERNAL` without its text.
 *
 * The handler owns `payload`, which may be a view of a larger buffer: copy it to keep it. The
 * endpoint takes ownership of the returned bytes.
 */
export type RpcHandler = (
  payload: Uint8Array,
  context: RpcContext,
) => Uint8Array | Promise<Uint8Array>;

/** Handles a one-way message. Errors are logged. */
export type OneWayHandler = (payload: Uint8Array, context: RpcContext) => void | Promise<void>;

/**
 * Handles a streaming call, usually as an async generator. Errors are treated as for
 * {@link RpcHandler}. If the call ends early, `context.signal` aborts, `requests` throws and the
 * returned iterator is closed. Pass the signal to anything else that the handler waits for.
 */
export type StreamHandler<Request, Response> = (
  requests: AsyncIterable<Request>,
  context: RpcContext,
) => AsyncIterable<Response>;

/** A streaming method and its handler. */
export interface StreamRoute {
  readonly method: StreamMethod<unknown, unknown>;
  readonly handler: StreamHandler<unknown, unknown>;
}

/** Maps method names to handlers. Handlers may be added and removed at any time. */
export interface RpcRouter {
  /**
   * Registers the handler for calls to a method.
   * @throws {RangeError} if the name is invalid or already registered.
   */
  handle(method: string, handler: RpcHandler): void;
  handle<Request, Response>(
    method: Method<Request, Response>,
    handler: (request: Request, context: RpcContext) => Response | Promise<Response>,
  ): void;
  /**
   * Registers the handler for a streaming method. Streaming methods have their own namespace.
   * @throws {RangeError} if the name is already registered.
   */
  handleStream<Request, Response>(
    method: StreamMethod<Request, Response>,
    handler: StreamHandler<Request, Response>,
  ): void;
  /**
   * Registers the handler for a one-way method. Calls and one-way messages have separate
   * namespaces.
   * @throws {RangeError} if the name is invalid or already registered.
   */
  onOneWay(method: string, handler: OneWayHandler): void;
  onOneWay<Message>(
    method: OneWayMethod<Message>,
    handler: (message: Message, context: RpcContext) => void | Promise<void>,
  ): void;
  /**
   * Removes all kinds of handler for a name, and returns whether there were any. Running handlers
   * continue.
   */
  remove(method: string): boolean;
  /** Returns the call handler of a method, if any. */
  find(method: string): RpcHandler | undefined;
  /** Returns the one-way handler of a method, if any. */
  findOneWay(method: string): OneWayHandler | undefined;
  /** Returns a streaming method and its handler, if any. */
  findStream(method: string): StreamRoute | undefined;
}

/** Creates an empty router. */
export function createRouter(): RpcRouter {
  const handlers = new Map<string, RpcHandler>();
  const oneWayHandlers = new Map<string, OneWayHandler>();
  const streams = new Map<string, StreamRoute>();
  return {
    handle<Request, Response>(
      method: string | Method<Request, Response>,
      handler:
        | RpcHandler
        | ((request: Request, context: RpcContext) => Response | Promise<Response>),
    ): void {
      checkArgument("handle()", "method", method, aMethod);
      checkArgument("handle()", "handler", handler, aFunction);
      if (typeof method === "string") register(handlers, method, handler as RpcHandler);
      else
        register(
          handlers,
          method.name,
          withCodecs(method, handler as (request: Request, context: RpcContext) => Response),
        );
    },
    onOneWay<Message>(
      method: string | OneWayMethod<Message>,
      handler: OneWayHandler | ((message: Message, context: RpcContext) => void | Promise<void>),
    ): void {
      checkArgument("onOneWay()", "method", method, aOneWayMethod);
      checkArgument("onOneWay()", "handler", handler, aFunction);
      if (typeof method === "string") register(oneWayHandlers, method, handler as OneWayHandler);
      else
        register(
          oneWayHandlers,
          method.name,
          withMessageCodec(method, handler as (message: Message, context: RpcContext) => void),
        );
    },
    handleStream(method, handler): void {
      checkArgument("handleStream()", "method", method, aStreamMethod);
      checkArgument("handleStream()", "handler", handler, aFunction);
      register(streams, method.name, { method, handler } as StreamRoute);
    },
    remove: (method) => {
      checkArgument("remove()", "method", method, aString);
      return [handlers, oneWayHandlers, streams].map((map) => map.delete(method)).includes(true);
    },
    find: (method) => handlers.get(method),
    findOneWay: (method) => oneWayHandlers.get(method),
    findStream: (method) => streams.get(method),
  };
}

function register<Handler>(handlers: Map<string, Handler>, method: string, handler: Handler): void {
  checkMethodName(method);
  if (handlers.has(method))
    throw new RangeError(`The method "${method}" already has a handler. Remove it first.`);
  handlers.set(method, handler);
}

function withCodecs<Request, Response>(
  method: Method<Request, Response>,
  handler: (request: Request, context: RpcContext) => Response | Promise<Response>,
): RpcHandler {
  const encode = (response: unknown): Uint8Array => method.response.encode(response as Response);
  return (payload, context) => {
    const response = handler(
      decodeArgument(() => method.request.decode(payload), method.name),
      context,
    );
    return isThenable(response) ? Promise.resolve(response).then(encode) : encode(response);
  };
}

function withMessageCodec<Message>(
  method: OneWayMethod<Message>,
  handler: (message: Message, context: RpcContext) => void | Promise<void>,
): OneWayHandler {
  return (payload, context) =>
    handler(
      decodeArgument(() => method.message.decode(payload), method.name),
      context,
    );
}

/** Decodes a request. Any error gets outcome `failed`, because the handler has not run. */
function decodeArgument<T>(decode: () => T, method: string): T {
  try {
    return decode();
  } catch (cause) {
    const { status, message, details } = isRpcError(cause)
      ? cause
      : {
          status: "INVALID_ARGUMENT" as const,
          message: `Failed to decode the payload for "${method}".`,
          details: undefined,
        };
    throw new RpcError(status, message, {
      outcome: "failed",
      cause,
      ...(details === undefined ? {} : { details }),
    });
  }
}
