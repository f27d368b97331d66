import { createLocalError } from "../error-details.js";
import { LaneError } from "../errors.js";
import type { BasisFile } from "./basis-file.js";

/** The destination of an incoming transfer. Calls must not overlap. */
export interface Target {
  /** The partial file of an earlier attempt, or null. */
  readonly basis: BasisFile | null;
  /**
   * Appends `data`, which the caller owns and must not modify until the promise settles.
   * @param isCopy - Whether the data was copied from the basis file.
   */
  write(data: Uint8Array, isCopy: boolean): Promise<void>;
  /**
   * Commits the complete, verified content.
   * @throws {LaneError} `STORAGE_FAILED`, `EXISTS`
   */
  publish(): Promise<void>;
  /**
   * Discards the received data, or keeps it for resumption if `reason` is an interruption. Never
   * rejects, and does nothing after {@link publish}.
   */
  abandon(reason: unknown): Promise<void>;
}

/** Limits the total size of concurrent transfers into memory. */
export class MemoryBudget {
  readonly #maxBytes: number;
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** @throws {LaneError} `BUSY` */
  reserve(bytes: number): void {
    if (this.#bytes + bytes > this.#maxBytes) {
      const message = `Cannot receive ${bytes} bytes into memory: ${this.#bytes} of ${this.#maxBytes} bytes are in use (maxMemoryTotalBytes).`;
      throw createLocalError(
        "OCTOPII_LANE_BUSY",
        message,
        "the receiver has reached its memory limit; retry later",
      );
    }
    this.#bytes += bytes;
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
  }
}

/** Receives a transfer into a buffer. */
export class MemoryTarget implements Target {
  readonly basis = null;
  readonly data: Uint8Array;
  readonly #budget: MemoryBudget;
  #randomView = 0;
  #isFinished = false;

  /** @throws {LaneError} `BUSY`, `TOO_LARGE` */
  constructor(size: number, budget: MemoryBudget) {
    budget.reserve(size);
    this.#budget = budget;
    try {
      this.data = new Uint8Array(size);
    } catch (error) {
      budget.release(size);
      throw new LaneError(
        "OCTOPII_LANE_TOO_LARGE",
        `Failed to allocate ${size} bytes. Receive the transfer into a file instead.`,
        { cause: error },
      );
    }
  }

  async write(data: Uint8Array): Promise<void> {
    this.data.set(data, this.#randomView);
    this.#randomView += data.length;
  }

  async publish(): Promise<void> {
    this.#release();
  }

  async abandon(): Promise<void> {
    this.#release();
  }

  #release(): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#budget.release(this.data.length);
  }
}
