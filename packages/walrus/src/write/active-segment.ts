import type { File, FileSystem } from "@octopii/interfaces";
import type { FramePlace } from "./frame-builder.js";
import { ZeroFill } from "./zero-fill.js";

/** Frames up to this length are worth filling ahead for: longer ones spend their time on their own bytes. */
const smallFrameBytes = 64 * 1024;

/** What is known of a segment that is opened for writing. */
export interface ActiveSegmentParts {
  readonly fileSystem: FileSystem;
  readonly number: number;
  readonly path: string;
  readonly seed: bigint;
  readonly end: number;
  readonly previous: bigint;
  readonly used: boolean;
  /** How far ahead the file is filled with zeros, and how far at most. */
  readonly preallocateBytes: number;
  readonly segmentBytes: number;
}

/** The segment that is written to. One write or sync at a time; filling ahead goes on beside them. */
export class ActiveSegment {
  readonly number: number;
  readonly path: string;
  readonly seed: bigint;
  readonly #fill: ZeroFill;
  /** Every write to it is durable when it returns. */
  readonly #durable: File;
  /** Writes to it are not, until it is synced. */
  readonly #plain: File;
  #end: number;
  #durableEnd: number;
  #previous: bigint;
  #used: boolean;

  private constructor(parts: ActiveSegmentParts, durable: File, plain: File) {
    this.number = parts.number;
    this.path = parts.path;
    this.seed = parts.seed;
    this.#durable = durable;
    this.#plain = plain;
    this.#fill = new ZeroFill(parts.preallocateBytes, parts.segmentBytes, plain);
    this.#end = parts.end;
    this.#durableEnd = parts.end;
    this.#previous = parts.previous;
    this.#used = parts.used;
  }

  /** Opens all that the segment will ever need: a process that runs out of descriptors later must not lose its log by that. */
  static async open(parts: ActiveSegmentParts): Promise<ActiveSegment> {
    const { fileSystem, path } = parts;
    const durable = await fileSystem.open(path, { mode: "readWrite", durableWrites: true });
    try {
      return new ActiveSegment(parts, durable, await fileSystem.open(path, { mode: "readWrite" }));
    } catch (error) {
      await durable.close();
      throw error;
    }
  }

  /** Its length, zeros ahead left out: where the next frame goes. */
  get end(): number {
    return this.#end;
  }

  /** The checksum of its last frame. */
  get previous(): bigint {
    return this.#previous;
  }

  /** Whether it has any frame besides its head. */
  get used(): boolean {
    return this.#used;
  }

  /** The bytes that were written and are not on stable storage for certain. */
  get unsyncedBytes(): number {
    return this.#end - this.#durableEnd;
  }

  /** Where the next frame goes. */
  get place(): FramePlace {
    return {
      seed: this.seed,
      position: this.#end,
      previous: this.#previous,
      durable: this.#durableEnd,
    };
  }

  /** Writes a frame at the end. @param durable - it and all before it are on stable storage when this resolves. */
  async write(
    buffers: readonly Uint8Array[],
    byteLength: number,
    checksum: bigint,
    durable: boolean,
  ): Promise<void> {
    if (this.#fill.isInTheWayOf(this.#end + byteLength)) await this.#fill.settled();
    if (durable && this.#durableEnd === this.#end) {
      await this.#durable.write(buffers, this.#end);
      // As in #syncPlain: a sync of zeros may have been under way since before this was written, and fail only now.
      if (this.#fill.isUnsettled) await this.#fill.settled();
    } else {
      await this.#plain.write(buffers, this.#end);
      if (durable) await this.#syncPlain();
    }
    this.#end += byteLength;
    if (durable) this.#durableEnd = this.#end;
    this.#previous = checksum;
    this.#used = true;
    if (durable && byteLength <= smallFrameBytes) this.#fill.keepAheadOf(this.#end);
  }

  /** Everything that was written is on stable storage when this resolves. */
  async sync(): Promise<void> {
    const end = this.#end;
    if (this.#durableEnd === end) return;
    await this.#syncPlain();
    this.#durableEnd = end;
  }

  /** A sync of zeros that fails may take for clean what was written beside them, and the next one would succeed without it. */
  async #syncPlain(): Promise<void> {
    await this.#fill.settled();
    await this.#plain.sync();
  }

  /** Everything is on stable storage, and the file ends where the log does. */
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
