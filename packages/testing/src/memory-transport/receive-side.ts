import type { StreamFrame } from "./frames.js";

/**
 * `ended`: the peer's end arrived. `reset`: the peer aborted. `stopped`: this side aborted. `lost`:
 * the connection closed. `none`: this side opened a unidirectional stream.
 */
export type ReceiveState = "open" | "ended" | "reset" | "stopped" | "lost" | "none";

/** The receiving side of a stream: reorders frames, buffers data and grants flow control credit. */
export class ReceiveSide {
  state: ReceiveState;
  readonly #windowBytes: number;
  readonly #early = new Map<number, StreamFrame>();
  /** The next frame in sequence. Most frames arrive in order and bypass the map. */
  #due: StreamFrame | null = null;
  readonly #chunks: Uint8Array[] = [];
  #nextSequence = 0;
  #consumed = 0;
  #limit: number;

  constructor(exists: boolean, windowBytes: number) {
    this.state = exists ? "open" : "none";
    this.#windowBytes = windowBytes;
    this.#limit = windowBytes;
  }

  /** The peer's end arrived and everything before it was read. */
  get finished(): boolean {
    return this.state === "ended" && this.#chunks.length === 0;
  }

  /** True if there will be no more data to read. */
  get isDone(): boolean {
    return this.finished || (this.state !== "open" && this.state !== "ended");
  }

  /** Buffers a frame. `next()` returns the buffered frames in sequence order. */
  arrive(frame: StreamFrame): void {
    if (frame.sequence === this.#nextSequence) this.#due = frame;
    else this.#early.set(frame.sequence, frame);
  }

  next(): StreamFrame | null {
    const frame = this.#due ?? this.#early.get(this.#nextSequence);
    if (frame === undefined) return null;
    this.#due = null;
    if (this.#early.size > 0) this.#early.delete(this.#nextSequence);
    this.#nextSequence += 1;
    return frame;
  }

  keep(bytes: Uint8Array): void {
    this.#chunks.push(bytes);
  }

  read(): Uint8Array | null {
    const chunk = this.#chunks.shift() ?? null;
    if (chunk !== null) this.#consumed += chunk.length;
    return chunk;
  }

  /** Returns a new limit to send to the peer once half of the window has been read, or null. */
  creditDue(): number | null {
    if (this.state !== "open" || (this.#limit - this.#consumed) * 2 > this.#windowBytes)
      return null;
    this.#limit = this.#consumed + this.#windowBytes;
    return this.#limit;
  }

  /** Discards all unread data and returns its size in bytes. */
  abort(state: "reset" | "stopped" | "lost"): number {
    let dropped = this.#due?.bytes?.length ?? 0;
    for (const chunk of this.#chunks) dropped += chunk.length;
    for (const frame of this.#early.values()) dropped += frame.bytes?.length ?? 0;
    this.#chunks.length = 0;
    this.#due = null;
    this.#early.clear();
    this.state = state;
    return dropped;
  }
}
