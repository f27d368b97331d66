import {
  addLengthPrefix,
  FrameReader,
  readChunk,
  type TransferWindow,
  writeChunk,
} from "@octopii/common";
import type { Stream } from "@octopii/interfaces";

/** Exchanges length-prefixed frames on a bidirectional stream, with back-pressure. */
export class FrameStream {
  readonly #stream: Stream;
  readonly #reader: FrameReader;
  readonly #waiters: (() => void)[] = [];
  #isBlocked = false;
  #isClosed = false;

  constructor(stream: Stream, maxFrameBytes: number) {
    this.#stream = stream;
    this.#reader = new FrameReader(maxFrameBytes);
    stream.onReadable = () => this.wake();
    stream.onClose = () => this.close();
    stream.onDrain = () => {
      this.#isBlocked = false;
      this.wake();
    };
  }

  /**
   * Returns the next frame, or null at the end of the stream.
   * @throws if the stream was aborted, or the frame is too large.
   */
  async read(): Promise<Uint8Array | null> {
    const reader = this.#reader;
    while (!reader.next()) {
      if (reader.invalidLength !== null)
        throw new Error(`A frame of ${reader.invalidLength} bytes is too large.`);
      const chunk = readChunk(this.#stream);
      if (chunk !== null) reader.push(chunk);
      else if (this.#stream.ended) return null;
      else if (this.#isClosed || this.#stream.resetCode !== null)
        throw new Error("The stream was cancelled, or its connection closed.");
      else await this.#waitForChange();
    }
    return reader.frame;
  }

  write(frame: Uint8Array): void {
    try {
      for (const chunk of addLengthPrefix([frame]))
        if (chunk.length > 0 && !writeChunk(this.#stream, chunk)) this.#isBlocked = true;
    } catch {
      // The peer has stopped reading. `read` returns its last frames, or reports the failure.
    }
  }

  /**
   * Waits until the send buffer and `window` have room. Call {@link wake} when `window` changes.
   * @returns False if the stream has closed.
   */
  async waitForRoom(window?: TransferWindow): Promise<boolean> {
    while (!this.#isClosed && (this.#isBlocked || window?.isFull)) await this.#waitForChange();
    return !this.#isClosed;
  }

  /** Stops reading, and ends the stream after the frames that were written. */
  close(): void {
    this.#isClosed = true;
    this.#stream.end();
    this.#stream.stop(0);
    this.wake();
  }

  #waitForChange(): Promise<void> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  wake(): void {
    for (const resolve of this.#waiters.splice(0)) resolve();
  }
}
