import type { Clock } from "@octopii/interfaces";
import type { BackupMoment } from "../../types/backup.js";

/** About a quarter of an hour of constant writes. Older moments are thinned out. */
const maxMoments = 8_192;

/** A moment, and when it was recorded on the monotonic clock. */
type RecordedMoment = BackupMoment & { readonly recordedAt: number };

/**
 * Remembers by when each entry had been applied, because entries have no time of their own. A time
 * is never too early, so a restore to a time includes no later write.
 */
export class AppliedMoments {
  readonly #clock: Clock;
  #moments: RecordedMoment[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The last index that has been recorded, or 0. */
  get lastIndex(): number {
    return this.#moments.at(-1)?.index ?? 0;
  }

  record(index: number, revision: number): void {
    if (index <= this.lastIndex) return;
    const time = Math.ceil(this.#clock.wallTime());
    const count = this.#moments.push({ index, time, revision, recordedAt: this.#clock.now() });
    if (count > maxMoments)
      this.#moments = this.#moments.filter((_, at) => at % 2 === 1 || at >= maxMoments / 2);
  }

  /** Returns the first moment that includes `index`. */
  find(index: number): RecordedMoment | undefined {
    let [low, high] = [0, this.#moments.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#moments[middle] as RecordedMoment).index < index) low = middle + 1;
      else high = middle;
    }
    return this.#moments[low];
  }

  /**
   * Returns upper bounds of the time and the revision at `index`.
   * @throws if the index has not been recorded yet.
   */
  describe(index: number): BackupMoment {
    const found = this.find(index);
    if (found === undefined) throw new Error(`entry ${index} has not been applied`);
    return { index, time: found.time, revision: found.revision };
  }
}
