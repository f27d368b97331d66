import type { FileSystem } from "@octopii/interfaces";
import { getMinFreeBytes, minFreeInodes } from "../../options/min-free-space.js";
import { CoreError } from "../../types/errors.js";

interface Settings {
  readonly fileSystem: FileSystem;
  readonly minFreeBytes?: number | null;
}

type Space = Awaited<ReturnType<NonNullable<FileSystem["getSpace"]>>>;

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
  readonly #settings: Settings;
  readonly #path: string;
  #claimedBytes = 0;
  /** Concurrent transfers share a measurement. */
  #measuring: Promise<Space | undefined> | undefined;

  constructor(settings: Settings, path: string) {
    this.#settings = settings;
    this.#path = path;
  }

  claim(): SpaceClaim {
    let claimed = 0;
    const set = (bytes: number): void => {
      this.#claimedBytes += bytes - claimed;
      claimed = bytes;
    };
    return {
      ensure: async (bytes) => {
        const space = await this.#measure();
        if (space?.totalBytes) this.#check(space, Math.max(0, bytes - claimed));
        set(Math.max(claimed, bytes));
      },
      spend: (bytes) => set(Math.max(0, claimed - bytes)),
      release: () => set(0),
    };
  }

  #measure(): Promise<Space | undefined> | undefined {
    this.#measuring ??= this.#settings.fileSystem
      .getSpace?.(this.#path)
      .catch(() => undefined)
      .finally(() => {
        this.#measuring = undefined;
      });
    return this.#measuring;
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
    const message = `Cannot store the file: ${this.#path} has ${problem}. Delete files, or add space.`;
    throw new CoreError("OCTOPII_NO_SPACE", message);
  }
}
