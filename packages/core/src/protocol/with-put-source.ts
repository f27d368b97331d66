import {
  anAsyncIterable,
  aUint8Array,
  checkArgument,
  objectOrEmpty,
  quoteStart,
  rule,
  withSource,
} from "@octopii/common";
import type { Scheduler } from "@octopii/interfaces";
import { CoreError } from "../types/errors.ts";
import type { FileSource, UploadOptions } from "../types/files.ts";
import { createSizeError, expectSizeWithin, PutSource } from "./put-source.ts";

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
    expectFileBody(source);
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

/** Reads a header of a `Request`, or of a request or a response of node:http. */
function readHeader(source: FileSource, name: string): unknown {
  if (isRequest(source)) return source.headers.get(name);
  return "httpVersion" in source && "headers" in source
    ? objectOrEmpty(source.headers)[name]
    : undefined;
}

function findSize(source: FileSource): number | undefined {
  if (ArrayBuffer.isView(source)) return source.length;
  if (isBlob(source)) return source.size;
  // An HTTP client may have decompressed an encoded response, and kept the message's headers.
  if (readHeader(source, "content-encoding") || readHeader(source, "transfer-encoding"))
    return undefined;
  const length = String(readHeader(source, "content-length"));
  return /^\d+$/.test(length) ? Number(length) : undefined;
}

/**
 * Refuses a request whose body is not the file itself. A form's boundaries or a compressed body
 * would be stored as the content, and the tail of a resumed upload would replace the whole file.
 * A response has no method and is not checked, because the program chose its range and encoding.
 */
function expectFileBody(source: FileSource): void {
  if (typeof objectOrEmpty(source).method !== "string") return;
  const problem = findBodyProblem((name) => String(readHeader(source, name) ?? ""));
  if (problem === undefined) return;
  throw new CoreError(
    "OCTOPII_INVALID_INPUT",
    `${problem} To store the body as it is, pass request.body, or request.iterator() in node:http.`,
  );
}

function findBodyProblem(getHeader: (name: string) => string): string | undefined {
  if (/^multipart\/form-data\b/i.test(getHeader("content-type")))
    return "The request's body is a form, not a file. Pass the request to readForm() of @octopii/http.";
  const range = getHeader("content-range");
  if (range !== "" && !isWholeRange(range, getHeader("content-length")))
    return `The request's body is only a part of a file (Content-Range: ${quoteStart(range)}). An upload cannot be resumed, so send the whole file without that header.`;
  // Of the transfer codings, Node.js decodes only `chunked`.
  const coding = `${getHeader("content-encoding")},${getHeader("transfer-encoding")}`
    .split(",")
    .map((name) => name.trim())
    .find((name) => !/^(?:identity|chunked|)$/i.test(name));
  if (coding !== undefined)
    return `The request's body is encoded with ${quoteStart(coding)}. Send the file unencoded, or pass a stream that decodes it.`;
  return undefined;
}

/** `curl -C -` sends such a range. The body is checked against `length`, so that must agree. */
function isWholeRange(range: string, length: string): boolean {
  const [, last, size] = /^bytes 0-(\d+)\/(\d+)$/i.exec(range) ?? [];
  return Number(last) + 1 === Number(size) && length === size;
}

function getBody(request: Request): ReadableStream<Uint8Array> | null {
  if (!request.bodyUsed && !request.body?.locked) return request.body;
  const message = "The request's body has been used. Pass the request before anything reads it.";
  throw new CoreError("OCTOPII_INVALID_INPUT", message);
}
