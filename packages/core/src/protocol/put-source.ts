import { createHash, hash } from "node:crypto";
import { crc32 } from "node:zlib";
import {
  concatBytes,
  copyBytes,
  findBytesError,
  freeBytes,
  getStamp,
  orAborted,
} from "@octopii/common";
import type { Scheduler } from "@octopii/interfaces";
import { CoreError } from "../types/errors.ts";
import type { UploadOptions } from "../types/files.ts";
import { maxFileBytes } from "./file-entry.ts";

/** A file up to this size always stays in memory, and fits in one message to any node. */
export const maxInlineBytes: number = 48 * 1024;
/** An abort takes effect between two parts. */
const partBytes = 1024 * 1024;
/** A source that computes tiny chunks never waits, and would block the event loop. */
const chunksPerTurn = 1_024;

type Parts = AsyncGenerator<Uint8Array, void, void>;

interface Expectations extends Pick<UploadOptions, "size" | "checksum" | "maxBytes"> {
  /** Whether a stream that has ended lacks the rest of its content. */
  readonly isCut?: () => boolean;
}

/** @throws {CoreError} `TOO_LARGE` */
export function expectSizeWithin(size: number, maxBytes: number = maxFileBytes): void {
  if (size <= Math.min(maxBytes, maxFileBytes)) return;
  const message =
    maxBytes < maxFileBytes
      ? `The file exceeds maxBytes (${maxBytes}). Send a smaller one.`
      : `The file has more than ${maxFileBytes} bytes, which is the limit. Split it.`;
  throw new CoreError("OCTOPII_TOO_LARGE", message);
}

export const createSizeError = (actual: number | "more", expected: number): CoreError =>
  new CoreError(
    "OCTOPII_INVALID_INPUT",
    `The file should have ${expected} bytes, but it has ${actual}. Correct the size, or send the file again.`,
  );

/** The content of a put. It verifies what it reads, and can repeat it for as long as possible. */
export class PutSource {
  /** Whether a read is waiting for the caller's stream. */
  isWaiting = false;
  /** Set once the content has failed a check, or its stream has thrown. */
  failure: { readonly error: unknown } | undefined;
  readonly #scheduler: Scheduler;
  readonly #expected: Expectations;
  /** The first chunks. Only the last can be the caller's memory. Null once they are dropped. */
  #head: Uint8Array[] | null = [];
  /** The chunks of the head that are copies, and that only readers have seen. */
  readonly #copies: Uint8Array[] = [];
  /** Null for a buffer, and after the stream's end. */
  #stream: AsyncIterator<Uint8Array> | null = null;
  /** The CRC-32 of a large buffer at the time of the call. */
  readonly #stamp: number | undefined;
  #size = 0;
  #chunkCount = 0;

  /** Call it before any `await`, because the caller may change a buffer afterwards. */
  constructor(
    content: Uint8Array | AsyncIterator<Uint8Array>,
    scheduler: Scheduler,
    expected: Expectations,
  ) {
    this.#scheduler = scheduler;
    this.#expected = expected;
    if (!ArrayBuffer.isView(content)) {
      this.#stream = content;
      return;
    }
    this.#keep(this.#accept(content), maxInlineBytes);
    this.#checkEnd();
    if (content.length > maxInlineBytes) this.#stamp = getStamp(content);
  }

  /** Whether {@link read} can start over. */
  get isRepeatable(): boolean {
    return this.#head !== null && this.failure === undefined;
  }

  /** Whether the content has yet to be read from a stream, which takes memory. */
  get isStreaming(): boolean {
    return this.#stream !== null;
  }

  /**
   * Call it first. Resolves with a copy of the whole content, or with null if that is not small.
   */
  async readInline(signal: AbortSignal): Promise<Uint8Array | null> {
    return (await this.readAhead(signal, maxInlineBytes)) === null ? null : this.copyWhole();
  }

  /**
   * Call it first. Resolves with the size of the content, or with null if that exceeds `maxBytes`.
   */
  async readAhead(signal: AbortSignal, maxBytes: number): Promise<number | null> {
    while (this.#stream !== null && this.#size <= maxBytes) {
      const chunk = await this.#next(signal);
      if (chunk !== null) this.#keep(chunk, maxBytes);
    }
    return this.#size <= maxBytes ? this.#size : null;
  }

  /** Returns a copy of the content, once {@link readAhead} has resolved with its size. */
  copyWhole(): Uint8Array {
    const head = this.#head as Uint8Array[];
    let [bytes] = head as [Uint8Array];
    if (this.#stamp !== undefined) {
      if (bytes.length !== this.#size) this.#failChanged("detached or resized");
      bytes = copyBytes(bytes);
      if (crc32(bytes) !== this.#stamp) this.#failChanged("modified");
    } else if (head.length !== 1) bytes = concatBytes(head);
    for (const copy of this.#copies.splice(0)) if (copy !== bytes) freeBytes(copy);
    this.#head = [bytes];
    if (this.#expected.checksum !== undefined) this.#checkChecksum(hash("sha256", bytes, "hex"));
    return bytes;
  }

  /**
   * Yields the content from its start. The reader must copy each part before it takes the next.
   * A failed check throws in place of the end, without which no node publishes a file.
   * @param mayContinue - Awaited before the first read that cannot be repeated.
   */
  read(signal: AbortSignal, mayContinue?: Promise<void>): AsyncGenerator<Uint8Array, void, void> {
    return this.#withChecksum(this.#readParts(signal, mayContinue, false));
  }

  /** Like {@link read}, but it cannot be repeated, and so frees the chunks that were read ahead. */
  consume(signal: AbortSignal): Parts {
    return this.#withChecksum(this.#readParts(signal, undefined, true));
  }

  #withChecksum(parts: Parts): Parts {
    return this.#expected.checksum === undefined ? parts : this.#verify(parts);
  }

  async *#verify(parts: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
    const sha256 = createHash("sha256");
    for await (const part of parts) {
      sha256.update(part);
      yield part;
    }
    this.#checkChecksum(sha256.digest("hex"));
  }

  async *#readParts(
    signal: AbortSignal,
    mayContinue: Promise<void> | undefined,
    isLastRead: boolean,
  ): AsyncGenerator<Uint8Array, void, void> {
    let unreadBytes = this.#size;
    let crc = 0;
    for (const part of (this.#head as Uint8Array[]).flatMap(split)) {
      unreadBytes -= part.length;
      const { length } = part;
      yield part;
      if (part.length !== length) unreadBytes = Number.NaN;
      if (this.#stamp !== undefined) crc = crc32(part, crc);
    }
    if (unreadBytes !== 0) this.#failChanged("detached or resized");
    if (crc !== (this.#stamp ?? 0)) this.#failChanged("modified");
    if (isLastRead) for (const copy of this.#copies.splice(0)) freeBytes(copy);
    if (this.#stream === null) return;
    if (mayContinue !== undefined) await orAborted(mayContinue, signal);
    signal.throwIfAborted();
    this.#head = null;
    this.#copies.length = 0;
    for (let chunk = await this.#next(signal); chunk !== null; chunk = await this.#next(signal)) {
      const { length } = chunk;
      if (length <= partBytes) yield chunk;
      else yield* split(chunk);
      if (chunk.length !== length) this.#failChanged("detached or resized");
    }
  }

  /**
   * A stream may reuse its buffer for the next chunk, which is read only while the head is small.
   */
  #keep(chunk: Uint8Array, maxBytes: number): void {
    if (chunk.length === 0) return;
    const kept = this.#size <= maxBytes ? copyBytes(chunk) : chunk;
    if (kept !== chunk) this.#copies.push(kept);
    this.#head?.push(kept);
  }

  async #next(signal: AbortSignal): Promise<Uint8Array | null> {
    this.isWaiting = true;
    try {
      if (++this.#chunkCount % chunksPerTurn === 0)
        await new Promise<void>((resolve) => this.#scheduler.nextTurn(resolve));
      const next = (this.#stream as AsyncIterator<Uint8Array>).next();
      const { done, value } = await orAborted(next, signal);
      if (!done) return this.#accept(value);
      this.#checkEnd();
      this.#stream = null;
      return null;
    } catch (error) {
      if (!signal.aborted) this.failure = { error };
      throw error;
    } finally {
      this.isWaiting = false;
    }
  }

  #accept(chunk: Uint8Array): Uint8Array {
    const invalid = findBytesError("Each chunk of a file's source", chunk);
    if (invalid !== null) throw invalid;
    if (chunk.length === 0 && (chunk.buffer as ArrayBuffer).detached) this.#failChanged("detached");
    this.#size += chunk.length;
    const { size = Infinity, maxBytes } = this.#expected;
    expectSizeWithin(this.#size, maxBytes);
    if (this.#size > size) throw createSizeError("more", size);
    return chunk;
  }

  #checkEnd(): void {
    const { size = this.#size, isCut } = this.#expected;
    if (isCut?.())
      this.#fail(
        `The file's stream was truncated after ${this.#size} bytes. Raise the form parser's limit on the size of a file, or send a smaller one.`,
      );
    if (this.#size !== size) throw createSizeError(this.#size, size);
  }

  #checkChecksum(actual: string): void {
    const expected = this.#expected.checksum?.toLowerCase();
    if (actual !== expected)
      this.#fail(
        `The file should have the SHA-256 ${expected}, but it has ${actual}. Correct the checksum, or send the file again.`,
      );
  }

  #failChanged(change: string): never {
    this.#fail(
      `The file's buffer was ${change}. Keep it unchanged until the call settles, or pass a copy.`,
    );
  }

  #fail(message: string): never {
    this.failure = { error: new CoreError("OCTOPII_INVALID_INPUT", message) };
    throw this.failure.error;
  }
}

/** Makes all views at once, because a buffer that is detached later allows no new one. */
const split = (chunk: Uint8Array): Uint8Array[] =>
  Array.from({ length: Math.ceil(chunk.length / partBytes) }, (_, part) =>
    chunk.subarray(part * partBytes, (part + 1) * partBytes),
  );
