import type { Stream } from "@octopii/interfaces";

/** Writes frames to a stream, queueing up to a limit while the stream applies back-pressure. */
export class FrameWriter {
  readonly #stream: Stream;
  readonly #maxQueuedBytes: number;
  #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #blocked = false;
  /** An error thrown by the stream inside `onDrain`, kept for the next `write` to throw. */
  #failure: unknown = null;

  constructor(stream: Stream, maxQueuedBytes: number) {
    this.#stream = stream;
    this.#maxQueuedBytes = maxQueuedBytes;
    stream.onDrain = () => this.#drain();
  }

  /**
   * @returns False if the frame was dropped because the queue is full.
   * @throws the stream's error if it is closed or the peer has stopped reading.
   */
  write(chunks: readonly Uint8Array[]): boolean {
    if (this.#failure !== null) throw this.#failure;
    let bytes = 0;
    for (const chunk of chunks) bytes += chunk.length;
    // A frame is queued whole or not at all. A single frame may exceed the limit.
    if (this.#queuedBytes > 0 && this.#queuedBytes + bytes > this.#maxQueuedBytes) return false;
    for (const chunk of chunks) {
      if (this.#blocked) {
        this.#queue.push(chunk);
        this.#queuedBytes += chunk.length;
      } else this.#blocked = !this.#stream.write(chunk);
    }
    return true;
  }

  #drain(): void {
    this.#blocked = false;
    const queue = this.#queue;
    let sent = 0;
    try {
      while (sent < queue.length && !this.#blocked) {
        const chunk = queue[sent++] as Uint8Array;
        this.#queuedBytes -= chunk.length;
        this.#blocked = !this.#stream.write(chunk);
      }
      this.#queue = queue.slice(sent);
    } catch (error) {
      this.#failure = error;
      this.#queue = [];
      this.#queuedBytes = 0;
    }
  }
}
