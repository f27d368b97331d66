import {
  anObject,
  anything,
  aString,
  boolean,
  checkArgument,
  checkOptions,
  rule,
  withMethods,
} from "@octopii/common";
import type { Rule } from "@octopii/interfaces";
import type { Codec } from "./codecs/codec.ts";

export const aCodec: Rule = withMethods("a codec", "encode", "decode");

/** A method's name and codecs, shared by client and server. See {@link defineMethod}. */
export interface Method<Request, Response> {
  readonly name: string;
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
  /** See {@link MethodOptions.gather}. */
  readonly gather?: boolean;
}

/** A streaming method's name and the codecs of its messages. See {@link defineStream}. */
export interface StreamMethod<Request, Response> extends Method<Request, Response> {
  readonly streaming: true;
  readonly cancelOnClose: boolean;
}

/** A one-way method's name and codec. See {@link defineOneWay}. */
export interface OneWayMethod<Message> {
  readonly name: string;
  readonly message: Codec<Message>;
}

/**
 * Names are short and ASCII, so they can be compared, logged and used as labels without escaping.
 */
const validName = /^[\x21-\x7e]{1,255}$/;

/** @throws {RangeError} if `name` is not 1 to 255 printable ASCII characters without spaces. */
export function checkMethodName(name: string): void {
  if (!validName.test(name)) {
    throw new RangeError(
      `The method name ${JSON.stringify(name)} must be 1 to 255 printable ASCII characters without spaces.`,
    );
  }
}

const isStreamMethod = (value: unknown): boolean =>
  (value as StreamMethod<unknown, unknown> | null)?.streaming === true;

/** Accepts the method of a streaming call. */
export const aStreamMethod: Rule = rule("the result of defineStream()", isStreamMethod);

/** Accepts the method of a call with one request and one response. */
export const aUnaryMethod: Rule = rule(
  "the result of defineMethod()",
  (value) =>
    (value as Method<unknown, unknown> | null)?.request !== undefined && !isStreamMethod(value),
);

/** Accepts the method of a one-way message. */
export const aOneWayMethod: Rule = rule(
  "the result of defineOneWay()",
  (value) => (value as OneWayMethod<unknown> | null)?.message !== undefined,
);

/** The codecs of a method. */
export interface MethodCodecs<Request, Response> {
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
}

/** The options of {@link defineMethod}. */
export interface MethodOptions<Request, Response> extends MethodCodecs<Request, Response> {
  /**
   * While the calls on a connection overlap, sends the requests of one event loop turn in one
   * write, at the end of that turn. That saves a system call for each request that starts in a
   * callback of its own. Default: false, so a request is written in a microtask.
   */
  readonly gather?: boolean;
}

/**
 * Defines a request-response method for both client and server.
 * @param name - 1 to 255 printable ASCII characters without spaces, such as `accounts.transfer`.
 * @throws {RangeError} for any other name.
 */
export function defineMethod<Request, Response>(
  name: string,
  codecs: MethodOptions<Request, Response>,
): Method<Request, Response> {
  checkDefinition("defineMethod()", name, codecs, { gather: boolean });
  const { request, response, gather } = codecs;
  return Object.freeze({ name, request, response, ...(gather && { gather }) });
}

/** The options of {@link defineStream}. */
export interface StreamMethodOptions<Request, Response> extends MethodCodecs<Request, Response> {
  /**
   * Makes `close()` of either side end the stream at once with `UNAVAILABLE`, instead of waiting
   * for it. Set it for an endless stream, such as a subscription. Default: false.
   */
  readonly cancelOnClose?: boolean;
}

/**
 * Defines a method whose caller and handler each send any number of messages.
 * @throws {RangeError} as {@link defineMethod} does.
 */
export function defineStream<Request, Response>(
  name: string,
  codecs: StreamMethodOptions<Request, Response>,
): StreamMethod<Request, Response> {
  checkDefinition("defineStream()", name, codecs, { cancelOnClose: boolean });
  return Object.freeze({
    name,
    request: codecs.request,
    response: codecs.response,
    streaming: true,
    cancelOnClose: codecs.cancelOnClose ?? false,
  });
}

function checkDefinition<Request, Response>(
  caller: string,
  name: string,
  codecs: MethodCodecs<Request, Response>,
  rules: Readonly<Record<string, Rule>> = {},
): void {
  checkArgument(caller, "name", name, aString);
  checkArgument(caller, "codecs", codecs, anObject);
  checkOptions(caller, codecs, { request: anything, response: anything, ...rules }, "codecs");
  checkArgument(caller, "codecs.request", codecs.request, aCodec);
  checkArgument(caller, "codecs.response", codecs.response, aCodec);
  checkMethodName(name);
}

/**
 * Defines a one-way method for both client and server.
 * @throws {RangeError} as {@link defineMethod} does.
 */
export function defineOneWay<Message>(
  name: string,
  message: Codec<Message>,
): OneWayMethod<Message> {
  checkArgument("defineOneWay()", "name", name, aString);
  checkArgument("defineOneWay()", "message", message, aCodec);
  checkMethodName(name);
  return Object.freeze({ name, message });
}

/** Every call sends its method name, so the encoded names are cached. */
const maxCachedNames = 1_024;
const nameCache = new Map<string, Uint8Array>();

/**
 * Returns the encoded name, which is shared between calls.
 * @throws {RangeError} if it is invalid.
 */
export function encodeMethodName(name: string): Uint8Array {
  const cached = nameCache.get(name);
  if (cached !== undefined) return cached;
  checkMethodName(name);
  const bytes = new TextEncoder().encode(name);
  if (nameCache.size >= maxCachedNames) nameCache.clear();
  nameCache.set(name, bytes);
  return bytes;
}

/**
 * Decodes the name at `bytes[start, end)`. Non-ASCII bytes yield a name that matches no handler.
 */
export function readMethodName(bytes: Uint8Array, start: number, end: number): string {
  let name = "";
  for (let index = start; index < end; index++) name += String.fromCharCode(bytes[index] ?? 0);
  return name;
}
