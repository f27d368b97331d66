import type { File } from "@octopii/interfaces";

const ZEROS = new Uint8Array(64 * 1024);

/** So much is written and synced at a time: appends wait for the sync of it, for a whole filling of a MiB three times as long. */
const pieceBytes = 128 * 1024;

/** A full disk is not the filler's business: the append that needs the room says so. */
const harmless: ReadonlySet<unknown> = new Set(["ENOSPC", "EDQUOT", "EFBIG"]);

/**
 * Keeps the file of a segment filled with zeros, on stable storage, some way ahead of where the log ends. A small write that is synced
 * then changes bytes only, not the file's length and blocks, which on ext4 and XFS spares a commit of the file system's journal per sync.
 */
export class ZeroFill {
  readonly #aheadBytes: number;
  /** A filling starts when this much is left, and so far ahead of what is written meanwhile. */
  readonly #quarter: number;
  readonly #limit: number;
  readonly #file: File;
  #end = 0;
  #start = 0;
  #filling: Promise<void> | null = null;
  /** Whether somebody waits for the filling to end: then it ends with the piece at hand. */
  #isAwaited = false;
  #failure: unknown = null;
  #stopped: boolean;

  /** @param aheadBytes - how much to fill at a time; 0 for never. @param limit - the offset to which it is worth while. */
  constructor(aheadBytes: number, limit: number, file: File) {
    this.#aheadBytes = aheadBytes;
    this.#quarter = Math.floor(aheadBytes / 4);
    this.#limit = limit;
    this.#file = file;
    this.#stopped = aheadBytes === 0;
  }

  /** Up to where the file may have been filled. */
  get end(): number {
    return this.#end;
  }

  /** Whether bytes up to `end` may not be written before {@link settled}. */
  isInTheWayOf(end: number): boolean {
    return this.#failure !== null || (this.#filling !== null && end > this.#start);
  }

  /** Whether anybody has to wait for {@link settled} to know that no sync of zeros failed. */
  get isUnsettled(): boolean {
    return this.#filling !== null || this.#failure !== null;
  }

  /** Resolves when nothing is being filled, which is soon. Rejects if a sync failed: then nobody knows what else it was to sync. */
  async settled(): Promise<void> {
    this.#isAwaited = true;
    await this.#filling;
    this.#isAwaited = false;
    if (this.#failure !== null) throw this.#failure;
  }

  /** Starts to fill if a quarter or less is left beyond `position`. */
  keepAheadOf(position: number): void {
    if (this.#stopped || this.#filling !== null || this.#end - position > this.#quarter) return;
    // What is written while the file is being filled goes below, so that the two never meet.
    const start = Math.max(this.#end, position + (this.#end > position ? 0 : this.#quarter));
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
      const code = error instanceof Error && "code" in error ? error.code : undefined;
      if (isSyncing || !harmless.has(code)) this.#failure = error;
    }
  }
}

function zeros(length: number): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  for (let left = length; left > 0; left -= ZEROS.length)
    pieces.push(left >= ZEROS.length ? ZEROS : ZEROS.subarray(0, left));
  return pieces;
}
