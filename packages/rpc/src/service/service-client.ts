import {
  aFunction,
  arrayOf,
  checkArgument,
  checkOptions,
  findOptionsError,
  withMethods,
} from "@octopii/common";
import type { ChannelCallOptions } from "../channel/types.js";
import { type CallOptions, type CallTarget, callRules } from "../connection/client.js";
import { RpcError } from "../errors.js";
import { defineMethod, defineStream } from "../method.js";
import { type CompiledMethod, compileService } from "./compile-service.js";
import type { Received, Sent, Service, ServiceMethod } from "./define-service.js";
import { InterceptorChain } from "./interceptor.js";
import type { ServiceOptions } from "./register-service.js";
import { validateEach } from "./schema.js";

/** The function with which a client calls one method. */
export type MethodCaller<Method> =
  Method extends ServiceMethod<infer Kind, infer Request, infer Response>
    ? (
        request: Kind extends "unary" | "serverStream"
          ? Sent<Request>
          : Iterable<Sent<Request>> | AsyncIterable<Sent<Request>>,
        options?: CallOptions,
      ) => Kind extends "unary" | "clientStream"
        ? Promise<Received<Response>>
        : AsyncIterable<Received<Response>>
    : never;

/** A function for each method of a service. */
export type ServiceClient<Definition extends Service> = {
  readonly [Key in keyof Definition["methods"]]: MethodCaller<Definition["methods"][Key]>;
};

type Messages = AsyncIterable<unknown>;
type Caller<Result> = (request: unknown, options?: CallOptions) => Result;

/**
 * Creates a typed client on an existing channel or connection-level client, which several services
 * can share. The caller remains responsible for closing `target`.
 */
export function createServiceClient<Definition extends Service>(
  target: CallTarget,
  service: Definition,
  options: ServiceOptions = {},
): ServiceClient<Definition> {
  const call = "createServiceClient()";
  checkArgument(call, "target", target, withMethods("a channel or client", "call", "stream"));
  const methods = compileService(call, service);
  checkOptions(call, options, { interceptors: arrayOf(aFunction) });
  const chain = new InterceptorChain("client", options.interceptors);
  return Object.fromEntries(
    methods.map((method) => [method.key, intercept(method, createCaller(target, method), chain)]),
  ) as ServiceClient<Definition>;
}

function intercept(
  { name, kind }: CompiledMethod,
  caller: Caller<unknown>,
  chain: InterceptorChain,
): Caller<unknown> {
  const isStream = kind === "serverStream" || kind === "bidiStream";
  const label = `${name}()`;
  return (request, options) => {
    const error = findOptionsError(label, options, callRules);
    if (error !== null) {
      if (isStream) throw error;
      return Promise.reject(error);
    }
    if (!chain.active) return caller(request, options);
    const metadata = { ...options?.metadata };
    const call = { method: name, kind, metadata, context: null };
    const invoke = () => caller(request, { ...options, metadata });
    return isStream ? chain.stream(call, invoke as () => Messages) : chain.run(call, invoke);
  };
}

function createCaller(target: CallTarget, method: CompiledMethod): Caller<unknown> {
  const { name, kind, codecs, cancelOnClose, validateResponse } = method;
  // Only a channel retries, so a connection-level client has no `idempotent` option.
  const defaults =
    method.idempotent && !("connection" in target) ? { idempotent: true } : undefined;
  const complete = (options: CallOptions | undefined): ChannelCallOptions | undefined =>
    options && defaults ? { ...options, ...defaults } : (options ?? defaults);
  if (kind === "unary") {
    const unary = defineMethod(name, codecs);
    return (request, options) => {
      const response = target.call(unary, request, complete(options));
      return validateResponse === null ? response : response.then(validateResponse);
    };
  }
  const stream = defineStream(name, { ...codecs, cancelOnClose });
  const open: Caller<Messages> = (request, options) => {
    const requests = kind === "serverStream" ? [request] : (request as Messages);
    const responses = target.stream(stream, requests, complete(options));
    return validateResponse === null ? responses : validateEach(responses, validateResponse);
  };
  if (kind !== "clientStream") return open;
  return async (request, options) => readResponse(name, open(request, options));
}

/** Reads the only response of a client stream. */
async function readResponse(method: string, responses: Messages): Promise<unknown> {
  const received: unknown[] = [];
  for await (const response of responses) if (received.push(response) > 1) break;
  if (received.length === 1) return received[0];
  const message = `"${method}" must return exactly one response. Use the same service definition on both sides.`;
  throw new RpcError("INTERNAL", message, { method });
}
