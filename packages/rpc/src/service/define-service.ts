import {
  anObject,
  aString,
  boolean,
  checkArgument,
  checkOptions,
  isStandardSchema,
  rule,
} from "@octopii/common";
import type { StandardSchema } from "@octopii/interfaces";
import type { Codec } from "../codecs/codec.ts";
import { aCodec, checkMethodName } from "../method.ts";

/** Which sides of a call send a stream of messages instead of a single one. */
export type MethodKind = "unary" | "serverStream" | "clientStream" | "bidiStream";

/** Describes a message: a codec, or a schema, which the server applies. It is sent as CBOR. */
export type MessageType = StandardSchema | Codec<unknown>;

/** The type that the sender of a message provides. */
export type Sent<Type> =
  Type extends StandardSchema<infer Input, unknown>
    ? Input
    : Type extends Codec<infer Value>
      ? Value
      : never;

/** The type that the receiver of a message gets. */
export type Received<Type> =
  Type extends StandardSchema<unknown, infer Output> ? Output : Sent<Type>;

/** The options of {@link unary} and of the stream definitions. */
export interface MethodOptions<Request = MessageType, Response = MessageType> {
  /** Default: CBOR without validation. */
  readonly request?: Request;
  /**
   * The server applies a schema to the handler's result and sends its output, which must be plain
   * data. Default: CBOR without validation.
   */
  readonly response?: Response;
  /** Lets the client retry a call that may have run already. Default: false. */
  readonly idempotent?: boolean;
  /**
   * For streams only. Makes `close()` of either side end the stream at once with `UNAVAILABLE`,
   * instead of waiting for it. Set it for a stream that does not end by itself. Default: false.
   */
  readonly cancelOnClose?: boolean;
}

/** One method of a {@link Service}. */
export interface ServiceMethod<
  Kind extends MethodKind = MethodKind,
  Request = MessageType,
  Response = MessageType,
> extends MethodOptions<Request, Response> {
  readonly kind: Kind;
}

/**
 * Defines a method, either from type arguments, as in `unary<string, number>()`, or from the
 * schemas and codecs in its options. A message type that is omitted is `void`.
 */
export interface MethodFactory<Kind extends MethodKind> {
  <Request = void, Response = void>(
    options?: MethodOptions<never, never>,
  ): ServiceMethod<Kind, Codec<NoInfer<Request>>, Codec<NoInfer<Response>>>;
  <Request extends MessageType = Codec<void>, Response extends MessageType = Codec<void>>(
    options: MethodOptions<Request, Response>,
  ): ServiceMethod<Kind, NoInfer<Request>, NoInfer<Response>>;
}

/** The methods of a service, by name. */
export type ServiceMethods = Readonly<Record<string, ServiceMethod>>;

/** The definition that a server and its clients share. It contains no handlers. */
export interface Service<Methods extends ServiceMethods = ServiceMethods> {
  readonly name: string;
  readonly methods: Methods;
}

const aMessageType = rule(
  "a Standard Schema or a codec",
  (value) => isStandardSchema(value) || aCodec.accepts(value),
);
const kinds: readonly unknown[] = ["unary", "serverStream", "clientStream", "bidiStream"];
const aServiceMethod = rule(
  "the result of unary(), serverStream(), clientStream() or bidiStream()",
  (value) => kinds.includes((value as ServiceMethod | null)?.kind),
);

function createMethodFactory<Kind extends MethodKind>(kind: Kind): MethodFactory<Kind> {
  return ((options: MethodOptions = {}) => {
    const rules = { request: aMessageType, response: aMessageType, idempotent: boolean };
    const cancelOnClose =
      kind === "unary" ? rule("omitted for a unary method", () => false) : boolean;
    checkOptions(`${kind}()`, options, { ...rules, cancelOnClose });
    return Object.freeze({ ...options, kind });
  }) as MethodFactory<Kind>;
}

/** Defines a method with one request and one response. */
export const unary: MethodFactory<"unary"> = createMethodFactory("unary");
/** Defines a method with one request and a stream of responses. */
export const serverStream: MethodFactory<"serverStream"> = createMethodFactory("serverStream");
/** Defines a method with a stream of requests and one response. */
export const clientStream: MethodFactory<"clientStream"> = createMethodFactory("clientStream");
/** Defines a method with a stream in each direction. */
export const bidiStream: MethodFactory<"bidiStream"> = createMethodFactory("bidiStream");

/**
 * Defines a service. On the wire, its methods are named `SERVICE.METHOD`.
 * @throws {RangeError} if such a name is not 1 to 255 printable ASCII characters without spaces, or
 *   a method is named `close` or `then`.
 */
export function defineService<Methods extends ServiceMethods>(
  name: string,
  methods: Methods,
): Service<Methods> {
  checkArgument("defineService()", "name", name, aString);
  checkArgument("defineService()", "methods", methods, anObject);
  checkMethodName(name);
  for (const [key, method] of Object.entries(methods)) {
    checkArgument("defineService()", `methods.${key}`, method, aServiceMethod);
    checkMethodName(`${name}.${key}`);
    // A client has its own `close`, and `await` would call a method named `then`.
    if (key === "close" || key === "then")
      throw new RangeError(`The method name "${key}" is reserved. Choose another name.`);
  }
  return Object.freeze({ name, methods: Object.freeze({ ...methods }) });
}
