import type { Logger } from "@octopii/interfaces";
import { isWalrusError } from "../errors.js";
import type { IndexCache } from "../read/index-cache.js";
import type { LogState } from "../state/log-state.js";
import type { AppendAdmission } from "../write/append-admission.js";
import type { DiskBudget } from "../write/disk-budget.js";
import { isOldestWorthMoving } from "./oldest-segment.js";
import type { Rewriter } from "./rewriter.js";
import { SegmentRemover, type SegmentRemoverParts } from "./segment-remover.js";

/** The share of dead bytes, of whatever kind, that is moved for as soon as an append waits for room: in a short log any whole segment. */
const deadRatioWhenWaitedFor = 1 / 8;
/** How far the places of cursors may take the log over its limit. Less would cost more: the whole log is gone through to give them back. */
const overRatio = 1 / 16;

/** What the reclaimer works with. */
export interface ReclaimerParts extends SegmentRemoverParts {
  readonly logger: Logger | null;
  readonly index: IndexCache;
  readonly admission: AppendAdmission;
  readonly budget: DiskBudget;
  readonly rewriter: Rewriter;
  /** Wakes the writer. */
  readonly kick: () => void;
  /** Whether the log failed: then nothing is changed any more. */
  readonly isPoisoned: () => boolean;
  /** Whether it is being closed: then what is dead still goes, and nothing else is begun. */
  readonly isClosing: () => boolean;
  /** Whether all that was written is on stable storage. */
  readonly isSynced: () => boolean;
}

/**
 * Gives disk back: removes the oldest segments while nothing in them is live, moves what little is live in the oldest to the end of the log
 * when it holds up too much, and drops the oldest entries where the budget says so. One step at a time, beside the appends.
 */
export class Reclaimer {
  readonly #parts: ReclaimerParts;
  readonly #remover: SegmentRemover;
  #running: Promise<void> | null = null;
  /** The last segment there was when a step failed: it is tried again when there is another, or an append was refused that needs it. */
  #failedAt = 0;
  /** Up to which segment it is on stable storage that nothing is live. */
  #deadTo = 0;

  constructor(parts: ReclaimerParts) {
    this.#parts = parts;
    this.#remover = new SegmentRemover(parts);
  }

  /** Starts to reclaim if there is something to gain. Cheap if there is not. */
  consider(): void {
    if (this.#running !== null || !this.#isDue()) return;
    this.#running = this.#run().then((failure) => {
      this.#running = null;
      // What came up behind the last look: nobody else may ever ask for it.
      if (failure === null) this.consider();
      this.#parts.budget.serve(failure);
    });
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** Resolves when nothing is being reclaimed. */
  async settled(): Promise<void> {
    while (this.#running !== null) await this.#running;
  }

  #isDue(): boolean {
    const { state, budget, isPoisoned, isClosing } = this.#parts;
    if (isPoisoned() || (state.segments.last === this.#failedAt && budget.lackingBytes === 0))
      return false;
    return (
      state.segments.removable() !== null ||
      (!isClosing() &&
        (this.#isOverBudget() || this.#isWasteful() || this.#isInDoubt() || this.#isOldestWanted()))
    );
  }

  #isOverBudget(): boolean {
    const { config, state } = this.#parts;
    return (
      config.maxDiskBytes !== null &&
      config.whenFull === "evict" &&
      state.segments.bytes > config.maxDiskBytes &&
      hasOlder(state)
    );
  }

  /** Whether it is worth moving what is live in the oldest segment, so that dead entries go. */
  #isWasteful(deadBytes: number = this.#parts.state.segments.deadBytes): boolean {
    const { budget, config, state } = this.#parts;
    const { segmentBytes, maxDiskBytes, rewriteAtDeadRatio } = config;
    const { bytes } = state.segments;
    if (deadBytes < segmentBytes) return false;
    const { lackingBytes } = budget;
    // Whoever waits may wait for ever if this is not done. But what stands between the entries of a queue goes with them, soon and for nothing.
    if (lackingBytes > 0 && deadBytes >= lackingBytes) {
      if (deadBytes > bytes * deadRatioWhenWaitedFor || state.segments.freedBytes >= segmentBytes)
        return true;
    }
    if (!hasOlder(state)) return false;
    const overBytes = bytes - (maxDiskBytes ?? Number.POSITIVE_INFINITY);
    if (Math.min(overBytes, deadBytes) > Math.max(segmentBytes, bytes * overRatio)) return true;
    return deadBytes > Math.max(2 * segmentBytes, bytes * rewriteAtDeadRatio);
  }

  /** Whether there may be more to gain than the estimates say. Unless somebody waits, less than a segment is not worth reading indexes for. */
  #isInDoubt(): boolean {
    const { budget, config, state } = this.#parts;
    const { deadBytes, doubtfulBytes } = state.segments;
    if (budget.lackingBytes > 0) return doubtfulBytes > 0;
    return doubtfulBytes >= config.segmentBytes && this.#isWasteful(deadBytes + doubtfulBytes);
  }

  /** Whether somebody waits for room that the oldest segment has, though the log is not wasteful. */
  #isOldestWanted(): boolean {
    const { budget, config, state } = this.#parts;
    return budget.lackingBytes > 0 && isOldestWorthMoving(state.segments, config.segmentBytes);
  }

  /** Gives why it could not go on; null if nothing was in the way. */
  async #run(): Promise<unknown> {
    try {
      while (this.#isDue()) {
        if (this.#parts.state.segments.removable() !== null) await this.#removeOldest();
        else if (this.#isOverBudget()) await this.#makeRoom();
        else if (!this.#isWasteful() && this.#isInDoubt()) await this.#count();
        else if (hasOlder(this.#parts.state)) await this.#rewriteOldest();
        else await this.#beginSegment();
      }
      return null;
    } catch (error) {
      this.#failedAt = this.#parts.state.segments.last;
      const { logger, config } = this.#parts;
      if (!isWalrusError(error, "OCTOPII_WALRUS_CLOSED"))
        logger?.warn(
          { error, directory: config.directory },
          "walrus could not give disk back; it will try again with the next segment, or when an append needs the room",
        );
      return error;
    }
  }

  /** What made a segment removable must be durable before it goes; the segments after it restate all that it said of topics and cursors. */
  async #removeOldest(): Promise<void> {
    const { budget, state, logger } = this.#parts;
    const number = state.segments.removable();
    if (number === null) return;
    await this.#remover.removeLeftOver();
    if (number > this.#deadTo) await this.#syncDead();
    if (!(await this.#remover.removeOldest())) return;
    budget.serve();
    logger?.debug({ segment: number }, "walrus removed a segment");
  }

  /** One sync for all that are dead by now: under load a segment may come with each. */
  async #syncDead(): Promise<void> {
    const { admission, kick, state, isSynced } = this.#parts;
    const { deadTo } = state.segments;
    if (!isSynced()) {
      const synced = admission.barrier(true);
      kick();
      await synced;
    }
    this.#deadTo = deadTo;
  }

  /** Drops what is live only where it does not do to move it, so that what is dead goes. */
  async #makeRoom(): Promise<void> {
    const { budget, config, isClosing, logger, state } = this.#parts;
    try {
      if (state.segments.doubtfulBytes > 0) await this.#count();
      // Moving may be slower than the appends beside it.
      if (!budget.isOutrun && this.#isWasteful()) return await this.#rewriteOldest();
    } catch (error) {
      if (isClosing()) return;
      logger?.warn(
        { error, directory: config.directory },
        "walrus could not move live entries, and drops the oldest instead",
      );
    }
    if (this.#isOverBudget() && !isClosing()) await this.#evict();
  }

  /** Drops the entries of as many of the oldest segments as are too many, all at once. */
  async #evict(): Promise<void> {
    const { config, state, admission, kick, logger } = this.#parts;
    const kept = state.segments.keptWithin(config.maxDiskBytes ?? Number.POSITIVE_INFINITY);
    const places = [...state.topics()].flatMap((topic) => {
      const last = topic.runs.findLast(({ table }) => table.segment < kept);
      const first = admission.bounds(topic.name)?.first ?? 0;
      // An end that is being cut just now: what takes its place is new, and has the indexes of what is old.
      const index = Math.min(last?.next ?? 0, admission.cuts.lowest(topic.name));
      return index <= first ? [] : [{ topic: topic.name, index }];
    });
    const evicted = admission.dropFront(places, true);
    kick();
    await evicted;
    logger?.info(
      { before: kept, topics: places.length },
      "walrus dropped the oldest entries: the log is over maxDiskBytes",
    );
  }

  /** Counts what was estimated, so that nobody is refused or left waiting, and nothing is dropped or kept, by an estimate. */
  async #count(): Promise<void> {
    const { budget, index, isClosing, state } = this.#parts;
    const { doubtfulBytes } = state.segments;
    state.segments.doubtfulBytes = 0;
    try {
      for (const topic of state.topics()) {
        for (const run of topic.estimatedRuns()) {
          if (isClosing()) return;
          if (budget.isOutrun && this.#isOverBudget()) {
            state.segments.doubtfulBytes += doubtfulBytes;
            return;
          }
          topic.count(run, await index.places(run.table));
        }
      }
    } catch (error) {
      state.segments.doubtfulBytes += doubtfulBytes;
      throw error;
    }
  }

  async #rewriteOldest(): Promise<void> {
    const { admission, kick, state, rewriter, logger } = this.#parts;
    const oldest = state.segments.first;
    const moved = await rewriter.rewrite(oldest);
    if (moved > 0) {
      logger?.debug(
        { segment: oldest, entries: moved },
        "walrus moved live entries to the end of the log",
      );
      return;
    }
    // What is left there is being truncated just now.
    const applied = admission.barrier(false);
    kick();
    await applied;
  }

  /** All that is dead is in the segment that is written to: it can go once there is another. */
  async #beginSegment(): Promise<void> {
    const { admission, kick } = this.#parts;
    const begun = admission.beginSegment();
    kick();
    await begun;
  }
}

function hasOlder(state: LogState): boolean {
  return state.segments.first < state.segments.last;
}
