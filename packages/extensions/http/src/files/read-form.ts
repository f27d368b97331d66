import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import type { Readable } from "node:stream";
import { MIMEType } from "node:util";
import { Busboy, type BusboyInstance } from "@fastify/busboy";
import {
  anAsyncIterable,
  checkArgument,
  checkOptions,
  integer,
  objectOrEmpty,
  orAborted,
  rule,
  withSource,
} from "@octopii/common";
import type { Files } from "@octopii/core";
import { HttpError } from "../errors.ts";
import { PartCounter } from "./part-counter.ts";

// TypeScript would not accept an interface as the input of a schema such as `z.looseObject()`.
/** A file of a form. The sender chooses everything except `file`. */
export type FormUpload = {
  /** The name of the form's field. */
  readonly field: string;
  /** The reference of the upload. */
  readonly file: string;
  /** The file's name without its folders, or `""`. */
  readonly name: string;
  /** The media type, without parameters. */
  readonly type: string;
};

/** The content of a form, in the order in which it was sent. */
export interface Form {
  readonly fields: URLSearchParams;
  readonly uploads: FormUpload[];
}

/** The limits of {@link readForm}. A form may also have 1,000 fields, with 1 MiB of text in all. */
export interface FormLimits {
  /** The size of the whole body. Default: 100,000,000. */
  readonly maxBytes?: number | undefined;
  /** Default: 10. */
  readonly maxFiles?: number | undefined;
}

const maxFields = 1_000;
const maxTextBytes = 1024 * 1024;
const limitRules = { maxBytes: integer(0), maxFiles: integer(0) };
const someFiles = rule(
  "the files of a node, a client or a store",
  (value) => typeof objectOrEmpty(value).upload === "function",
);
const aRequest = rule(
  "a Request or a request of node:http. In Hono and Fastify, pass the request's raw",
  (value) => {
    const { bodyUsed, headers } = objectOrEmpty(value);
    return headers !== undefined && (bodyUsed !== undefined || anAsyncIterable.accepts(value));
  },
);

const createLimitError = (limit: string): HttpError =>
  new HttpError("OCTOPII_TOO_LARGE", `The form has more than ${limit}. Send a smaller one.`);
const createFormError = (problem: string, cause?: unknown): HttpError =>
  new HttpError("OCTOPII_INVALID_INPUT", problem, cause === undefined ? {} : { cause });
const createCutError = (cause: unknown): HttpError =>
  createFormError("The form ends before its closing boundary. Send it again.", cause);
const createPartError = (): HttpError =>
  createFormError(
    'A part of the form has malformed headers. Give each one Content-Disposition: form-data; name="NAME".',
  );

/**
 * A browser sends a quote in a name as `%22` (HTML standard, multipart/form-data encoding), which
 * busboy does not undo. Line breaks stay escaped, so that a name cannot add a line to a log.
 */
const unescapeName = (name: string): string => name.replaceAll("%22", '"');

/**
 * Reads a `multipart/form-data` request, and uploads its files while they arrive, so that memory
 * does not grow with their size. It omits a file input that was left empty. Store each upload's
 * `file` in a record. Uploads that no record refers to expire, so a failure needs no clean-up.
 * @param request - Nothing may have read its body. In Hono, pass `c.req.raw`. In Fastify, pass
 *   `request.raw`, and add a content type parser that leaves the body unread.
 * @throws {HttpError} `TOO_LARGE`, or `INVALID_INPUT` if the body is not a whole, valid form.
 * @throws {CoreError} as `files.upload`.
 */
export async function readForm(
  files: Pick<Files, "upload">,
  request: Request | IncomingMessage,
  limits: FormLimits = {},
): Promise<Form> {
  checkArgument("readForm()", "files", files, someFiles);
  checkArgument("readForm()", "request", request, aRequest);
  checkOptions("readForm()", limits, limitRules);
  const { maxBytes = 100e6, maxFiles = 10 } = limits;
  // Hono's server has its own class of requests, so `instanceof` would miss them.
  const isWeb = "bodyUsed" in request;
  const getHeader = (name: string): string =>
    String((isWeb ? request.headers.get(name) : request.headers[name]) ?? "");
  const reader = new FormReader(files, getHeader("content-type"), maxBytes, maxFiles);
  if (Number(getHeader("content-length")) > maxBytes) throw createLimitError(`${maxBytes} bytes`);
  if (isWeb ? request.bodyUsed : request.readableDidRead)
    throw createFormError("The request's body has been used. Call readForm() before any parser.");
  const body = isWeb ? request.body : request;
  if (body === null) throw createCutError(undefined);
  return withSource<Uint8Array, Form>("readForm()", body, (source) => reader.read(source));
}

/** Parses one form. The first failure aborts its uploads, and is the one that the caller gets. */
class FormReader {
  readonly #files: Pick<Files, "upload">;
  readonly #maxBytes: number;
  readonly #maxFiles: number;
  readonly #parser: BusboyInstance;
  readonly #parts: PartCounter;
  readonly #stop = new AbortController();
  readonly #fields = new URLSearchParams();
  /** One for each file input, including the empty ones. */
  readonly #uploads: Promise<FormUpload | undefined>[] = [];
  #fileCount = 0;
  #textBytes = 0;

  constructor(files: Pick<Files, "upload">, type: string, maxBytes: number, maxFiles: number) {
    this.#files = files;
    this.#maxBytes = maxBytes;
    this.#maxFiles = maxFiles;
    try {
      const boundary = new MIMEType(type).params.get("boundary");
      if (!boundary) throw new Error("The Content-Type has no boundary.");
      this.#parts = new PartCounter(boundary);
      const limits = { fieldSize: maxTextBytes, fields: maxFields };
      this.#parser = new Busboy({ headers: { "content-type": type }, limits });
    } catch (cause) {
      throw createFormError(
        "The Content-Type must be multipart/form-data with a boundary. Set that as the form's enctype, or pass a FormData to fetch() without this header.",
        cause,
      );
    }
  }

  async read(source: AsyncIterator<Uint8Array>): Promise<Form> {
    const { signal } = this.#stop;
    const fail = (error: unknown): void => this.#stop.abort(error);
    const parsed = new Promise((resolve) => this.#parser.on("finish", resolve));
    this.#parser
      .on("error", (cause) => fail(createCutError(cause)))
      .on("fieldsLimit", () => fail(createLimitError(`${maxFields} fields`)))
      .on("field", (name, value, _isNameCut, isCut) => this.#addField(name, value, isCut))
      .on("file", (field, stream, name, _encoding, type) => {
        stream.on("error", (cause) => fail(createCutError(cause)));
        const upload = this.#upload(stream, field, name ?? "", type);
        upload.catch(fail);
        this.#uploads.push(upload);
      });
    const written = this.#write(source).then(() => this.#parser.end(), fail);
    // A failure can leave the request or the parser waiting, so only the signal ends these waits.
    await orAborted(Promise.all([written, parsed]), signal);
    if (this.#fields.size + this.#uploads.length !== this.#parts.count) fail(createPartError());
    const uploads = await orAborted(Promise.all(this.#uploads), signal);
    signal.throwIfAborted();
    return { fields: this.#fields, uploads: uploads.filter((upload) => upload !== undefined) };
  }

  async #write(source: AsyncIterator<Uint8Array>): Promise<void> {
    const { signal } = this.#stop;
    const maxParts = maxFields + this.#maxFiles;
    let bytes = 0;
    while (!signal.aborted) {
      const { done, value } = await source.next().catch((cause) => {
        throw createCutError(cause);
      });
      if (done) return;
      bytes += value.length;
      if (bytes > this.#maxBytes) throw createLimitError(`${this.#maxBytes} bytes`);
      this.#parts.add(value);
      if (this.#parts.count > maxParts) throw createLimitError(`${maxParts} parts`);
      if (!this.#parser.write(value)) await once(this.#parser, "drain", { signal });
    }
  }

  #addField(name: string | undefined, value: string, isCut: boolean): void {
    if (name === undefined) return this.#stop.abort(createPartError());
    this.#textBytes += Buffer.byteLength(name) + Buffer.byteLength(value);
    if (isCut || this.#textBytes > maxTextBytes)
      this.#stop.abort(createLimitError("1 MiB of text in its fields"));
    else this.#fields.append(unescapeName(name), value);
  }

  async #upload(
    stream: Readable,
    field: string | undefined,
    name: string,
    type: string,
  ): Promise<FormUpload | undefined> {
    const { signal } = this.#stop;
    if (field === undefined) throw createPartError();
    // A browser sends a file input that was left empty as a file without a name or content.
    if (name === "") {
      await once(stream, "readable", { signal });
      if (stream.readableLength === 0) return void stream.resume();
    }
    this.#fileCount++;
    if (this.#fileCount > this.#maxFiles) throw createLimitError(`${this.#maxFiles} files`);
    const file = await this.#files.upload(stream, { signal });
    return { field: unescapeName(field), file, name: unescapeName(name), type };
  }
}
