import {
  anAsyncIterable,
  aUint8Array,
  checkArgument,
  objectOrEmpty,
  rule,
  withSource,
} from "@octopii/common";
import type { Scheduler } from "@octopii/interfaces";
import { CoreError } from "../types/errors.js";
import type { FileSource, UploadOptions } from "../types/files.js";
import { createSizeError, expectSizeWithin, PutSource } from "./put-source.js";

// Servers and form parsers have their own classes for these two, so `instanceof` would miss them.
const isBlob = (value: unknown): value is Blob =>
  typeof objectOrEmpty(value).stream === "function" && Number.isInteger((value as Blob).size);
/** A `Response` has no method. It is refused, because its body may be an error page. */
const isRequest = (value: unknown): value is Request =>
  typeof objectOrEmpty(value).method === "string" && "bodyUsed" in (value as object);

const aSource = rule(
  "a Uint8Array, a Blob, a Request, or an async iterable such as a readable stream",
  (value) =>
    aUint8Array.accepts(value) ||
    anAsyncIterable.accepts(value) ||
    isBlob(value) ||
    isRequest(value),
);

/**
 * Takes hold of a put's source before any `await`, runs `use` with it, and then closes it.
 * @param validate - Checks the other arguments. A stream is closed even if it throws.
 */
export async function withPutSource<Result>(
  { call, scheduler, validate }: { call: string; scheduler: Scheduler; validate(): void },
  source: FileSource,
  options: UploadOptions,
  use: (source: PutSource) => Promise<Result>,
): Promise<Result> {
  checkArgument(call, "source", source, aSource);
  const expect = (): UploadOptions => {
    validate();
    const size = findSize(source) ?? options.size;
    if (size === undefined) return options;
    expectSizeWithin(size, options.maxBytes);
    if (size !== (options.size ?? size)) throw createSizeError(size, options.size as number);
    return { ...options, size };
  };
  if (ArrayBuffer.isView(source)) return use(new PutSource(source, scheduler, expect()));
  if (Symbol.asyncIterator in source) {
    // A form parser such as busboy ends a file's stream normally at its limit, and sets this flag.
    const isCut = (): boolean => "truncated" in source && source.truncated === true;
    return withSource(call, source, (taken) =>
      use(new PutSource(taken, scheduler, { ...expect(), isCut })),
    );
  }
  // A server discards a body that nothing has touched, which keeps the connection for the response.
  const expected = expect();
  const stream = isBlob(source) ? source.stream() : getBody(source);
  if (stream === null) return use(new PutSource(new Uint8Array(), scheduler, expected));
  return withSource(call, stream, (taken) => use(new PutSource(taken, scheduler, expected)));
}

function findSize(source: FileSource): number | undefined {
  if (ArrayBuffer.isView(source)) return source.length;
  if (isBlob(source)) return source.size;
  if (isRequest(source)) return readLength((name) => source.headers.get(name));
  if (!("httpVersion" in source && "headers" in source)) return undefined;
  return readLength((name) => objectOrEmpty(source.headers)[name]);
}

/** A middleware may have decompressed an encoded body, and kept the message's headers. */
function readLength(getHeader: (name: string) => unknown): number | undefined {
  if (getHeader("content-encoding") || getHeader("transfer-encoding")) return undefined;
  const length = String(getHeader("content-length"));
  return /^\d+$/.test(length) ? Number(length) : undefined;
}

function getBody(request: Request): ReadableStream<Uint8Array> | null {
  const refuse = (message: string) => new CoreError("OCTOPII_INVALID_INPUT", message);
  if (/^multipart\/form-data\b/i.test(request.headers.get("content-type") ?? ""))
    throw refuse(
      "The request's body is a form, not a file. Pass the File from request.formData(), or request.body to store the whole form.",
    );
  if (request.bodyUsed || request.body?.locked)
    throw refuse("The request's body has been used. Pass the request before anything reads it.");
  return request.body;
}
