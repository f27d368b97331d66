import { recordHeaderBytes } from "../format/format.ts";

/** The largest gap between two records that one file read covers. */
const gapBytes = 16 * 1024;
/** One read of the file covers no more than this, unless a single record is longer. */
const spanBytes = 1024 * 1024;

/** Nearby records of one topic that are fetched with one file read. */
export interface Span {
  readonly segment: number;
  /** The byte range in the file. */
  readonly start: number;
  readonly end: number;
  /** The index of the entry that is returned first. */
  readonly firstIndex: number;
  /** The offset and payload length of each record, in index order. */
  readonly locations: Uint32Array;
  readonly payloadBytes: number;
}

/** The entries of one run that a read may return. */
export interface SlotRange {
  readonly segment: number;
  /** A record offset and a payload length per entry. A slot is the position of one such pair. */
  readonly locations: Uint32Array;
  /** The slot that is read first. */
  readonly slot: number;
  /** The slot at which reading stops (exclusive). */
  readonly stop: number;
  /** The index of the entry in `slot`. */
  readonly index: number;
}

/** Groups records into spans, up to the limits of a read. */
export class SpanPlan {
  readonly spans: Span[] = [];
  readonly #step: 1 | -1;
  readonly #maxEntries: number;
  readonly #maxBytes: number;
  #entries = 0;
  #bytes = 0;

  constructor(step: 1 | -1, maxEntries: number, maxBytes: number) {
    this.#step = step;
    this.#maxEntries = maxEntries;
    this.#maxBytes = maxBytes;
  }

  /**
   * Adds as much of a range as fits, and always the first record of the read. Returns false once a
   * limit is reached.
   */
  add(range: SlotRange): boolean {
    const { locations, stop } = range;
    const step = this.#step;
    let slot = range.slot;
    while (slot !== stop) {
      const first = slot;
      let start = locations[slot * 2] ?? 0;
      let end = start;
      let payloadBytes = 0;
      for (; slot !== stop; slot += step) {
        const offset = locations[slot * 2] ?? 0;
        const length = locations[slot * 2 + 1] ?? 0;
        const isTooMuch =
          this.#entries >= this.#maxEntries ||
          (this.#entries > 0 && this.#bytes + length > this.#maxBytes);
        const after = offset + recordHeaderBytes + length;
        if (isTooMuch || (slot !== first && !fits(start, end, offset, after))) break;
        this.#entries++;
        this.#bytes += length;
        payloadBytes += length;
        if (offset < start) start = offset;
        if (after > end) end = after;
      }
      if (slot === first) return false;
      this.spans.push(createSpan(range, first, slot, start, end, payloadBytes));
    }
    return this.#entries < this.#maxEntries && this.#bytes < this.#maxBytes;
  }
}

/** Copies the locations, because a back truncation can change those of the active segment. */
function createSpan(
  { segment, locations, slot, index }: SlotRange,
  from: number,
  to: number,
  start: number,
  end: number,
  payloadBytes: number,
): Span {
  const copied =
    from < to ? locations.slice(from * 2, to * 2) : locations.slice((to + 1) * 2, (from + 1) * 2);
  return { segment, start, end, firstIndex: index + from - slot, locations: copied, payloadBytes };
}

/** Whether a record is close enough to a span for one read to cover both. */
function fits(start: number, end: number, offset: number, after: number): boolean {
  if (offset - end > gapBytes || start - after > gapBytes) return false;
  return Math.max(after, end) - Math.min(offset, start) <= spanBytes;
}
