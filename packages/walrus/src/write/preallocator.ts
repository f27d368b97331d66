import { getErrorCode } from "@octopii/common";
import type { File } from "@octopii/interfaces";

const blockBytes = 4096;
const zeroBlock = new Uint8Array(64 * 1024);

/**
 * How much is written and synced at a time. Appends wait for that fsync, which takes three times as
 * long for a full MiB.
 */
const pieceBytes = 128 * 1024;

/** Preallocation ignores a full disk. The append that needs the space reports it. */
const diskFullCodes: ReadonlySet<unknown> = new Set(["ENOSPC", "EDQUOT", "EFBIG"]);

/**
 * Preallocates a segment by writing and syncing zeros ahead of the log's end. A small synced write
 * then changes neither the file size nor its block map, which saves a journal commit per fsync on
 * ext4 and XFS.
 */
export class Preallocator {
  readonly #aheadBytes: number;
  /** Filling starts when this much is left. */
  readonly #quarter: number;
  readonly #limit: number;
  readonly #file: Pick<File, "write" | "sync">;
  #end = 0;
  #start = 0;
  #filling: Promise<void> | null = null;
  /** Whether a caller waits in `settled()`. Filling then stops after the current piece. */
  #isAwaited = false;
  #failure: unknown = null;
  #stopped: boolean;

  /**
   * @param aheadBytes - how much to fill at a time. 0 disables preallocation.
   * @param limit - the offset at which to stop filling.
   */
  constructor(aheadBytes: number, limit: number, file: Pick<File, "write" | "sync">) {
    this.#aheadBytes = aheadBytes;
    this.#quarter = Math.floor(aheadBytes / 4);
    this.#limit = limit;
    this.#file = file;
    this.#stopped = aheadBytes === 0;
  }

  /** The offset up to which the file may have been filled. */
  get end(): number {
    return this.#end;
  }

  /** Whether a write that ends at `end` must wait for {@link settled}. */
  overlaps(end: number): boolean {
    return this.#failure !== null || (this.#filling !== null && end > this.#start);
  }

  /** Whether a caller must await {@link settled} to rule out a failed fsync. */
  get isUnsettled(): boolean {
    return this.#filling !== null || this.#failure !== null;
  }

  /**
   * Stops filling after the current piece. Rejects if an fsync failed, because it may have dropped
   * other writes too.
   */
  async settled(): Promise<void> {
    this.#isAwaited = true;
    await this.#filling;
    this.#isAwaited = false;
    if (this.#failure !== null) throw this.#failure;
  }

  /**
   * Starts filling if at most a quarter of `aheadBytes` is left after `position`.
   * @param frameBytes - the expected size of the next write.
   */
  keepAheadOf(position: number, frameBytes: number): void {
    if (this.#stopped || this.#filling !== null || this.#end - position > this.#quarter) return;
    // Leave a gap, so that the next append can run concurrently. Keep it short, because an append
    // that enters a new block of the gap pays for a journal commit.
    const gap = Math.min(this.#quarter, Math.max(blockBytes, frameBytes));
    const start = Math.max(this.#end, position + (this.#end > position ? 0 : gap));
    const end = Math.min(this.#limit, start + this.#aheadBytes);
    if (start >= end) return;
    this.#start = start;
    this.#filling = this.#fill(start, end).finally(() => {
      this.#filling = null;
    });
  }

  async #fill(from: number, to: number): Promise<void> {
    let isSyncing = false;
    try {
      for (let start = from; start < to && !this.#isAwaited; start = this.#end) {
        isSyncing = false;
        this.#start = start;
        this.#end = Math.min(to, start + pieceBytes);
        await this.#file.write(zeros(this.#end - start), start);
        isSyncing = true;
        await this.#file.sync();
      }
    } catch (error) {
      this.#stopped = true;

      // A failed fsync may have dropped the log's own writes, so it is fatal even on a full disk.
      if (isSyncing || !diskFullCodes.has(getErrorCode(error))) this.#failure = error;
    }
  }
}

function zeros(length: number): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  for (let left = length; left > 0; left -= zeroBlock.length)
    pieces.push(left >= zeroBlock.length ? zeroBlock : zeroBlock.subarray(0, left));
  return pieces;
}
