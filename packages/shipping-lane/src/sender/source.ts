import { createHash } from "node:crypto";
import { describeCause, formatValue } from "@octopii/common";
import type { FileAttributes, Scheduler } from "@octopii/interfaces";
import { LaneError } from "../errors.js";
import type { Entry } from "../protocol/frames.js";

/** The content of an outgoing transfer. */
export interface Source {
  /** Null for a stream, whose length is unknown. */
  readonly size: number | null;
  /** Only files have attributes. */
  readonly attributes?: FileAttributes;
  /** Only a batch of a directory has entries. */
  readonly entries?: readonly Entry[];
  /** Restricts the content of a batch to the needed files. Called before the first read. */
  select?(needed: readonly boolean[]): void;
  /**
   * Reads exactly `length` bytes at `offset`, or throws. A stream may return fewer, and returns
   * none at its end. The caller must not modify them.
   */
  read(offset: number, length: number): Promise<Uint8Array>;
  /** Called once the receiver has acknowledged all content before `offset`. */
  release?(offset: number): void;
  /**
   * @throws {LaneError} `SOURCE_CHANGED` if the content has changed since the source was opened.
   */
  assertUnchanged(): Promise<void>;
  /** Never rejects. */
  close(): Promise<void>;
}

/**
 * Returns the SHA-256, in hexadecimal, of a source of known size. It can then be read again.
 *
 * The lane uses SHA-256 so that users can compare it with `sha256sum`, although it costs over a
 * third of the speed on a processor without SHA instructions.
 */
export async function computeChecksum(source: Source): Promise<string> {
  const chunkBytes = 262_144;
  const hash = createHash("sha256");
  const size = source.size ?? 0;
  for (let offset = 0; offset < size; offset += chunkBytes) {
    // The earlier chunks are hashed, so the source may reuse their buffers.
    source.release?.(offset);
    hash.update(await source.read(offset, Math.min(chunkBytes, size - offset)));
  }
  // Reset the released offset. Otherwise the transfer's chunks would count as acknowledged, and
  // their buffers would be reused while the transport still holds them.
  source.release?.(0);
  return hash.digest("hex");
}

/** Creates a source that reads from `bytes` without copying. */
export function createMemorySource(bytes: Uint8Array): Source {
  return {
    size: bytes.length,
    read: async (offset, length) => bytes.subarray(offset, offset + length),
    assertUnchanged: async () => undefined,
    close: async () => undefined,
  };
}

/** Reads a stream of unknown length, one piece at a time. */
export class StreamSource implements Source {
  readonly size = null;
  readonly #stream: AsyncIterable<unknown>;
  readonly #scheduler: Scheduler;
  #iterator: AsyncIterator<unknown> | null = null;
  #rest: Uint8Array = new Uint8Array(0);
  #isClosed = false;

  constructor(stream: AsyncIterable<unknown>, scheduler: Scheduler) {
    this.#stream = stream;
    this.#scheduler = scheduler;
  }

  async read(_offset: number, length: number): Promise<Uint8Array> {
    while (this.#rest.length === 0 && !this.#isClosed) {
      const piece = await this.#next();
      if (piece === null) break;
      this.#rest = piece;
      // An endless run of empty pieces must not starve the timeout.
      if (piece.length === 0) await new Promise<void>((next) => this.#scheduler.nextTurn(next));
    }
    // Copied, because the stream may reuse its buffer while the transport still holds the bytes.
    const bytes = new Uint8Array(this.#rest.subarray(0, length));
    this.#rest = this.#rest.subarray(bytes.length);
    return bytes;
  }

  async assertUnchanged(): Promise<void> {
    // A stream is read only once, so it cannot change.
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    // Not awaited: a generator that hangs in `next()` never handles `return()`.
    (async () => this.#iterator?.return?.())().catch(() => undefined);
  }

  async #next(): Promise<Uint8Array | null> {
    try {
      this.#iterator ??= iterate(this.#stream);
      const { done, value } = await this.#iterator.next();
      if (done === true) return null;
      if (value instanceof Uint8Array) return value;
      throw new TypeError(`it must yield Uint8Arrays, but it yielded ${formatValue(value)}`);
    } catch (error) {
      const message = `The source stream failed: ${describeCause(error)}. Send it again from the start.`;
      throw new LaneError("OCTOPII_LANE_SOURCE_FAILED", message, { cause: error });
    }
  }
}

function iterate(stream: AsyncIterable<unknown>): AsyncIterator<unknown> {
  if (!(stream instanceof ReadableStream)) return stream[Symbol.asyncIterator]();
  // Unlike the stream's own iterator, a reader can cancel it during a pending read.
  const reader = stream.getReader();
  return {
    next: () => reader.read() as Promise<IteratorResult<unknown>>,
    return: async () => ({ done: true, value: await reader.cancel() }),
  };
}
