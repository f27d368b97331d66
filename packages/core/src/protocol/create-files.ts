import { Readable } from "node:stream";
import {
  aFunction,
  aString,
  boolean,
  checkArgument,
  checkOptions,
  createArgumentError,
  integer,
  onAbort,
  orAborted,
  rule,
  toAbortError,
} from "@octopii/common";
import type { Scheduler } from "@octopii/interfaces";
import { CoreError } from "../types/errors.ts";
import type { FileInfo, Files, PutOptions } from "../types/files.ts";
import { callRules } from "./call-rules.ts";
import { isRetryable } from "./error-mapping.ts";
import { type FileRecord, maxNameBytes, toFileInfo } from "./file-entry.ts";
import type { FileCall, OpenRequest } from "./file-methods.ts";
import { isFileRef, uploadName } from "./file-ref.ts";
import type { PutSource } from "./put-source.ts";
import { checkCallOptions } from "./retry.ts";
import { withPutSource } from "./with-put-source.ts";

/** Runs valid calls: on this node, or for a client on any node. */
export interface FileBackend {
  call(call: FileCall, signal: AbortSignal | undefined): Promise<unknown>;
  /** With {@link uploadName}, it resolves with the reference as the name, and perhaps no more. */
  put(name: string, source: PutSource, options: PutOptions): Promise<FileInfo>;
  /** Yields as `openFileMethod` does. */
  open(request: OpenRequest, signal: AbortSignal): AsyncIterable<FileRecord | Uint8Array>;
}

const { signal, timeoutMs, consistency } = callRules;
const writeRules = { signal, timeoutMs };
const readRules = { signal, timeoutMs, consistency };
const aChecksum = rule(
  "a SHA-256 as 64 hexadecimal digits",
  (value) => typeof value === "string" && /^[\da-f]{64}$/i.test(value),
);
const contentRules = { size: integer(0), checksum: aChecksum, maxBytes: integer(0) };
const uploadRules = { ...writeRules, ...contentRules, onProgress: aFunction };
const putRules = { ...uploadRules, replace: boolean };
const openRules = { ...readRules, start: integer(0), end: integer(0) };
const listRules = { ...readRules, prefix: aString, after: aString, limit: integer(1, 10_000) };
const aName = rule(
  "a non-empty string of well-formed Unicode",
  (value) => typeof value === "string" && value !== "" && value.isWellFormed(),
);
const noRef = rule(
  "a name that is no reference of files.upload()",
  (value) => !isFileRef(value as string),
);

const backends = new WeakMap<Files, FileBackend>();

/**
 * Returns files whose calls go to those of a client that is still opening, or of a node that may be
 * replaced. Only the backend waits, because a put must take hold of its source before any `await`.
 */
export function deferFiles(getFiles: () => Promise<Files>, scheduler: Scheduler): Files {
  const getBackend = async (signal: AbortSignal | undefined): Promise<FileBackend> =>
    backends.get(await (signal ? orAborted(getFiles(), signal) : getFiles())) as FileBackend;
  const backend: FileBackend = {
    call: async (call, signal) => (await getBackend(signal)).call(call, signal),
    put: async (name, source, options) =>
      (await getBackend(options.signal)).put(name, source, options),
    async *open(request, signal) {
      yield* (await getBackend(signal)).open(request, signal);
    },
  };
  return createFiles(backend, scheduler);
}

/** Returns the public API, which validates each call. Nodes and clients share it. */
export function createFiles(backend: FileBackend, scheduler: Scheduler): Files {
  const files: Files = {
    async upload(source, options = {}) {
      const call = "files.upload()";
      const validate = (): void => checkCall(call, options, uploadRules);
      const { name } = await withPutSource(
        { call, scheduler, validate },
        source,
        options,
        (content) => backend.put(uploadName, content, options),
      );
      return name;
    },
    put(name, source, options = {}) {
      const call = "files.put()";
      const validate = (): void => {
        checkName(call, name);
        checkArgument(call, "name", name, noRef);
        checkCall(call, options, putRules);
      };
      return withPutSource({ call, scheduler, validate }, source, options, (content) =>
        backend.put(name, content, options),
      );
    },
    async open(name, options = {}) {
      checkName("files.open()", name);
      checkCall("files.open()", options, openRules);
      const { signal, start = 0, ...rest } = options;
      if (start > (rest.end ?? start))
        throw createArgumentError("files.open()", "options.start must not exceed options.end");
      return openStream(backend, { ...rest, name, start }, signal);
    },
    async stat(name, options = {}) {
      checkName("files.stat()", name);
      checkCall("files.stat()", options, readRules);
      const { signal, ...rest } = options;
      return (await backend.call({ ...rest, type: "stat", name }, signal)) as FileInfo | undefined;
    },
    async list(options = {}) {
      checkCall("files.list()", options, listRules);
      const { signal, prefix: name = "", ...rest } = options;
      return (await backend.call({ ...rest, type: "list", name }, signal)) as FileInfo[];
    },
    async delete(name, options = {}) {
      checkName("files.delete()", name);
      checkCall("files.delete()", options, writeRules);
      const { signal, ...rest } = options;
      return (await backend.call({ ...rest, type: "delete", name }, signal)) as boolean;
    },
  };
  backends.set(files, backend);
  return files;
}

function checkName(call: string, name: string): void {
  const bytes = typeof name === "string" ? Buffer.byteLength(name) : 0;
  if (bytes <= maxNameBytes) return checkArgument(call, "name", name, aName);
  const message = `The file's name is ${bytes} bytes, but the limit is ${maxNameBytes}. Use a shorter one.`;
  throw new CoreError("OCTOPII_TOO_LARGE", message);
}

function checkCall(call: string, options: PutOptions, rules: typeof writeRules): void {
  checkOptions<Pick<PutOptions, keyof typeof writeRules>>(call, options, rules);
  checkCallOptions({ signal: options.signal, timeoutMs: options.timeoutMs } as PutOptions);
}

/**
 * Resolves once the first bytes are at hand, so that the caller can still send an error instead.
 */
async function openStream(
  backend: FileBackend,
  request: OpenRequest,
  signal: AbortSignal | undefined,
): ReturnType<Files["open"]> {
  const stop = new AbortController();
  const messages = readWithResume(backend, request, stop.signal);
  let stream: Readable | undefined;
  const stopListening = onAbort(signal, (reason) => {
    stop.abort(reason);
    stream?.destroy(toAbortError(reason) as Error);
  });
  try {
    const file = toFileInfo((await messages.next()).value as FileRecord);
    stream = new Readable({
      // Every chunk fills the buffer, so an unread stream holds only one.
      highWaterMark: 1,
      read() {
        messages.next().then(
          ({ done, value }) => this.push(done ? null : value),
          (error: Error) => this.destroy(error),
        );
      },
      destroy(error, callback) {
        stopListening();
        // An abort creates an error with a stack, which is a large part of a small file's cost.
        if (this.readableEnded) return callback(error);
        stop.abort();
        const finish = (): void => callback(error);
        messages.return().then(finish, finish);
      },
    });
    if (signal?.aborted) stream.destroy();
    signal?.throwIfAborted();
    return Object.assign(stream, { file });
  } catch (error) {
    stopListening();
    throw signal?.aborted ? toAbortError(signal.reason) : error;
  }
}

/** A member may close between a file's record and its first bytes. */
const maxEmptyAttempts = 3;

/** Yields the record, then the bytes. After an outage, it continues while attempts get some. */
async function* readWithResume(
  backend: FileBackend,
  request: OpenRequest,
  signal: AbortSignal,
): AsyncGenerator<FileRecord | Uint8Array, void, void> {
  let { start, id } = request;
  for (let emptyAttempts = 0; ; emptyAttempts++) {
    let hasOpened = false;
    try {
      for await (const message of backend.open({ ...request, start, id }, signal)) {
        hasOpened = true;
        if (ArrayBuffer.isView(message)) {
          start += message.length;
          emptyAttempts = 0;
        } else if (id === undefined) id = message.id;
        else continue;
        yield message;
      }
      return;
    } catch (error) {
      if (!hasOpened || emptyAttempts >= maxEmptyAttempts || !isRetryable(error, true)) throw error;
      if (start > (request.end ?? start)) return;
    }
  }
}
