import { toDataView } from "@octopii/common";
import type { File } from "@octopii/interfaces";

/** How much of a file is buffered at a time. */
export const windowBytes: number = 1024 * 1024;

/** Space reserved in front of read-ahead data, for a record that starts in the previous window. */
const headBytes = 128 * 1024;

/** A new value for the byte at a file offset. */
export interface BytePatch {
  readonly offset: number;
  readonly value: number;
}

/** A sliding view of a file that is read from front to back. */
export class ScanWindow {
  readonly size: number;
  readonly #file: Pick<File, "read">;
  readonly #onRead: ((offset: number) => void) | null;
  #buffer: Uint8Array;
  /** The buffer for reading ahead. Null disables read-ahead. */
  #spare: Uint8Array | null;
  #ahead: { readonly offset: number; readonly read: Promise<number> } | null = null;
  #bytes: Uint8Array;
  #view: DataView;
  #start = 0;
  #end = 0;
  #loads = 0;

  /**
   * @param buffer - at least `windowBytes` long, or as long as the file. Can be reused for the next
   *   file.
   * @param onRead - called with the offset reached after each read.
   * @param spare - enables read-ahead, and must be as long as `buffer`. Await {@link settled}
   *   before closing the file.
   */
  constructor(
    file: Pick<File, "read">,
    size: number,
    buffer: Uint8Array = new Uint8Array(Math.min(size, windowBytes)),
    onRead: ((offset: number) => void) | null = null,
    spare: Uint8Array | null = null,
  ) {
    this.#onRead = onRead;
    this.#file = file;
    this.size = size;
    this.#buffer = buffer;
    this.#spare = spare;
    this.#bytes = buffer.subarray(0, 0);
    this.#view = toDataView(this.#bytes);
  }

  /** The loaded bytes. A different array after each {@link load}. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  get view(): DataView {
    return this.#view;
  }

  /** Counts the calls to {@link load}. */
  get loads(): number {
    return this.#loads;
  }

  /** Whether bytes `[offset, offset + length)` of the file are in the window. */
  has(offset: number, length: number): boolean {
    return offset >= this.#start && offset + length <= this.#end;
  }

  /** Converts a file offset to an index into `bytes`. */
  at(offset: number): number {
    return offset - this.#start;
  }

  /** Moves the window to `offset`, and returns how many bytes it now holds. */
  async load(offset: number): Promise<number> {
    const kept = offset >= this.#start && offset < this.#end ? this.#end - offset : 0;
    const got = (await this.#takeAhead(offset, kept)) ?? (await this.#read(offset, kept));
    this.#view = toDataView(this.#bytes);
    this.#start = offset;
    this.#end = offset + got;
    this.#loads++;
    this.#onRead?.(this.#end);
    this.#readAhead();
    return got;
  }

  /** Returns a copy of `length` bytes at `offset`. Bytes past the end of the file are zero. */
  async copy(offset: number, length: number): Promise<Uint8Array> {
    await this.load(offset);
    const bytes = new Uint8Array(length);
    bytes.set(this.#bytes.subarray(0, length));
    return bytes;
  }

  /**
   * Returns a window on the first `size` bytes of the file as they would be after `patch`. Recovery
   * uses it to test whether restoring one bit makes a frame valid, without changing the file.
   */
  withPatch({ offset, value }: BytePatch, size: number): ScanWindow {
    const read = async (buffer: Uint8Array, position: number): Promise<number> => {
      const got = await this.#file.read(buffer, position);
      if (offset >= position && offset < position + got) buffer[offset - position] = value;
      return got;
    };
    return new ScanWindow({ read }, size);
  }

  /** Resolves when no read is in flight. */
  async settled(): Promise<void> {
    await this.#ahead?.read.catch(() => undefined);
  }

  async #read(offset: number, kept: number): Promise<number> {
    const buffer = this.#buffer;
    if (kept > 0) buffer.set(this.#bytes.subarray(this.#bytes.length - kept));
    const wanted = Math.min(buffer.length, this.size - offset) - kept;
    const got =
      wanted > 0 ? await this.#file.read(buffer.subarray(kept, kept + wanted), offset + kept) : 0;
    this.#bytes = buffer.subarray(0, kept + got);
    return kept + got;
  }

  /** Switches to the read-ahead buffer. Returns null if it does not hold the next bytes. */
  async #takeAhead(offset: number, kept: number): Promise<number | null> {
    const ahead = this.#ahead;
    const spare = this.#spare;
    if (ahead === null || spare === null) return null;
    this.#ahead = null;
    const isNext = offset + kept === ahead.offset && kept <= headBytes;
    const got = isNext ? await ahead.read : await ahead.read.catch(() => 0);
    if (!isNext) return null;
    const from = headBytes - kept;
    spare.set(this.#bytes.subarray(this.#bytes.length - kept), from);
    this.#spare = this.#buffer;
    this.#buffer = spare;
    this.#bytes = spare.subarray(from, headBytes + got);
    return kept + got;
  }

  #readAhead(): void {
    const spare = this.#spare;
    const offset = this.#end;
    if (spare === null || offset >= this.size || spare.length <= headBytes) return;
    const wanted = Math.min(spare.length - headBytes, this.size - offset);
    const read = this.#file.read(spare.subarray(headBytes, headBytes + wanted), offset);
    // The next `load()` reports a failure.
    read.catch(() => undefined);
    this.#ahead = { offset, read };
  }

  /** Returns the offset of the last non-zero byte at or after `from`, or null. */
  async lastNonZero(from: number): Promise<number | null> {
    let last: number | null = null;
    for (let offset = from; offset < this.size;) {
      const got = await this.load(offset);
      if (got === 0) break;
      const length = lengthWithoutZeros(this.#bytes);
      if (length > 0) last = offset + length - 1;
      offset += got;
    }
    return last;
  }
}

const zeros = Buffer.alloc(4096);

/**
 * Returns the length without trailing zeros. Compares in blocks, because a preallocated log has 1
 * MiB of them.
 */
function lengthWithoutZeros(bytes: Uint8Array): number {
  let length = bytes.length;
  while (length >= zeros.length && zeros.equals(bytes.subarray(length - zeros.length, length)))
    length -= zeros.length;
  while (length > 0 && bytes[length - 1] === 0) length--;
  return length;
}
