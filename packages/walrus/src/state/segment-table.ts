/** The space accounting of one segment. */
export interface Segment {
  bytes: number;
  /** The bytes of its header, checkpoint and seal, which every segment needs. */
  overheadBytes: number;
  /** The part of `overheadBytes` for its header and checkpoint. */
  headBytes: number;
  /** The number of runs in it. A run is a range of consecutive live entries of one topic. */
  liveRuns: number;
  /** The bytes of live entries in it. May be an estimate. */
  liveBytes: number;
  /** The bytes of entries in it that were live and no longer are. */
  droppedBytes: number;
}

/**
 * The space accounting of all segments. Their numbers are contiguous.
 *
 * Each byte is live (the record of an entry that can still be read), overhead (such as a header,
 * checkpoint or seal), or dead (anything else). `Reclaimer` uses these totals to decide whether
 * rewriting the live entries of the oldest segment is worth its cost.
 */
export class SegmentTable {
  readonly #segments = new Map<number, Segment>();
  #first = 0;
  #last = 0;
  #bytes = 0;
  #overheadBytes = 0;
  #liveBytes = 0;
  /**
   * An upper bound on the error of {@link liveBytes}: the bytes of runs whose size was estimated
   * since the last recount.
   */
  uncertainBytes = 0;

  /** The lowest number; 0 if there are none. */
  get first(): number {
    return this.#first;
  }

  /** The number of the active segment; 0 if there are none. */
  get last(): number {
    return this.#last;
  }

  get(number: number): Readonly<Segment> | undefined {
    return this.#segments.get(number);
  }

  get count(): number {
    return this.#segments.size;
  }

  /** The total size of all segments. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * The total bytes of live entries. While {@link uncertainBytes} is non-zero this is an estimate,
   * which assumes equally long entries within a run.
   */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /**
   * The part of {@link deadBytes} left by dropped entries, including their share of frame headers
   * and other records. The other dead bytes lie between live entries. In a queue they are soon
   * freed with those entries, so they are a weaker reason for a rewrite.
   *
   * A seal lists only the entries that were live when it was written. For a segment sealed before
   * the log was opened, only entries dropped after sealing therefore count. Visits every segment.
   */
  get freedBytes(): number {
    let freed = 0;
    for (const { bytes, overheadBytes, droppedBytes, liveBytes } of this.#segments.values()) {
      if (droppedBytes > 0)
        freed += ((bytes - overheadBytes) * droppedBytes) / (droppedBytes + liveBytes);
    }
    return freed;
  }

  /**
   * The bytes that a rewrite would free. Checkpoints and seals are excluded because the segments
   * that receive the live entries need them too. Counting them would cause endless rewriting.
   */
  get deadBytes(): number {
    return Math.max(0, this.#bytes - this.#liveBytes - this.#overheadBytes);
  }

  /** @param overheadBytes - the part of `bytes` used by any seal. */
  add(number: number, bytes: number, overheadBytes: number): void {
    if (this.#first === 0) this.#first = number;
    this.#last = number;
    this.#bytes += bytes;
    this.#overheadBytes += overheadBytes;
    this.#segments.set(number, {
      bytes,
      overheadBytes,
      headBytes: 0,
      liveRuns: 0,
      liveBytes: 0,
      droppedBytes: 0,
    });
  }

  /** Adds to the size of the active segment. */
  lengthen(bytes: number): void {
    const segment = this.#segments.get(this.#last);
    if (segment === undefined) return;
    segment.bytes += bytes;
    this.#bytes += bytes;
  }

  /** Counts more of a segment's bytes as overhead. */
  countOverhead(number: number, bytes: number): void {
    const segment = this.#segments.get(number);
    if (segment === undefined) return;
    segment.overheadBytes += bytes;
    this.#overheadBytes += bytes;
  }

  /** Counts a segment's header and checkpoint as overhead. */
  countHead(number: number, bytes: number): void {
    const segment = this.#segments.get(number);
    if (segment === undefined) return;
    segment.headBytes += bytes;
    this.countOverhead(number, bytes);
  }

  /**
   * Old checkpoints still list deleted topics and cursors, which a rewrite would leave out. As
   * overhead, those bytes would never cause one, and the log could stay full. So the part of each
   * head beyond `maxBytes`, the size of a new one, counts as dead.
   */
  capHeads(maxBytes: number): void {
    for (const [number, { headBytes }] of this.#segments) {
      if (headBytes > maxBytes) this.countHead(number, maxBytes - headBytes);
    }
  }

  /** Adjusts a segment's number of live runs by `runs`, which may be negative. */
  countRuns(number: number, runs: number): void {
    const segment = this.#segments.get(number);
    if (segment !== undefined) segment.liveRuns += runs;
  }

  /** Adjusts a segment's live bytes by `bytes`, which is negative for dropped entries. */
  countBytes(number: number, bytes: number): void {
    const segment = this.#segments.get(number);
    if (segment === undefined) return;
    segment.liveBytes += bytes;
    this.#liveBytes += bytes;
    if (bytes < 0) segment.droppedBytes -= bytes;
  }

  /** Corrects an estimate of a segment's live bytes by `bytes`. */
  correctBytes(number: number, bytes: number): void {
    const segment = this.#segments.get(number);
    if (segment === undefined) return;
    segment.liveBytes += bytes;
    segment.droppedBytes -= bytes;
    this.#liveBytes += bytes;
  }

  /** Returns the oldest segment if it is dead and not the active one, otherwise null. */
  removable(): number | null {
    if (this.#first === this.#last) return null;
    return this.#segments.get(this.#first)?.liveRuns === 0 ? this.#first : null;
  }

  /** The last segment of the dead prefix. Less than `first` if the oldest has live entries. */
  get deadTo(): number {
    let number = this.#first;
    while (number < this.#last && this.#segments.get(number)?.liveRuns === 0) number++;
    return number - 1;
  }

  /**
   * Returns the first segment that remains after removing the oldest until at most `bytes`, or only
   * the active segment, are left.
   */
  keptWithin(bytes: number): number {
    let number = this.#first;
    for (let left = this.#bytes; left > bytes && number < this.#last; number++)
      left -= this.#segments.get(number)?.bytes ?? 0;
    return number;
  }

  removeFirst(): void {
    const segment = this.#segments.get(this.#first);
    this.#bytes -= segment?.bytes ?? 0;
    this.#overheadBytes -= segment?.overheadBytes ?? 0;
    this.#liveBytes -= segment?.liveBytes ?? 0;
    this.#segments.delete(this.#first);
    this.#first++;
  }
}
