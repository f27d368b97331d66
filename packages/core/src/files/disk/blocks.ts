import { crc32 } from "node:zlib";
import { freeBytes, readU32, writeU32 } from "@octopii/common";
import type { File } from "@octopii/interfaces";
import { type FileContent, getTag } from "../../protocol/file-entry.ts";

// The file's SHA-256 cannot verify a range. In a copy, each block is therefore followed by its
// CRC-32, as a little-endian u32. The last block may be shorter.
//
// A reader that had to verify a whole block would have to hold it too. A copy of more than one
// piece therefore ends with a table, which has the value of the block's CRC after each piece, as a
// little-endian u32. The table only saves work: a reader can compute it from the block. Copies
// without it thus stay readable, and a release that does not know it reads the others.

export const blockBytes: number = 1024 * 1024;
export const pieceBytes: number = 64 * 1024;
export const piecesPerBlock: number = blockBytes / pieceBytes;
export const crcBytes = 4;
/** A reader loads the table for at most 16 MiB at a time. */
const maxLoadedCrcs = 256;
/** The size of each read with which a reader computes a block's part of the table. */
const scanBytes = 4 * pieceBytes;

/** The CRC covers the tag and the position, so that a block from another place does not pass. */
export const getInitialCrc = (tag: string, block: number): number => crc32(`${tag}/${block}`);

/** Returns the position in a copy of the content's byte at `offset`. */
const locate = (offset: number): number => offset + crcBytes * Math.floor(offset / blockBytes);

/** Returns the size of a copy. */
export function measureCopy(size: number): number {
  const pieces = Math.ceil(size / pieceBytes);
  return size + crcBytes * (pieces <= 1 ? 1 : Math.ceil(size / blockBytes) + pieces);
}

export function encodeTable(crcs: readonly number[]): Uint8Array {
  const table = new Uint8Array(crcBytes * crcs.length);
  for (const [piece, crc] of crcs.entries()) writeU32(table, crcBytes * piece, crc);
  return table;
}

/** Reads verified parts of one copy, in ascending order. Between two reads, it holds no content. */
export class BlockReader {
  readonly #copy: File;
  readonly #tag: string;
  readonly #size: number;
  readonly #end: number;
  /** A part of the table, which starts at the piece {@link #firstPiece}. */
  #table: Uint8Array = new Uint8Array(0);
  #firstPiece = 0;
  #hasTable = true;

  /** @param end - The offset before which the last read ends. */
  constructor(copy: File, { id, size }: FileContent, end: number) {
    this.#copy = copy;
    this.#tag = getTag(id);
    this.#size = size;
    this.#end = end;
  }

  /**
   * Returns the bytes from `start` to the end of at most `maxPieces` pieces, in a buffer of their
   * own. Returns null if they are damaged.
   */
  async read(start: number, maxPieces: number): Promise<Uint8Array | null> {
    const block = Math.floor(start / blockBytes);
    const first = Math.floor(start / pieceBytes);
    const blockEnd = Math.min(this.#size, (block + 1) * blockBytes);
    const wantedEnd = Math.min(blockEnd, this.#end, (first + maxPieces) * pieceBytes);
    const last = Math.ceil(wantedEnd / pieceBytes) - 1;
    const from = first * pieceBytes;
    const length = Math.min(blockEnd, (last + 1) * pieceBytes) - from;
    const endsBlock = from + length === blockEnd;
    const stored = Buffer.allocUnsafeSlow(length + (endsBlock ? crcBytes : 0));
    const [count] = await Promise.all([
      this.#copy.read(stored, locate(from)),
      from % blockBytes === 0 && endsBlock ? null : this.#loadTable(first, last),
    ]);
    if (count < stored.length) return null;
    const isIntact = (): boolean => {
      const before = from % blockBytes ? this.#getCrc(first - 1) : getInitialCrc(this.#tag, block);
      const after = endsBlock ? readU32(stored, length) : this.#getCrc(last);
      return before !== undefined && crc32(stored.subarray(0, length), before) === after;
    };
    if (!isIntact() && !((await this.#scanBlock(block, blockEnd)) && isIntact())) return null;
    return stored.subarray(start - from, wantedEnd - from);
  }

  #getCrc(piece: number): number | undefined {
    const at = crcBytes * (piece - this.#firstPiece);
    return at >= 0 && at + crcBytes <= this.#table.length ? readU32(this.#table, at) : undefined;
  }

  async #loadTable(first: number, last: number): Promise<void> {
    const isLoaded = [Math.max(0, first - 1), last].every((one) => this.#getCrc(one) !== undefined);
    if (!this.#hasTable || isLoaded) return;
    const pieces = Math.ceil(this.#size / pieceBytes);
    const firstPiece = Math.max(0, first - 1);
    const count = Math.min(maxLoadedCrcs, Math.ceil(this.#end / pieceBytes) - firstPiece);
    const table = new Uint8Array(crcBytes * count);
    const position = measureCopy(this.#size) - crcBytes * (pieces - firstPiece);
    this.#hasTable = (await this.#copy.read(table, position)) === table.length;
    if (!this.#hasTable) return;
    this.#table = table;
    this.#firstPiece = firstPiece;
  }

  /** Computes a block's part of the table. Returns false if the block is damaged. */
  async #scanBlock(block: number, blockEnd: number): Promise<boolean> {
    const buffer = Buffer.allocUnsafeSlow(scanBytes + crcBytes);
    const crcs: number[] = [];
    let crc = getInitialCrc(this.#tag, block);
    let storedCrc: number | undefined;
    for (let from = block * blockBytes; from < blockEnd; from += scanBytes) {
      const length = Math.min(scanBytes, blockEnd - from);
      const count = await this.#copy.read(buffer.subarray(0, length + crcBytes), locate(from));
      for (let at = 0; at < length; at += pieceBytes) {
        crc = crc32(buffer.subarray(at, Math.min(length, at + pieceBytes)), crc);
        crcs.push(crc);
      }
      storedCrc = count < length + crcBytes ? undefined : readU32(buffer, length);
    }
    freeBytes(buffer);
    if (crc !== storedCrc) return false;
    this.#table = encodeTable(crcs);
    this.#firstPiece = block * piecesPerBlock;
    return true;
  }
}
