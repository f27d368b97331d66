import type { FileSystem } from "@octopii/interfaces";
import { getMinFreeBytes, minFreeInodes } from "../../options/min-free-space.ts";
import { CoreError } from "../../types/errors.ts";

interface Settings {
  readonly fileSystem: FileSystem;
  readonly minFreeBytes?: number | null;
}

type Space = Awaited<ReturnType<NonNullable<FileSystem["getSpace"]>>>;

/** Other programs use the disk too, so a claim is checked again after this many bytes. */
const maxUncheckedBytes = 1024 * 1024;

/** The space that one transfer has yet to use. */
export interface SpaceClaim {
  /**
   * Raises the claim to at least `bytes`.
   * @throws {CoreError} `NO_SPACE` unless all claims fit.
   */
  ensure(bytes: number): Promise<void>;
  spend(bytes: number): void;
  release(): void;
}

/**
 * One voter with less than `minFreeBytes` blocks the commands of the whole cluster. Files therefore
 * stop at twice that margin, and running transfers count with their full size.
 */
export class SpaceBudget {
  /** Set by a refusal. The clean-up resets it. */
  isShort = false;
  /** Returns the space that the next snapshot needs for the catalog and for the unsaved files. */
  getOwedBytes: () => number = () => 0;
  readonly #settings: Settings;
  readonly #path: string;
  #claimedBytes = 0;
  /** The total that all transfers have written. */
  #spentBytes = 0;
  /** Concurrent transfers share a measurement. */
  #measuring: Promise<{ space: Space | undefined; spentBefore: number }> | undefined;

  constructor(settings: Settings, path: string) {
    this.#settings = settings;
    this.#path = path;
  }

  /** @param isOwed - Whether it is for files from the log, whose space the others leave free. */
  claim(isOwed = false): SpaceClaim {
    let claimed = 0;
    let uncheckedBytes = Infinity;
    const set = (bytes: number): void => {
      this.#claimedBytes += bytes - claimed;
      claimed = bytes;
    };
    return {
      ensure: async (bytes) => {
        if (bytes <= claimed && uncheckedBytes < maxUncheckedBytes) return;
        this.#measuring ??= this.#measure();
        const { space, spentBefore } = await this.#measuring;
        // A write that ended during the measurement has left its claim, but may not be in it.
        const unseenBytes = this.#spentBytes - spentBefore;
        const othersBytes = unseenBytes + (isOwed ? 0 : this.getOwedBytes());
        if (space?.totalBytes) this.#check(space, Math.max(0, bytes - claimed) + othersBytes);
        set(Math.max(claimed, bytes));
        uncheckedBytes = 0;
      },
      spend: (bytes) => {
        this.#spentBytes += bytes;
        uncheckedBytes += bytes;
        set(Math.max(0, claimed - bytes));
      },
      release: () => set(0),
    };
  }

  async #measure(): Promise<{ space: Space | undefined; spentBefore: number }> {
    const spentBefore = this.#spentBytes;
    const space = await this.#settings.fileSystem.getSpace?.(this.#path).catch(() => undefined);
    this.#measuring = undefined;
    return { space, spentBefore };
  }

  #check({ freeBytes, totalBytes, totalInodes = 0, freeInodes = -1 }: Space, bytes: number): void {
    const marginBytes = Math.ceil(2 * getMinFreeBytes(this.#settings, totalBytes));
    const neededBytes = this.#claimedBytes + bytes;
    const minInodes = marginBytes === 0 ? 0 : 2 * Math.min(minFreeInodes, totalInodes / 10);
    const lacksInodes = freeInodes >= 0 && freeInodes < minInodes;
    if (neededBytes + marginBytes <= freeBytes && !lacksInodes) return;
    this.isShort = true;
    const problem = lacksInodes
      ? `only ${freeInodes} free inodes`
      : `${freeBytes} free bytes, but transfers need ${neededBytes}, and ${marginBytes} must stay free (twice minFreeBytes)`;
    const message = `Cannot store the file: ${this.#path} has ${problem}. Delete files, or add space. To delete unused uploads now, run "octopii data purge --ignore-grace".`;
    throw new CoreError("OCTOPII_NO_SPACE", message);
  }
}
