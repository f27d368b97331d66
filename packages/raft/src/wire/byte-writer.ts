import { toDataView } from "@octopii/common";

/**
 * Data of at least this size is referenced as a separate chunk, which all followers share. Copying
 * less costs less than another write to a stream.
 */
const minChunkBytes = 1024;

/**
 * The initial buffer of every frame. Copying a frame out of it is much cheaper than allocating a
 * buffer and growing it, so it is large enough for an append of thousands of small entries.
 */
const scratch = new Uint8Array(1024 * 1024);
const scratchView = toDataView(scratch);

/**
 * Builds a frame as a few chunks. Fixed-width little-endian fields and small data are copied
 * together, and large data is referenced.
 */
export class ByteWriter {
  #buffer: Uint8Array;
  #view: DataView;
  #position = 0;
  readonly #chunks: Uint8Array[] = [];

  /**
   * @param buffer - the initial buffer, until the first large data. Writers share the default one,
   *   so finish a writer that uses it before creating the next.
   */
  constructor(buffer: Uint8Array = scratch) {
    this.#buffer = buffer;
    this.#view = buffer === scratch ? scratchView : toDataView(buffer);
  }

  u8(value: number): void {
    if (this.#position + 1 > this.#buffer.length) this.#grow(1);
    this.#buffer[this.#position++] = value;
  }

  u16(value: number): void {
    this.u8(value & 0xff);
    this.u8(value >>> 8);
  }

  u32(value: number): void {
    if (this.#position + 4 > this.#buffer.length) this.#grow(4);
    this.#view.setUint32(this.#position, value, true);
    this.#position += 4;
  }

  /** @param values - non-negative safe integers. */
  u64(...values: number[]): void {
    if (this.#position + 8 * values.length > this.#buffer.length) this.#grow(8 * values.length);
    for (let i = 0; i < values.length; i++, this.#position += 8) {
      // `setUint32` drops the fraction and keeps the low 32 bits, so neither half needs a mask.
      this.#view.setUint32(this.#position, values[i] as number, true);
      this.#view.setUint32(this.#position + 4, (values[i] as number) / 2 ** 32, true);
    }
  }

  bytes(data: Uint8Array): void {
    if (data.length >= minChunkBytes) {
      this.#endChunk();
      this.#chunks.push(data);
      return;
    }
    if (this.#position + data.length > this.#buffer.length) this.#grow(data.length);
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
    this.#view = scratchView;
    this.#position = 0;
  }

  #grow(bytes: number): void {
    const grown = new Uint8Array(Math.max(this.#buffer.length * 2, this.#position + bytes));
    grown.set(this.#buffer.subarray(0, this.#position));
    this.#buffer = grown;
    this.#view = toDataView(grown);
  }
}
