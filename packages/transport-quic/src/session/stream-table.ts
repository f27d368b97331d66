import { BaseStreamTable, getStreamKind, type StreamKind } from "@octopii/transport-common";
import type { QuicStream } from "./quic-stream.ts";

/** The codes of the peer's stop and reset messages for one stream. */
export interface PeerAbort {
  readonly stop?: number;
  readonly reset?: number;
}

const none: readonly number[] = [];

/** The stream table of a QUIC connection, on which the peer's streams can arrive in any order. */
export class StreamTable extends BaseStreamTable<QuicStream> {
  /** The IDs of the local control stream and of the peer's. */
  readonly controlOut: number;
  readonly controlIn: number;
  /** IDs that the peer has skipped because their first data is still in flight, by kind. */
  readonly #skipped = [new Set<number>(), new Set<number>()] as const;
  /** The aborts that arrived before the first data of their stream. */
  readonly #earlyAborts = new Map<number, PeerAbort>();

  constructor(accepted: boolean, maxIncoming: number) {
    // Each side's first unidirectional stream is its control stream.
    // Its ID is `reserved`. No credit is `announced` yet, because credit travels on that stream.
    super(accepted, maxIncoming, { announced: 0, reserved: 1 });
    // That stream has ID 2 for the dialer, whose `localBit` is 0, and ID 3 for the other side.
    this.controlOut = 2 + this.localBit;
    this.controlIn = 3 - this.localBit;
  }

  /** The number of streams that have an ID. */
  get size(): number {
    return this.streams.size;
  }

  values(): IterableIterator<QuicStream> {
    return this.streams.values();
  }

  /** Returns the ID of the peer's next stream of one kind. */
  nextIncoming(unidirectional: boolean): number {
    const kind = unidirectional ? 1 : 0;
    return this.#toRemoteId(kind, this.incoming[kind].next);
  }

  /** Returns the IDs of the peer's streams that have not arrived although later ones have. */
  skippedIncoming(): readonly number[] {
    const [bidirectional, unidirectional] = this.#skipped;
    if (bidirectional.size + unidirectional.size === 0) return none;
    return [...bidirectional, ...unidirectional];
  }

  /** Whether `id` is a stream of the peer that has not arrived before. */
  isNew(id: number): boolean {
    if (this.isLocal(id)) return false;
    const kind = getStreamKind(id);
    return this.toSequence(id) >= this.incoming[kind].next || this.#skipped[kind].has(id);
  }

  /** Adds a stream that the peer opened. Returns false if it exceeds the peer's credit. */
  admit(id: number, stream: QuicStream): boolean {
    if (!this.#isWithinCredit(id)) return false;
    const kind = getStreamKind(id);
    const skipped = this.#skipped[kind];
    for (let sequence = this.incoming[kind].next; sequence < this.toSequence(id); sequence += 1)
      skipped.add(this.#toRemoteId(kind, sequence));
    skipped.delete(id);
    this.addIncoming(id, stream);
    return true;
  }

  /** Stores an abort for a stream of the peer that has yet to arrive. Ignores any other ID. */
  recordEarlyAbort(id: number, abort: PeerAbort): void {
    if (!this.isNew(id) || !this.#isWithinCredit(id)) return;
    this.#earlyAborts.set(id, { ...this.#earlyAborts.get(id), ...abort });
  }

  /** Removes and returns the abort stored for a stream. */
  takeEarlyAbort(id: number): PeerAbort | undefined {
    const abort = this.#earlyAborts.get(id);
    if (abort !== undefined) this.#earlyAborts.delete(id);
    return abort;
  }

  #isWithinCredit(id: number): boolean {
    return this.toSequence(id) < this.incoming[getStreamKind(id)].announced;
  }

  #toRemoteId(kind: StreamKind, sequence: number): number {
    return this.toId(kind, sequence, 1 - this.localBit);
  }
}
