import {
  aFunction,
  andThen,
  anObject,
  arrayOf,
  checkArgument,
  checkOptions,
  isThenable,
  iterateMessages,
  openMessages,
  withMethods,
} from "@octopii/common";
import type { RpcContext } from "../context.ts";
import { RpcError } from "../errors.ts";
import { defineMethod, defineStream } from "../method.ts";
import type { RpcOptions } from "../options.ts";
import type { RpcRouter } from "../router.ts";
import { type CompiledMethod, compileService } from "./compile-service.ts";
import type { Received, Sent, Service, ServiceMethod } from "./define-service.ts";
import { type InterceptedCall, type Interceptor, InterceptorChain } from "./interceptor.ts";
import { readOnce } from "./read-once.ts";
import { validateRequests, validateResponses } from "./schema.ts";
import { done, type Messages, toIterable } from "./wrap-stream.ts";

/** The handler of one method. Write an `async function*` to return a stream. */
export type MethodHandler<Method> =
  Method extends ServiceMethod<infer Kind, infer Request, infer Response>
    ? (
        request: Kind extends "unary" | "serverStream"
          ? Received<Request>
          : AsyncIterable<Received<Request>>,
        context: RpcContext,
      ) => Kind extends "unary" | "clientStream"
        ? Sent<Response> | Promise<Sent<Response>>
        : AsyncIterable<Sent<Response>>
    : never;

/** The implementation of a service: an object or class instance with a handler for each method. */
export type ServiceHandlers<Definition extends Service> = {
  readonly [Key in keyof Definition["methods"]]: MethodHandler<Definition["methods"][Key]>;
};

/** Options of {@link registerService} and `createServiceClient()`. */
export interface ServiceOptions {
  /** The first interceptor is the outermost. Default: none. */
  readonly interceptors?: readonly Interceptor[];
  /** The limits of this service's CBOR messages. Default: those of the endpoint. */
  readonly limits?: Pick<RpcOptions, "maxItems" | "maxDepth">;
}

type Handler<Request = unknown, Result = unknown> = (
  request: Request,
  context: RpcContext,
) => Result;

/**
 * Adds a service to an existing router, such as that of a server from `serve()`.
 * @throws {TypeError} if a handler is missing.
 * @throws {RangeError} if a method is already registered.
 */
export function registerService<Definition extends Service>(
  router: RpcRouter,
  service: Definition,
  handlers: NoInfer<ServiceHandlers<Definition>>,
  options: ServiceOptions = {},
): void {
  const call = "registerService()";
  checkArgument(call, "router", router, withMethods("a router", "handle", "handleStream"));
  checkOptions(call, options, { interceptors: arrayOf(aFunction), limits: anObject });
  const methods = compileService(call, service, router, options.limits);
  checkArgument(call, "handlers", handlers, anObject);
  const table = handlers as Readonly<Record<string, unknown>>;
  for (const { key } of methods) checkArgument(call, `handlers.${key}`, table[key], aFunction);
  const chain = new InterceptorChain("server", options.interceptors);
  for (const method of methods)
    registerMethod(router, method, (table[method.key] as Handler).bind(handlers), chain);
}

function registerMethod(
  router: RpcRouter,
  method: CompiledMethod,
  handler: Handler,
  chain: InterceptorChain,
): void {
  const { name, kind, codecs, cancelOnClose, validateResponse } = method;
  const validated = withRequestChecks(method, handler);
  const checked: Handler =
    validateResponse === null
      ? validated
      : (request, context) => andThen(validated(request, context), validateResponse);
  const respond: Handler = (request, context) =>
    chain.active
      ? chain.run(describeCall(method, context), () => checked(request, context))
      : checked(request, context);
  if (kind === "unary") return router.handle(defineMethod(name, codecs), respond);
  const stream = defineStream(name, { ...codecs, cancelOnClose });
  if (kind === "clientStream") {
    router.handleStream(stream, async function* (requests, context) {
      yield respond(requests, context);
    });
  } else {
    const start: Handler<Messages> =
      kind === "bidiStream"
        ? validated
        : async (requests, context) => validated(await readRequest(name, requests), context);
    const open: Handler<Messages, Messages> = (requests, context) => {
      const responses = deferStream(name, () => start(requests, context));
      return validateResponse === null ? responses : validateResponses(responses, validateResponse);
    };
    router.handleStream(stream, (requests, context) =>
      chain.active
        ? chain.stream(describeCall(method, context), () => open(requests, context))
        : open(requests, context),
    );
  }
}

function withRequestChecks(method: CompiledMethod, handler: Handler): Handler {
  const { name, hasOneRequest, validateRequest } = method;
  if (!hasOneRequest)
    return (requests, context) => {
      const messages = requests as Messages;
      const valid = validateRequest ? validateRequests(messages, validateRequest) : messages;
      return handler(readOnce(`${name}()`, valid), context);
    };
  if (validateRequest === null) return handler;
  return (request, context) => {
    const valid = validateRequest(request);
    return isThenable(valid)
      ? valid.then((value) => handler(value, context))
      : handler(valid, context);
  };
}

/** Makes the metadata writable, and shares it with the handler. Each call has its own context. */
function describeCall({ name, kind }: CompiledMethod, context: RpcContext): InterceptedCall {
  const metadata: Record<string, string> = Object.assign(Object.create(null), context.metadata);
  Object.defineProperty(context, "metadata", { value: metadata });
  return { method: name, kind, metadata, context };
}

/** Reads the only request of a server stream. */
async function readRequest(method: string, requests: Messages): Promise<unknown> {
  const iterator = requests[Symbol.asyncIterator]();
  const first = await iterator.next();
  if (!first.done && (await iterator.next()).done) return first.value;
  const message = `"${method}" takes exactly one request. Use the same service definition on both sides.`;
  throw new RpcError("INVALID_ARGUMENT", message, { outcome: "failed" });
}

/**
 * Delegates to a handler's stream, which may open asynchronously. Unlike `yield*`, it is free per
 * message, and its `return()` closes a Node.js or web stream during a pending read.
 */
function deferStream(method: string, open: () => unknown): Messages {
  let iterator: AsyncIterator<unknown> | undefined;
  let isClosed = false;
  const attach = (responses: unknown): Promise<IteratorResult<unknown>> => {
    // Every reader awaits the results, so a synchronous iterator serves as well.
    iterator = iterateMessages(
      openMessages(method, responses as Messages),
    ) as AsyncIterator<unknown>;
    return isClosed ? close() : iterator.next();
  };
  // An `await` before `attach` would let a failed stream emit its error without a listener.
  const start = async (): Promise<IteratorResult<unknown>> => andThen(open(), attach);
  const close = async (): Promise<IteratorResult<unknown>> => {
    isClosed = true;
    await iterator?.return?.();
    return done;
  };
  return toIterable(() => iterator?.next() ?? start(), close);
}
