import type { Entry, Index } from "./raft.ts";

/** The approximate size of an entry without its data. */
const overheadBytes = 8;

/** Limits the bytes of committed entries that are being applied at once. */
export class ApplyWindow {
  readonly #maxBytes: number;
  #bytes = 0;
  #isPaused = false;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Returns how many of `entries` fit, at least one. */
  count(entries: readonly Entry[]): number {
    let bytes = this.#bytes;
    let count = 0;
    for (const entry of entries) {
      bytes += countBytes([entry]);
      if (bytes > this.#maxBytes && count > 0) break;
      count++;
    }
    return count;
  }

  /**
   * Reserves space for `entries`. @param committed - the last applicable index. @returns their
   * size.
   */
  reserve(entries: readonly Entry[], committed: Index): number {
    const bytes = countBytes(entries);
    this.#bytes += bytes;
    const last = entries[entries.length - 1];
    this.#isPaused =
      this.#bytes >= this.#maxBytes || (last !== undefined && last.index < committed);
    return bytes;
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
    this.#isPaused = this.#bytes >= this.#maxBytes;
  }
}

function countBytes(entries: readonly Entry[]): number {
  return entries.reduce((sum, { data }) => sum + data.length + overheadBytes, 0);
}
