import assert from "node:assert/strict";
import { concatBytes } from "@octopii/common";
import type { Stream, StreamClose } from "@octopii/interfaces";

/**
 * Wraps one end of a stream: collects its data, writes with back-pressure and records callbacks.
 */
export class StreamProbe {
  readonly stream: Stream;
  readonly #closed = Promise.withResolvers<StreamClose>();
  readonly closed: Promise<StreamClose> = this.#closed.promise;
  readonly #finished = Promise.withResolvers<void>();
  /** Resolves when the peer's direction ended or the stream closed. */
  readonly finished: Promise<void> = this.#finished.promise;
  readonly #reset = Promise.withResolvers<number>();
  /** Resolves with the reset code when the peer resets its direction. */
  readonly resetByPeer: Promise<number> = this.#reset.promise;
  readonly chunks: Uint8Array[] = [];
  receivedBytes = 0;
  drains = 0;
  closes = 0;
  /** The number of callbacks that ran after `onClose`. */
  late = 0;
  #reading: boolean;
  #resumeWriting: (() => void) | null = null;

  /** @param reading - If false, data stays in the stream until `startReading()` is called. */
  constructor(stream: Stream, reading = true) {
    this.stream = stream;
    this.#reading = reading;
    stream.onReadable = () => this.#onReadable();
    stream.onDrain = () => this.#onDrain();
    stream.onClose = (close) => this.#onClose(close);
  }

  /** Returns the bytes read so far. */
  bytes(): Uint8Array {
    return concatBytes(this.chunks);
  }

  text(): string {
    return new TextDecoder().decode(this.bytes());
  }

  startReading(): void {
    this.#reading = true;
    this.#pump();
  }

  /**
   * Writes `bytes` in chunks of `pieceBytes`, respecting back-pressure. Stops if the stream closes.
   */
  async send(bytes: Uint8Array, pieceBytes: number = 64 * 1024): Promise<void> {
    for (let position = 0; position < bytes.length && this.closes === 0; position += pieceBytes) {
      if (this.stream.write(bytes.slice(position, position + pieceBytes))) continue;
      await new Promise<void>((resolve) => {
        this.#resumeWriting = resolve;
      });
    }
  }

  writeText(text: string): void {
    this.stream.write(new TextEncoder().encode(text));
  }

  /** Like {@link writeText}, but ignores errors. */
  tryWriteText(text: string): void {
    try {
      this.writeText(text);
    } catch {
      // The peer has stopped the stream, which the callers expect.
    }
  }

  #pump(): void {
    if (!this.#reading) return;
    for (let chunk = this.stream.read(); chunk !== null; chunk = this.stream.read()) {
      this.chunks.push(chunk);
      this.receivedBytes += chunk.length;
    }
    if (this.stream.ended) this.#finished.resolve();
  }

  #onReadable(): void {
    if (this.closes > 0) this.late += 1;
    this.#pump();
    if (this.stream.resetCode !== null) this.#reset.resolve(this.stream.resetCode);
  }

  #onDrain(): void {
    if (this.closes > 0) this.late += 1;
    this.drains += 1;
    this.#resume();
  }

  #onClose(close: StreamClose): void {
    this.closes += 1;
    this.#finished.resolve();
    this.#closed.resolve(close);
    this.#resume();
  }

  #resume(): void {
    const resume = this.#resumeWriting;
    this.#resumeWriting = null;
    resume?.();
  }
}

/** Returns position-dependent bytes, so that lost, duplicated or reordered data is detected. */
export function pattern(length: number, salt = 0): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let index = 0; index < length; index += 1)
    bytes[index] = (Math.imul(index ^ (index >>> 8) ^ (index >>> 16), 31) + salt) & 0xff;
  return bytes;
}

/** Compares large arrays and reports only the first difference. */
export function assertSameBytes(actual: Uint8Array, expected: Uint8Array, what: string): void {
  const length = Math.min(actual.length, expected.length);
  for (let index = 0; index < length; index += 1) {
    if (actual[index] !== expected[index]) {
      assert.fail(
        `${what}: byte ${index} of ${expected.length} is ${actual[index]}, expected ${expected[index]}`,
      );
    }
  }
  assert.equal(actual.length, expected.length, `${what}: wrong number of bytes`);
}
