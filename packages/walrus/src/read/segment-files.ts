import type { File, FileSystem } from "@octopii/interfaces";
import { asWalrusError } from "../errors.ts";
import { readExactly } from "../files.ts";
import { segmentPath } from "../format/format.ts";

/** How many idle segment files stay open. */
const idleFiles = 16;

interface HeldSegment {
  /** Null until the first read. */
  file: Promise<File> | null;
  holders: number;
  /** Called when the last holder releases the segment. */
  onIdle: (() => void) | null;
}

/** Reference-counted read handles of segments. A held segment is neither closed nor removed. */
export class SegmentFiles {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  /** Least recently used first. */
  readonly #held = new Map<number, HeldSegment>();

  constructor(fileSystem: FileSystem, directory: string) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
  }

  path(number: number): string {
    return segmentPath(this.#directory, number);
  }

  /** Holds a segment synchronously. Pair each call with `release()`. */
  hold(number: number): HeldSegment {
    const segment = this.#held.get(number) ?? { file: null, holders: 0, onIdle: null };
    segment.holders++;
    this.#held.delete(number);
    this.#held.set(number, segment);
    return segment;
  }

  /** Reads a range of a segment, and holds the segment from the call until then. */
  async read(number: number, start: number, length: number): Promise<Uint8Array> {
    const path = this.path(number);
    try {
      const file = await this.#acquire(number);
      // Safe without zeroing: the buffer is either filled completely or discarded.
      const bytes = new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
      await readExactly(file, bytes, start, path);
      return bytes;
    } catch (error) {
      throw asWalrusError(error, "read", path);
    } finally {
      this.release(number);
    }
  }

  /** Holds a segment and opens its file. Pair each call with `release()`, even if opening fails. */
  #acquire(number: number): Promise<File> {
    const segment = this.hold(number);
    if (segment.file !== null) return segment.file;
    const file = this.#fileSystem.open(this.path(number), { mode: "read" });
    segment.file = file;
    file.catch(() => {
      if (segment.file === file) segment.file = null;
    });
    return file;
  }

  release(number: number): void {
    const segment = this.#held.get(number);
    if (segment === undefined) return;
    segment.holders--;
    if (segment.holders > 0) return;
    if (segment.onIdle !== null) segment.onIdle();
    else if (segment.file === null) this.#held.delete(number);
    this.#closeSurplus();
  }

  /** Waits until the segment has no holders, then closes its file. */
  async retire(number: number): Promise<void> {
    const segment = this.#held.get(number);
    if (segment === undefined) return;
    if (segment.holders > 0) {
      await new Promise<void>((resolve) => {
        segment.onIdle = resolve;
      });
    }
    if (this.#held.get(number) === segment) this.#held.delete(number);
    await closeQuietly(segment);
  }

  /** Waits for all holders, then closes everything. */
  async close(): Promise<void> {
    for (const number of [...this.#held.keys()]) await this.retire(number);
  }

  #closeSurplus(): void {
    for (const [number, segment] of this.#held) {
      if (this.#held.size <= idleFiles) return;
      if (segment.holders > 0 || segment.onIdle !== null) continue;
      this.#held.delete(number);
      void closeQuietly(segment);
    }
  }
}

/** Ignores errors: either the file never opened, or it was read-only and no data can be lost. */
async function closeQuietly(segment: HeldSegment): Promise<void> {
  await segment.file?.then((file) => file.close()).catch(() => undefined);
}
