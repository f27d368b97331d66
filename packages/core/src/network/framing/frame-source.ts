import { FrameReader } from "@octopii/common";
import type { Stream } from "@octopii/interfaces";
import { interrupted } from "../../types/snapshot-error.js";

/**
 * Reads frames from a stream on demand. Unread data stays in the stream's flow-control window and
 * applies back-pressure to the sender. Buffers at most one frame and one chunk. Supports a single
 * reader.
 */
export class FrameSource {
  readonly #stream: Stream;
  readonly #reader: FrameReader;
  readonly #maxFrameBytes: number;
  #frames: Uint8Array[] = [];
  #nextFrame = 0;
  #failure: { readonly reason: unknown } | null = null;
  #closure: { readonly reason: unknown } | null = null;
  #wake: (() => void) | null = null;

  constructor(stream: Stream, maxFrameBytes: number) {
    this.#stream = stream;
    this.#reader = new FrameReader(maxFrameBytes);
    this.#maxFrameBytes = maxFrameBytes;
    stream.onReadable = () => this.#wake?.();
  }

  /**
   * Returns the next frame, or null at the end of the stream.
   * @throws the reason passed to {@link fail} or {@link closed}.
   */
  async next(): Promise<Uint8Array | null> {
    for (;;) {
      if (this.#nextFrame < this.#frames.length)
        return this.#frames[this.#nextFrame++] as Uint8Array;
      this.#frames = [];
      this.#nextFrame = 0;
      if (this.#failure !== null) throw this.#failure.reason;
      const chunk = this.#stream.read();
      if (chunk !== null) this.#take(chunk);
      else if (this.#stream.ended) return null;
      else if (this.#closure !== null) throw this.#closure.reason;
      else if (this.#stream.resetCode !== null)
        throw interrupted(`The peer reset the stream with code ${this.#stream.resetCode}.`);
      else await this.#waitForData();
    }
  }

  /** Rejects the pending read and all later ones. The first reason wins. */
  fail(reason: unknown): void {
    this.#failure ??= { reason };
    this.#wake?.();
  }

  /** Marks the stream as closed. Buffered frames are still returned, then `reason` is thrown. */
  closed(reason: unknown): void {
    this.#closure ??= { reason };
    this.#wake?.();
  }

  #take(chunk: Uint8Array): void {
    this.#reader.push(chunk);
    while (this.#reader.next()) this.#frames.push(this.#reader.frame);
    if (this.#reader.invalidLength !== null)
      this.fail(interrupted(`A frame is longer than ${this.#maxFrameBytes} bytes.`));
  }

  #waitForData(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = () => {
        this.#wake = null;
        resolve();
      };
    });
  }
}
