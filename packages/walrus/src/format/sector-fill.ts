/** The smallest unit that a disk writes atomically. */
export const sectorBytes = 512;

/** The weighted sum is stored in 24 bits. */
export const weightedFillModulus = 0x100_0000;

/**
 * Measures where the non-zero bytes of a frame's body end in each sector. An interrupted write
 * leaves zeros, but a payload may contain zeros too, so the frame header records this measure.
 *
 * A piece is the part of the body in one sector. Its fill is its length without trailing zeros.
 * Measuring usually reads one byte per sector.
 */
export class SectorFill {
  /** The sum of the fills. */
  fill = 0;
  /** The sum of each fill times its sector number. It locates a change in a single piece. */
  weightedFill = 0;
  /** The number of pieces that are not all zeros. */
  filledPieces = 0;
  #position: number;
  /** The offset after the last non-zero byte of the current piece, or the piece's start. */
  #filledTo: number;
  #isBlank = true;

  /** @param position - the file offset of the body. */
  constructor(position: number) {
    this.#position = position;
    this.#filledTo = position;
  }

  /** Adds the next bytes of the body, `bytes[from]` to `bytes[to - 1]`. */
  add(bytes: Uint8Array, from: number, to: number): void {
    for (let at = from; at < to;) {
      const position = this.#position;
      const room = sectorBytes - (position % sectorBytes);
      const end = Math.min(to, at + room);
      let last = end;
      while (last > at && bytes[last - 1] === 0) last--;
      if (last > at) {
        const added = position + last - at - this.#filledTo;
        // The second factor is the sector number. `Math.imul` may wrap, since only 24 bits are
        // kept.
        const weight = Math.imul(added, (position + room) / sectorBytes - 1);
        this.fill += added;
        this.weightedFill = (this.weightedFill + weight) & (weightedFillModulus - 1);
        if (this.#isBlank) this.filledPieces++;
        this.#filledTo += added;
        this.#isBlank = false;
      }
      this.#position += end - at;
      if (end - at === room) {
        this.#filledTo = this.#position;
        this.#isBlank = true;
      }
      at = end;
    }
  }
}

/** Returns the number of the sector that contains a file offset. */
export function getSector(offset: number): number {
  return Math.floor(offset / sectorBytes);
}
