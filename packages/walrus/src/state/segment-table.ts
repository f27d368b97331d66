/** One segment, in numbers. */
export interface Segment {
  bytes: number;
  /** Those of its head and its seal, which every segment has, whatever lives in it. */
  frameworkBytes: number;
  /** How many runs of live entries, over all topics, lie in it. */
  liveRuns: number;
  /** The bytes of live entries in it, roughly. */
  liveBytes: number;
  /** Those of entries in it that were live and are not any more. */
  goneBytes: number;
}

/** The segments that exist, and what in them is still live. Their numbers are contiguous. */
export class SegmentTable {
  readonly #segments = new Map<number, Segment>();
  #first = 0;
  #last = 0;
  #bytes = 0;
  #frameworkBytes = 0;
  #liveBytes = 0;
  /** By how much {@link liveBytes} may be wrong at most: the bytes of runs that were cut, and estimated, since somebody last had them counted. */
  doubtfulBytes = 0;

  /** The lowest number; 0 if there are none. */
  get first(): number {
    return this.#first;
  }

  /** The number of the segment that is written to; 0 if there are none. */
  get last(): number {
    return this.#last;
  }

  get(number: number): Readonly<Segment> | undefined {
    return this.#segments.get(number);
  }

  get count(): number {
    return this.#segments.size;
  }

  /** The bytes of all of them. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The bytes of live entries in all of them, roughly while there are {@link doubtfulBytes}: then some that were cut away were taken for as long as those beside them. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /**
   * The part of {@link deadBytes} that entries have left which are gone, with their share of frames and of what else stands between entries.
   * The rest goes with the entries beside it. Of a segment that was sealed before the log was opened, only those that went after its seal are
   * known. Looks at every segment.
   */
  get freedBytes(): number {
    let freed = 0;
    for (const { bytes, frameworkBytes, goneBytes, liveBytes } of this.#segments.values()) {
      if (goneBytes > 0) freed += ((bytes - frameworkBytes) * goneBytes) / (goneBytes + liveBytes);
    }
    return freed;
  }

  /**
   * The bytes that would not be written again with what is live. Heads and seals are none of them: they come again in whatever segment takes
   * the live entries, and a log that took them for waste would rewrite itself for ever.
   */
  get deadBytes(): number {
    return Math.max(0, this.#bytes - this.#liveBytes - this.#frameworkBytes);
  }

  /** @param frameworkBytes - how many of `bytes` are its head, and its seal if it has one. */
  add(number: number, bytes: number, frameworkBytes: number): void {
    if (this.#first === 0) this.#first = number;
    this.#last = number;
    this.#bytes += bytes;
    this.#frameworkBytes += frameworkBytes;
    this.#segments.set(number, { bytes, frameworkBytes, liveRuns: 0, liveBytes: 0, goneBytes: 0 });
  }

  /** The segment that is written to has become longer. */
  lengthen(bytes: number): void {
    const segment = this.#segments.get(this.#last);
    if (segment === undefined) return;
    segment.bytes += bytes;
    this.#bytes += bytes;
  }

  /** So many more of a segment's bytes are its head or seal. */
  countFramework(number: number, bytes: number): void {
    const segment = this.#segments.get(number);
    if (segment === undefined) return;
    segment.frameworkBytes += bytes;
    this.#frameworkBytes += bytes;
  }

  /** A run of live entries lies in the segment; more runs, or fewer. */
  countRuns(number: number, runs: number): void {
    const segment = this.#segments.get(number);
    if (segment !== undefined) segment.liveRuns += runs;
  }

  /** Live entries of so many bytes were added to the segment, or are not live any more. */
  countBytes(number: number, bytes: number): void {
    const segment = this.#segments.get(number);
    if (segment === undefined) return;
    segment.liveBytes += bytes;
    this.#liveBytes += bytes;
    if (bytes < 0) segment.goneBytes -= bytes;
  }

  /** An estimate of the live bytes in the segment was too low by so many, or too high. */
  correctBytes(number: number, bytes: number): void {
    const segment = this.#segments.get(number);
    if (segment === undefined) return;
    segment.liveBytes += bytes;
    segment.goneBytes -= bytes;
    this.#liveBytes += bytes;
  }

  /** The oldest segment, if nothing in it is live and it is not the one that is written to; otherwise null. */
  removable(): number | null {
    if (this.#first === this.#last) return null;
    return this.#segments.get(this.#first)?.liveRuns === 0 ? this.#first : null;
  }

  /** The number of the last segment up to which nothing is live in any; less than `first` if the oldest has something. */
  get deadTo(): number {
    let number = this.#first;
    while (number < this.#last && this.#segments.get(number)?.liveRuns === 0) number++;
    return number - 1;
  }

  /** The number of the first segment that stays if the oldest go until `bytes` are left, or only the one that is written to. */
  keptWithin(bytes: number): number {
    let number = this.#first;
    for (let left = this.#bytes; left > bytes && number < this.#last; number++)
      left -= this.#segments.get(number)?.bytes ?? 0;
    return number;
  }

  removeFirst(): void {
    const segment = this.#segments.get(this.#first);
    this.#bytes -= segment?.bytes ?? 0;
    this.#frameworkBytes -= segment?.frameworkBytes ?? 0;
    this.#liveBytes -= segment?.liveBytes ?? 0;
    this.#segments.delete(this.#first);
    this.#first++;
  }
}
