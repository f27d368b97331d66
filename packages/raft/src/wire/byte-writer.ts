import { writeU32, writeU64 } from "@octopii/common";

/** Data of at least this size is referenced as a separate chunk instead of being copied. */
const minChunkBytes = 16 * 1024;

/**
 * The initial buffer of every frame. Most frames are a few dozen bytes, so copying them out is much
 * cheaper than allocating a buffer and a view.
 */
const scratch = new Uint8Array(16 * 1024);

/**
 * Builds a frame as a few chunks. Fixed-width little-endian fields and small data are copied
 * together, and large data is referenced.
 */
export class ByteWriter {
  #buffer: Uint8Array;
  #position = 0;
  readonly #chunks: Uint8Array[] = [];

  /**
   * @param buffer - the initial buffer. Writers share the default one, so finish a writer that uses
   *   it before creating the next.
   */
  constructor(buffer: Uint8Array = scratch) {
    this.#buffer = buffer;
  }

  u8(value: number): void {
    this.#reserve(1);
    this.#buffer[this.#position++] = value;
  }

  u16(value: number): void {
    this.u8(value & 0xff);
    this.u8(value >>> 8);
  }

  u32(value: number): void {
    this.#reserve(4);
    writeU32(this.#buffer, this.#position, value);
    this.#position += 4;
  }

  /** @param value - a non-negative safe integer. */
  u64(value: number): void {
    this.#reserve(8);
    writeU64(this.#buffer, this.#position, value);
    this.#position += 8;
  }

  bytes(data: Uint8Array): void {
    if (data.length >= minChunkBytes) {
      this.#endChunk();
      this.#chunks.push(data);
      return;
    }
    this.#reserve(data.length);
    this.#buffer.set(data, this.#position);
    this.#position += data.length;
  }

  /** Returns the chunks in order. Do not use the writer afterwards. */
  finish(): Uint8Array[] {
    this.#endChunk();
    return this.#chunks;
  }

  #endChunk(): void {
    if (this.#position === 0) return;
    this.#chunks.push(
      this.#buffer === scratch
        ? scratch.slice(0, this.#position)
        : this.#buffer.subarray(0, this.#position),
    );
    this.#buffer = scratch;
    this.#position = 0;
  }

  #reserve(bytes: number): void {
    if (this.#position + bytes <= this.#buffer.length) return;
    const grown = new Uint8Array(Math.max(this.#buffer.length * 2, this.#position + bytes));
    grown.set(this.#buffer.subarray(0, this.#position));
    this.#buffer = grown;
  }
}
