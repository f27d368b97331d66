import { TransportError } from "@octopii/common";
import type { StreamOpening } from "./frames.js";
import { MemoryStream, type StreamSession } from "./memory-stream.js";
import type { ConnectionLimits } from "./options.js";

/** How many local streams may wait for the peer's credit. */
const maxWaitingStreams = 16_384;

/**
 * The streams of one end of a connection. The dialer uses even IDs and the listener uses odd IDs,
 * so they need no coordination (as in RFC 9000 §2.1).
 */
export class StreamTable {
  readonly #limits: ConnectionLimits;
  readonly #session: StreamSession;
  readonly #parity: 0 | 1;
  readonly #live = new Map<number, MemoryStream>();
  readonly #waiting = new Set<MemoryStream>();
  /** Indexes of the peer's streams that have not arrived yet, although later ones have. */
  readonly #missing = new Set<number>();
  /** The codes of stop frames that arrived before the first frame of their stream, by stream ID. */
  readonly #earlyStops = new Map<number, number>();
  #announced = 0;
  #mayAnnounce: number;
  #peerSeen = 0;
  #peerClosed = 0;
  #peerLimit: number;

  constructor(limits: ConnectionLimits, session: StreamSession, initiator: boolean) {
    this.#limits = limits;
    this.#session = session;
    this.#parity = initiator ? 0 : 1;
    this.#mayAnnounce = limits.peer.maxStreams;
    this.#peerLimit = limits.own.maxStreams;
  }

  get size(): number {
    return this.#live.size + this.#waiting.size;
  }

  find(id: number): MemoryStream | undefined {
    return this.#live.get(id);
  }

  /** Returns all streams, including those waiting for credit. */
  all(): MemoryStream[] {
    return [...this.#live.values(), ...this.#waiting];
  }

  /**
   * @throws {TransportError} `OCTOPII_TRANSPORT_LIMIT_EXCEEDED` if `maxWaitingStreams` is reached.
   */
  open(opening: StreamOpening): MemoryStream {
    const waits = this.#announced >= this.#mayAnnounce;
    if (waits && this.#waiting.size >= maxWaitingStreams) {
      throw new TransportError(
        "OCTOPII_TRANSPORT_LIMIT_EXCEEDED",
        `Cannot open a stream: ${this.#waiting.size} streams are already waiting for credit. Close some streams first.`,
      );
    }
    const stream = new MemoryStream(this.#session, -1, true, opening, this.#limits);
    if (waits) this.#waiting.add(stream);
    else this.#announce(stream);
    return stream;
  }

  /** Raises the cumulative number of streams that this side may open. */
  raise(limit: number): void {
    this.#mayAnnounce = Math.max(this.#mayAnnounce, limit);
    for (const stream of this.#waiting) {
      if (this.#announced >= this.#mayAnnounce) break;
      this.#waiting.delete(stream);
      this.#announce(stream);
    }
  }

  /**
   * Returns the stream for an incoming frame, creating it if it is new. Returns null if the stream
   * has closed or exceeds the stream limit.
   */
  forFrame(id: number, opening: StreamOpening): MemoryStream | null {
    const known = this.#live.get(id);
    if (known !== undefined) return known;
    if (id % 2 === this.#parity || !this.#isNew(id >>> 1)) return null;
    const stream = new MemoryStream(this.#session, id, false, opening, this.#limits);
    this.#live.set(id, stream);
    const code = this.#earlyStops.get(id);
    if (this.#earlyStops.delete(id) && code !== undefined) stream.receiveStop(code);
    return stream;
  }

  /** Handles a stop frame from the peer. */
  stop(id: number, code: number): void {
    const stream = this.#live.get(id);
    if (stream !== undefined) return stream.receiveStop(code);
    const index = id >>> 1;
    const isExpected =
      id % 2 !== this.#parity &&
      index < this.#peerLimit &&
      (index >= this.#peerSeen || this.#missing.has(index));
    if (isExpected) this.#earlyStops.set(id, code);
  }

  remove(stream: MemoryStream): void {
    this.#waiting.delete(stream);
    if (!this.#live.delete(stream.id) || stream.local) return;
    this.#peerClosed += 1;
  }

  /** Returns the stream limit to send to the peer, or null if it has not increased. */
  creditDue(): number | null {
    const limit = this.#peerClosed + this.#limits.own.maxStreams;
    if (limit <= this.#peerLimit) return null;
    this.#peerLimit = limit;
    return limit;
  }

  #announce(stream: MemoryStream): void {
    const id = this.#announced * 2 + this.#parity;
    this.#announced += 1;
    this.#live.set(id, stream);
    stream.announce(id);
  }

  #isNew(index: number): boolean {
    if (index < this.#peerSeen) return this.#missing.delete(index);
    if (index >= this.#peerLimit) return false;
    for (let skipped = this.#peerSeen; skipped < index; skipped += 1) this.#missing.add(skipped);
    this.#peerSeen = index + 1;
    return true;
  }
}
