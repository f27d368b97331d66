import type { File, FileSystem } from "@octopii/interfaces";
import type { FinishedFrame, FrameLocation } from "./frame-builder.js";
import { Preallocator } from "./preallocator.js";

/** Preallocation helps only frames up to this size. Larger ones are dominated by their own data. */
const smallFrameBytes = 64 * 1024;

export interface ActiveSegmentDependencies {
  readonly fileSystem: FileSystem;
  readonly number: number;
  readonly path: string;
  /** Seeds the checksums. It differs by log and segment, so a misdirected write is invalid. */
  readonly seed: bigint;
  readonly end: number;
  readonly previous: bigint;
  readonly used: boolean;
  readonly preallocateBytes: number;
  readonly segmentBytes: number;
}

/**
 * The segment being written. Allows one write or fsync at a time, concurrently with preallocation.
 */
export class ActiveSegment {
  readonly number: number;
  readonly path: string;
  readonly seed: bigint;
  readonly #fill: Preallocator;
  /** A handle whose writes are durable on return (`O_DSYNC`). */
  readonly #durable: File;
  /** A handle whose writes need an explicit fsync. */
  readonly #plain: File;
  #end: number;
  #durableEnd: number;
  #previous: bigint;
  #used: boolean;

  private constructor(context: ActiveSegmentDependencies, durable: File, plain: File) {
    this.number = context.number;
    this.path = context.path;
    this.seed = context.seed;
    this.#durable = durable;
    this.#plain = plain;
    this.#fill = new Preallocator(context.preallocateBytes, context.segmentBytes, plain);
    this.#end = context.end;
    this.#durableEnd = context.end;
    this.#previous = context.previous;
    this.#used = context.used;
  }

  /**
   * Opens both handles up front, so that running out of file descriptors later cannot poison the
   * log.
   */
  static async open(context: ActiveSegmentDependencies): Promise<ActiveSegment> {
    const { fileSystem, path } = context;
    const durable = await fileSystem.open(path, { mode: "readWrite", durableWrites: true });
    try {
      return new ActiveSegment(
        context,
        durable,
        await fileSystem.open(path, { mode: "readWrite" }),
      );
    } catch (error) {
      await durable.close();
      throw error;
    }
  }

  /** The offset of the next frame: the file length without preallocated zeros. */
  get end(): number {
    return this.#end;
  }

  /** The checksum of its last frame. */
  get previous(): bigint {
    return this.#previous;
  }

  /** Whether it has a frame after its first, the checkpoint that lists all topics and cursors. */
  get used(): boolean {
    return this.#used;
  }

  /** The bytes written but not yet known to be durable. */
  get unsyncedBytes(): number {
    return this.#end - this.#durableEnd;
  }

  /** Where the next frame goes. */
  get location(): FrameLocation {
    return {
      seed: this.seed,
      position: this.#end,
      previous: this.#previous,
      durable: this.#durableEnd,
    };
  }

  /**
   * Writes a frame at the end. The caller must then call {@link advance}.
   * @param durable - whether this and all earlier frames must be durable on return.
   */
  write(frame: FinishedFrame, durable: boolean): Promise<void> {
    // Only `advance()` starts preallocation, so none can start during the write.
    if (!durable || this.#durableEnd < this.#end || this.#fill.isUnsettled)
      return this.#writeInSteps(frame, durable);
    try {
      return this.#durable.write(frame.buffers, this.#end);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #writeInSteps({ buffers, byteLength }: FinishedFrame, durable: boolean): Promise<void> {
    if (this.#fill.overlaps(this.#end + byteLength)) await this.#fill.settled();
    // An `O_DSYNC` write makes only its own bytes durable. Earlier unsynced frames need an fsync.
    if (durable && this.#durableEnd === this.#end) {
      await this.#durable.write(buffers, this.#end);
      // As in `#syncPlain`: a concurrent preallocation fsync may still fail and drop this write.
      if (this.#fill.isUnsettled) await this.#fill.settled();
    } else {
      await this.#plain.write(buffers, this.#end);
      if (durable) await this.#syncPlain();
    }
  }

  /** Moves the end past a frame that {@link write} has written. */
  advance({ byteLength, checksum }: FinishedFrame, durable: boolean): void {
    this.#end += byteLength;
    if (durable) this.#durableEnd = this.#end;
    this.#previous = checksum;
    this.#used = true;
    if (durable && byteLength <= smallFrameBytes) this.#fill.keepAheadOf(this.#end, byteLength);
  }

  /** Makes all writes durable. */
  async sync(): Promise<void> {
    const end = this.#end;
    if (this.#durableEnd === end) return;
    await this.#syncPlain();
    this.#durableEnd = end;
  }

  /**
   * Waits for preallocation first. If its fsync fails, the kernel may mark our pages clean, and our
   * fsync would then succeed without writing them.
   */
  async #syncPlain(): Promise<void> {
    await this.#fill.settled();
    await this.#plain.sync();
  }

  /** Removes the preallocated zeros and makes all writes durable. */
  async trim(): Promise<void> {
    await this.#fill.settled();
    const cuts = this.#fill.end > this.#end;
    if (cuts) {
      await this.#plain.truncate(this.#end);
      await this.#plain.sync();
      this.#durableEnd = this.#end;
    } else await this.sync();
  }

  async close(): Promise<void> {
    await this.#fill.settled().catch(() => undefined);
    try {
      await this.#durable.close();
    } finally {
      await this.#plain.close();
    }
  }
}
