import type { BaseStream } from "./base-stream.ts";

/** 0 for bidirectional streams, 1 for unidirectional ones. Each kind has its own IDs and credit. */
export type StreamKind = 0 | 1;

/** The streams of one kind that this side opens. */
interface OutgoingStreams<S> {
  /** The sequence number of the next stream. */
  next: number;
  /** The total number of streams that the peer allows. */
  credit: number;
  /** Streams that have no ID yet, oldest first. */
  readonly waiting: Set<S>;
}

/** The streams of one kind that the peer opens. */
interface IncomingStreams {
  /** One more than the highest sequence number seen. */
  next: number;
  /** The total number of streams that this side allows. */
  granted: number;
  /** The value of `granted` that was last sent to the peer. */
  announced: number;
}

/** The total number of streams of each kind that a side may open on a connection. */
interface StreamCredit {
  readonly bidirectional: number;
  readonly unidirectional: number;
}

const kinds = [0, 1] as const;

/** Returns the kind of the stream with this ID. */
export const getStreamKind = (id: number): StreamKind => (id % 4 >= 2 ? 1 : 0);

/**
 * Tracks the streams of one connection and both sides' credit for opening more.
 *
 * Stream IDs follow RFC 9000 §2.1: bit 0 is the initiator (0 for the dialer), bit 1 is the kind,
 * and the remaining bits count the streams.
 */
export abstract class BaseStreamTable<S extends BaseStream> {
  /** Whether {@link nextCredit} or {@link openWaiting} may have work. The latter clears it. */
  hasChanged = true;
  protected readonly streams: Map<number, S> = new Map();
  protected readonly outgoing: readonly [OutgoingStreams<S>, OutgoingStreams<S>];
  protected readonly incoming: readonly [IncomingStreams, IncomingStreams];
  /** Bit 0 of the IDs of streams that this side opens. */
  protected readonly localBit: number;
  readonly #maxIncoming: number;
  readonly #reserved: number;

  /**
   * @param initial.announced - the credit that the peer already has from the handshake.
   * @param initial.reserved - how many unidirectional IDs per side the transport uses itself. They
   *   have negative sequence numbers and need no credit.
   */
  constructor(
    accepted: boolean,
    maxIncoming: number,
    initial: { readonly announced: number; readonly reserved: number },
  ) {
    this.localBit = accepted ? 1 : 0;
    this.#maxIncoming = maxIncoming;
    this.#reserved = initial.reserved;
    const outgoing = () => ({ next: 0, credit: 0, waiting: new Set<S>() });
    const incoming = () => ({ next: 0, granted: maxIncoming, announced: initial.announced });
    this.outgoing = [outgoing(), outgoing()];
    this.incoming = [incoming(), incoming()];
  }

  get(id: number): S | undefined {
    return this.streams.get(id);
  }

  /** Returns every stream, including those that wait for an ID. */
  all(): S[] {
    return [...this.streams.values(), ...this.outgoing[0].waiting, ...this.outgoing[1].waiting];
  }

  /** Queues a new local stream for an ID. */
  enqueue(stream: S, unidirectional: boolean): void {
    this.outgoing[unidirectional ? 1 : 0].waiting.add(stream);
    this.hasChanged = true;
  }

  /** Removes a stream from the queue. Returns false if it was not queued. */
  dequeue(stream: S): boolean {
    return this.outgoing[0].waiting.delete(stream) || this.outgoing[1].waiting.delete(stream);
  }

  /** Counts the queued streams of one kind that the peer's current credit does not cover. */
  countBeyondCredit(unidirectional: boolean): number {
    const { next, credit, waiting } = this.outgoing[unidirectional ? 1 : 0];
    return waiting.size - (credit - next);
  }

  /** Assigns IDs to queued streams until the credit is used up. */
  openWaiting(onOpen: (stream: S) => void): void {
    this.hasChanged = false;
    for (const kind of kinds) {
      const outgoing = this.outgoing[kind];
      if (outgoing.waiting.size === 0) continue;
      for (const stream of outgoing.waiting) {
        if (outgoing.next >= outgoing.credit) break;
        outgoing.waiting.delete(stream);
        stream.id = this.toId(kind, outgoing.next, this.localBit);
        outgoing.next += 1;
        this.streams.set(stream.id, stream);
        onOpen(stream);
      }
    }
  }

  /** Records credit from the peer. Credit never decreases. */
  addCredit(bidirectional: number, unidirectional: number): void {
    this.outgoing[0].credit = Math.max(this.outgoing[0].credit, bidirectional);
    this.outgoing[1].credit = Math.max(this.outgoing[1].credit, unidirectional);
    this.hasChanged = true;
  }

  /**
   * Returns new credit to send, or null while the peer has more than half of its allowance left.
   */
  nextCredit(): StreamCredit | null {
    const [bidirectional, unidirectional] = this.incoming;
    if (!this.#needsCredit(bidirectional) && !this.#needsCredit(unidirectional)) return null;
    for (const incoming of this.incoming) incoming.announced = incoming.granted;
    return { bidirectional: bidirectional.granted, unidirectional: unidirectional.granted };
  }

  /** Removes a stream. If the peer opened it, the peer may open another. */
  remove(stream: S): void {
    if (!this.streams.delete(stream.id) || this.isLocal(stream.id)) return;
    this.incoming[getStreamKind(stream.id)].granted += 1;
    this.hasChanged = true;
  }

  /**
   * Removes a stream if it is closed for the application and on the wire. Returns whether it did.
   */
  removeIfDone(stream: S): boolean {
    if (!stream.isFinished || !stream.isWireReceiveDone || !stream.isWireSendDone) return false;
    if (stream.isInBacklog || this.streams.get(stream.id) !== stream) return false;
    this.remove(stream);
    return true;
  }

  /** Adds a stream that the peer opened. The caller must have checked the ID and the credit. */
  addIncoming(id: number, stream: S): void {
    const incoming = this.incoming[getStreamKind(id)];
    incoming.next = Math.max(incoming.next, this.toSequence(id) + 1);
    this.hasChanged = true;
    stream.id = id;
    this.streams.set(id, stream);
  }

  protected isLocal(id: number): boolean {
    return id % 2 === this.localBit;
  }

  protected toId(kind: StreamKind, sequence: number, initiatorBit: number): number {
    return (sequence + kind * this.#reserved) * 4 + kind * 2 + initiatorBit;
  }

  protected toSequence(id: number): number {
    return Math.floor(id / 4) - getStreamKind(id) * this.#reserved;
  }

  #needsCredit({ granted, announced, next }: IncomingStreams): boolean {
    return granted > announced && (announced - next) * 2 <= this.#maxIncoming;
  }
}
