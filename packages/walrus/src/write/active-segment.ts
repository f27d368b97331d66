import type { LogFiles, LogStep } from "@octopii/system";
import type { FinishedFrame, FrameLocation } from "./frame-builder.ts";
import { Preallocator } from "./preallocator.ts";

/** Preallocation helps only frames up to this size. Larger ones are dominated by their own data. */
const smallFrameBytes = 64 * 1024;

export interface ActiveSegmentDependencies {
  readonly files: LogFiles;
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
  readonly #files: LogFiles;
  readonly #fill: Preallocator;
  /** A handle whose writes are durable on return (`O_DSYNC`). */
  readonly #durable: string;
  /** A handle whose writes need an explicit fsync. */
  readonly #plain: string;
  #end: number;
  #durableEnd: number;
  #previous: bigint;
  #used: boolean;

  /** The segment is usable once the steps of {@link planOpen} have run. */
  constructor(context: ActiveSegmentDependencies) {
    this.number = context.number;
    this.path = context.path;
    this.seed = context.seed;
    this.#files = context.files;
    this.#durable = `durable segment ${context.number}`;
    this.#plain = `segment ${context.number}`;
    this.#fill = new Preallocator(context.preallocateBytes, context.segmentBytes, {
      write: (buffers, position) => this.#files.write(this.#plain, buffers, position),
      sync: () => this.#files.run([["sync", this.#plain]]),
    });
    this.#end = context.end;
    this.#durableEnd = context.end;
    this.#previous = context.previous;
    this.#used = context.used;
  }

  /**
   * Returns the steps that open both handles up front, so that running out of file descriptors
   * later cannot poison the log.
   */
  planOpen(): LogStep[] {
    return [
      ["open", this.#durable, this.path, { mode: "readWrite", durableWrites: true }],
      ["open", this.#plain, this.path, { mode: "readWrite" }],
    ];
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
      return this.#files.write(this.#durable, frame.buffers, this.#end);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #writeInSteps({ buffers, byteLength }: FinishedFrame, durable: boolean): Promise<void> {
    if (this.#fill.overlaps(this.#end + byteLength)) await this.#fill.settled();
    // An `O_DSYNC` write makes only its own bytes durable. Earlier unsynced frames need an fsync.
    if (durable && this.#durableEnd === this.#end) {
      await this.#files.write(this.#durable, buffers, this.#end);
      // As in `#syncPlain`: a concurrent preallocation fsync may still fail and drop this write.
      if (this.#fill.isUnsettled) await this.#fill.settled();
    } else {
      await this.#files.write(this.#plain, buffers, this.#end);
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
    await this.#files.run([["sync", this.#plain]]);
  }

  /** Removes the preallocated zeros and makes all writes durable. */
  async trim(): Promise<void> {
    await this.#fill.settled();
    if (this.#fill.end <= this.#end) return this.sync();
    await this.#files.run(this.#planTrim(this.#end));
    this.#durableEnd = this.#end;
  }

  #planTrim(end: number): LogStep[] {
    return [
      ["truncate", this.#plain, end],
      ["sync", this.#plain],
    ];
  }

  /** Waits for preallocation, and returns the steps that append `seal` and close the segment. */
  async planSeal({ buffers, byteLength }: FinishedFrame): Promise<LogStep[]> {
    await this.#fill.settled();
    const steps: LogStep[] = [];
    // Sync first, so that a torn seal cannot affect the frames before it.
    if (this.unsyncedBytes > 0) steps.push(["sync", this.#plain]);
    steps.push(["write", this.#durable, buffers, this.#end]);
    const end = this.#end + byteLength;
    if (this.#fill.end > end) steps.push(...this.#planTrim(end));
    steps.push(["close", this.#durable], ["close", this.#plain]);
    return steps;
  }

  async close(): Promise<void> {
    await this.#fill.settled().catch(() => undefined);
    try {
      await this.#files.run([["close", this.#durable]]);
    } finally {
      await this.#files.run([["close", this.#plain]]);
    }
  }
}
