import { readU32, writeU32 } from "./bytes.ts";
import { UnknownFormatError } from "./errors.ts";

/**
 * The most that is allocated up front for a declared length. Beyond it, the buffer grows as data
 * arrives.
 */
const maxPreallocatedBytes = 16 * 1024 * 1024;

/** Encodes the header of a list in a snapshot: `version u8, count u32`, little-endian. */
export function encodeListHeader(version: number, count: number): Uint8Array {
  const header = Uint8Array.of(version, 0, 0, 0, 0);
  writeU32(header, 1, count);
  return header;
}

/** Reads fixed-length fields from a stream of chunks with arbitrary boundaries. */
export class ChunkReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /**
   * Returns a copy of the next `length` bytes, or null at the end of the stream.
   * @throws {Error} if the stream ends partway through them.
   */
  async read(length: number): Promise<Uint8Array | null> {
    let bytes = new Uint8Array(Math.min(length, maxPreallocatedBytes));
    let filled = 0;
    while (filled < length) {
      if (this.#rest.length === 0 && !(await this.#next())) {
        if (filled === 0) return null;
        throw new Error(`The snapshot is truncated: it ends after ${filled} of ${length} bytes.`);
      }
      if (filled === bytes.length) {
        const grown = new Uint8Array(Math.min(length, 2 * filled));
        grown.set(bytes);
        bytes = grown;
      }
      const taken = this.#rest.subarray(0, bytes.length - filled);
      bytes.set(taken, filled);
      filled += taken.length;
      this.#rest = this.#rest.subarray(taken.length);
    }
    return bytes;
  }

  /** Returns the next byte without consuming it, or undefined at the end of the stream. */
  async peek(): Promise<number | undefined> {
    while (this.#rest.length === 0) if (!(await this.#next())) return undefined;
    return this.#rest[0];
  }

  /** Like {@link read}, but throws at the end of the stream. */
  async expect(length: number): Promise<Uint8Array> {
    const bytes = await this.read(length);
    if (bytes === null)
      throw new Error(`The snapshot is truncated: ${length} more bytes were expected.`);
    return bytes;
  }

  /**
   * Reads and returns a version byte. Throws unless it is between `oldest` and `expected`.
   * @param items - Names the data that follows, in the plural.
   */
  async expectVersion(items: string, expected: number, oldest: number = expected): Promise<number> {
    const version = (await this.expect(1))[0] as number;
    if (version >= oldest && version <= expected) return version;
    throw new UnknownFormatError(
      `The snapshot's ${items} have format ${version}, but this release reads format ${expected}. Run the release that wrote it.`,
    );
  }

  /** Reads a u32 count. A count above `max` means corruption, and throws. */
  async expectCount(items: string, max: number): Promise<number> {
    const count = readU32(await this.expect(4), 0);
    if (count <= max) return count;
    throw new Error(
      `The snapshot is corrupt: it declares ${count} ${items}, but the limit is ${max}.`,
    );
  }

  /** Yields the unread chunks. */
  async *remaining(): AsyncGenerator<Uint8Array, void, void> {
    if (this.#rest.length > 0) yield this.#rest;
    this.#rest = new Uint8Array(0);
    while (await this.#next()) {
      yield this.#rest;
      this.#rest = new Uint8Array(0);
    }
  }

  /** Stops reading and releases the underlying stream. */
  async end(): Promise<void> {
    await this.#chunks.return?.();
  }

  async #next(): Promise<boolean> {
    const next = await this.#chunks.next();
    if (next.done === true) return false;
    this.#rest = next.value;
    return true;
  }
}
