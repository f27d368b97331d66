import { getErrorCode } from "@octopii/common";
import { ioError, isWalrusError } from "../errors.ts";
import { frameHeaderBytes, segmentName, temporarySuffix } from "../format/format.ts";
import type { LogState } from "../state/log-state.ts";
import type { Segment, SegmentTable } from "../state/segment-table.ts";
import { isOutOfDescriptors, removeIfExists } from "../write/atomic-file.ts";
import type { LogWriter } from "../write/log-writer.ts";
import { type Rewriter, type RewriterDependencies, stepBytes } from "./rewriter.ts";

/**
 * The fraction of dead bytes at which the live entries of the oldest segment are rewritten to the
 * end of the log, provided more than two segments' worth is dead. One half
 * keeps the log within about twice its live size and rewrites an entry about once.
 *
 * While an append lacks space at `maxDiskBytes`, less is enough if it unblocks the append:
 * - one segment's worth of truncated entries;
 * - one segment's worth of any dead bytes, if that is also an eighth of the log (always true for
 *   up to eight segments);
 * - the oldest segment alone, if at most an eighth of it is live.
 *
 * Below that, the append waits for truncation or is rejected, because small gaps between live
 * entries do not justify rewriting a long log. Entries dropped before their segment was sealed
 * count as truncated until the log is closed, and as other dead bytes afterwards.
 */
const rewriteAtDeadRatio = 0.5;

/**
 * The dead fraction that triggers a rewrite while an append waits for space. In a short log, any
 * whole segment reaches it.
 */
const deadRatioWhenWaitedFor = 1 / 8;
/**
 * How far cursor records may push the log over its limit. A lower value costs more, because
 * reclaiming them rewrites the whole log.
 */
const overRatio = 1 / 16;
/** Fewer dead bytes are not worth a new segment. */
const minForcedBytes = 64 * 1024;

export interface ReclaimerDependencies extends RewriterDependencies {
  readonly writer: LogWriter;
  readonly rewriter: Rewriter;
}

/**
 * Frees disk space in the background, one step at a time. It removes the oldest segments once they
 * are dead, rewrites the live entries of the oldest segment when they pin too much space, and
 * evicts entries under `whenFull: "evict"`.
 *
 * An entry is live until it is truncated, or superseded by a rewritten copy. A segment is dead once
 * it has no live entry. Recovery reports a gap in the segment numbers as corruption, so only the
 * oldest segment can be removed. One live entry in it therefore keeps all later segments on disk,
 * until a rewrite copies that entry to the end of the log.
 */
export class Reclaimer {
  readonly #context: ReclaimerDependencies;
  /** The temporary file of a removed segment, if it could not be deleted yet. */
  #leftOver: string | null = null;
  #running: Promise<void> | null = null;
  /**
   * The active segment at the last failure. Reclaiming resumes with the next segment, or when an
   * append lacks space.
   */
  #failedAt = 0;
  /** Segments up to this number are dead, and the records that made them dead are durable. */
  #deadTo = 0;
  /** Segments up to this number are rewritten, however few dead bytes they have. */
  #forcedTo = -1;

  constructor(context: ReclaimerDependencies) {
    this.#context = context;
  }

  /** Starts reclaiming if there is space to gain. Cheap otherwise. */
  maybeStart(): void {
    if (this.#running !== null || !this.#isDue()) return;
    this.#running = this.#run().then((failure) => {
      this.#running = null;
      // Work may have come up since the last check, and no other call may trigger it.
      if (failure === null) this.maybeStart();
      this.#context.budget.admitWaiters(failure);
    });
  }

  /** Rewrites and removes all current segments, if that at least halves the log, or `always`. */
  async force(always: boolean): Promise<void> {
    const { segments } = this.#context.state;
    await this.settled();
    const deadBytes = segments.deadBytes + segments.uncertainBytes;
    if (!always && deadBytes <= Math.max(segments.bytes / 2, minForcedBytes)) return;
    this.#forcedTo = segments.last;
    this.#failedAt = 0;
    this.maybeStart();
    await this.settled();
    this.#forcedTo = -1;
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** Resolves when the reclaimer is idle. */
  async settled(): Promise<void> {
    while (this.#running !== null) await this.#running;
  }

  /** While the log closes, dead segments are still removed, but no other work starts. */
  #isDue(): boolean {
    const { state, budget, writer, isClosing } = this.#context;
    // A poisoned log must not be modified.
    if (writer.failure !== null) return false;
    if (state.segments.last === this.#failedAt && budget.lackingBytes === 0) return false;
    return (
      state.segments.removable() !== null ||
      (!isClosing() &&
        (this.#isOverBudget() ||
          this.#isWasteful() ||
          this.#needsRecount() ||
          this.#isOldestWanted()))
    );
  }

  #isOverBudget(): boolean {
    return this.#context.budget.excessBytes > 0 && hasOlder(this.#context.state);
  }

  /** Whether there are enough dead bytes to justify rewriting the oldest segment. */
  #isWasteful(deadBytes: number = this.#context.state.segments.deadBytes): boolean {
    const { budget, limits, state } = this.#context;
    const { segmentBytes, maxBytes } = limits;
    const { bytes } = state.segments;
    if (state.segments.first <= this.#forcedTo) return true;
    if (deadBytes < segmentBytes || !limits.hasRoomForRewrite) return false;
    const { lackingBytes } = budget;
    // Without a rewrite, a waiting append may wait indefinitely. But dead bytes between the entries
    // of a queue are soon freed with those entries at no cost.
    if (lackingBytes > 0 && deadBytes >= lackingBytes) {
      if (deadBytes > bytes * deadRatioWhenWaitedFor || state.segments.freedBytes >= segmentBytes)
        return true;
    }
    if (!hasOlder(state)) return false;
    // A full log still accepts cursor records, so it can grow past its limit with no append
    // waiting.
    const overBytes = bytes - (maxBytes ?? Number.POSITIVE_INFINITY);
    if (Math.min(overBytes, deadBytes) > Math.max(segmentBytes, bytes * overRatio)) return true;
    return deadBytes > Math.max(2 * segmentBytes, bytes * rewriteAtDeadRatio);
  }

  /**
   * Whether to read the indexes of sealed segments for exact sizes. If a segment's index is not in
   * memory, a truncation can only estimate the bytes that it frees, so more may be dead than is
   * known. An uncertainty of less than a segment justifies the reads only if an append is waiting.
   */
  #needsRecount(): boolean {
    const { budget, limits, state } = this.#context;
    const { deadBytes, uncertainBytes } = state.segments;
    if (budget.lackingBytes > 0) return uncertainBytes > 0;
    return uncertainBytes >= limits.segmentBytes && this.#isWasteful(deadBytes + uncertainBytes);
  }

  /**
   * Whether an append waits for space that the oldest segment can free, even if the log is not
   * wasteful.
   */
  #isOldestWanted(): boolean {
    const { budget, limits, state } = this.#context;
    if (budget.lackingBytes === 0 || !limits.hasRoomForRewrite) return false;
    return isOldestWorthMoving(state.segments, limits.segmentBytes);
  }

  /** Returns the error that stopped it, or null. */
  async #run(): Promise<unknown> {
    try {
      while (this.#isDue()) {
        if (this.#context.state.segments.removable() !== null) await this.#removeOldest();
        else if (this.#isOverBudget()) await this.#freeSpace();
        else if (!this.#isWasteful() && this.#needsRecount()) await this.#recount();
        else if (hasOlder(this.#context.state)) await this.#rewriteOldest();
        // The active segment can be removed only after it has a successor.
        else await this.#context.admission.beginSegment();
      }
      return null;
    } catch (error) {
      this.#failedAt = this.#context.state.segments.last;
      const { logger, config } = this.#context;
      if (!isWalrusError(error, "OCTOPII_WALRUS_CLOSED"))
        logger.warn(
          { error, directory: config.directory },
          "Failed to reclaim WAL space; retrying at the next segment or when an append needs space",
        );
      return error;
    }
  }

  /**
   * The truncation that made the segment dead may not be synced yet. If a power failure lost it
   * after the removal, the entries would be live again but in no file, and the log would not open.
   * The log is therefore synced first. The segment's topics and cursors need no copy, because the
   * checkpoint of each later segment repeats them.
   *
   * The removal is durable, so that a crash cannot leave a gap. The file is deleted only after its
   * rename is durable; see `removeTemporaries` for the reason.
   */
  async #removeOldest(): Promise<void> {
    const { budget, config, files, logFiles, logger, state, writer } = this.#context;
    const number = state.segments.first;
    await this.#removeLeftOver();
    if (number > this.#deadTo) await this.#syncDead();
    await files.retire(number);
    const lost = writer.findOwnershipError("failed");
    if (lost !== null) return writer.poison(lost);
    const removed = await this.#renameToTemporary(number);
    try {
      await logFiles.run([["syncDirectory", config.directory]]);
    } catch (error) {
      if (isOutOfDescriptors(error)) throw error;
      return writer.poison(ioError("sync the directory", config.directory, error, "failed"));
    }
    state.segments.removeFirst();
    this.#leftOver = removed;
    await this.#removeLeftOver();
    budget.admitWaiters();
    logger.debug({ segment: number }, "Removed WAL segment");
  }

  /** Renames a segment to its temporary name and returns the new path. */
  async #renameToTemporary(number: number): Promise<string> {
    const { config, fileSystem, files } = this.#context;
    const path = files.path(number);
    try {
      await fileSystem.rename(path, path + temporarySuffix);
    } catch (error) {
      // An earlier attempt may have succeeded even though it reported an error.
      const isGone = getErrorCode(error) === "ENOENT";
      if (
        !isGone ||
        !(await fileSystem.readDirectory(config.directory)).includes(
          segmentName(number) + temporarySuffix,
        )
      )
        throw error;
    }
    return path + temporarySuffix;
  }

  /**
   * Must succeed before another segment is removed. The file no longer counts towards the log's
   * size, so disk usage would otherwise grow unnoticed.
   */
  async #removeLeftOver(): Promise<void> {
    if (this.#leftOver === null) return;
    await removeIfExists(this.#context.fileSystem, this.#leftOver);
    this.#leftOver = null;
  }

  /**
   * Syncs the log once for all segments that are dead by now. Under load, the appends that share an
   * fsync may fill a new segment, so one fsync for each removal might never catch up.
   */
  async #syncDead(): Promise<void> {
    const { admission, state, writer } = this.#context;
    const { deadTo } = state.segments;
    if (writer.active.unsyncedBytes > 0) {
      await admission.barrier(true);
    }
    this.#deadTo = deadTo;
  }

  /** Evicts live entries only if a rewrite cannot free enough space. */
  async #freeSpace(): Promise<void> {
    const { budget, config, isClosing, logger, state } = this.#context;
    try {
      if (state.segments.uncertainBytes > 0) await this.#recount();
      // A rewrite adds bytes before it frees any, and concurrent appends may outpace it. Once the
      // log is far over its limit, evict instead.
      if (!budget.isFarOverLimit && this.#isWasteful()) return await this.#rewriteOldest();
    } catch (error) {
      if (isClosing()) return;
      logger.warn(
        { error, directory: config.directory },
        "Failed to rewrite live WAL entries; evicting the oldest instead",
      );
    }
    if (this.#isOverBudget() && !isClosing()) await this.#evict();
  }

  /** Drops the entries of enough old segments to get within the limit, in one batch. */
  async #evict(): Promise<void> {
    const { config, state, admission, logger } = this.#context;
    const kept = state.segments.keptWithin(config.maxDiskBytes ?? Number.POSITIVE_INFINITY);
    const locations = [...state.topics()].flatMap((topic) => {
      const last = topic.runs.findLast(({ table }) => table.segment < kept);
      const first = admission.bounds(topic.name)?.first ?? 0;
      // After a pending back truncation, new entries reuse the old indexes and must not be evicted.
      const index = Math.min(last?.next ?? 0, admission.truncations.lowest(topic.name));
      return index <= first ? [] : [{ topic: topic.name, index }];
    });
    await admission.dropFront(locations, true);
    logger.info(
      { before: kept, topics: locations.length },
      "Evicted the oldest WAL entries to stay within maxDiskBytes",
    );
  }

  /**
   * Replaces estimated sizes by exact ones, so that no append is rejected or blocked, and no entry
   * evicted or kept, because of an estimate.
   */
  async #recount(): Promise<void> {
    const { budget, reader, isClosing, state } = this.#context;
    const { uncertainBytes } = state.segments;
    state.segments.uncertainBytes = 0;
    try {
      for (const topic of state.topics()) {
        for (const run of topic.estimatedRuns()) {
          if (isClosing()) return;
          // Eviction must not wait for more reads. Some sizes remain estimates, so restore the
          // bound.
          if (budget.isFarOverLimit && this.#isOverBudget()) {
            state.segments.uncertainBytes += uncertainBytes;
            return;
          }
          topic.count(run, await reader.index.locations(run.table));
        }
      }
    } catch (error) {
      state.segments.uncertainBytes += uncertainBytes;
      throw error;
    }
  }

  async #rewriteOldest(): Promise<void> {
    const { admission, state, rewriter, logger } = this.#context;
    const oldest = state.segments.first;
    const moved = await rewriter.rewrite(oldest);
    if (moved > 0) {
      logger.debug({ segment: oldest, entries: moved }, "Rewrote live WAL entries");
      return;
    }
    // Either the rewriter was stopped, or a queued truncation is about to remove the remaining
    // entries. Wait for the queued writes, or the caller's loop could spin on this segment.
    await admission.barrier(false);
  }
}

function hasOlder(state: LogState): boolean {
  return state.segments.first < state.segments.last;
}

/** A segment with at most this live fraction is cheap to rewrite relative to the space it frees. */
const liveRatio = 1 / 8;

/**
 * Whether rewriting the few live entries of the oldest segment frees space, even though the log has
 * almost no dead bytes. Checkpoints and seals do not count as dead, yet they recur only if the
 * rewrite starts a new segment. The process terminates: each rewrite reduces the segment count,
 * lets the next rewrite do so, or removes dead entries.
 */
function isOldestWorthMoving(segments: SegmentTable, segmentBytes: number): boolean {
  const [oldest, next, active] = [
    segments.get(segments.first),
    segments.get(segments.first + 1),
    segments.get(segments.last),
  ];
  if (oldest === undefined || next === undefined || active === undefined || !isNearlyDead(oldest))
    return false;
  if (active.bytes + movedBytes(oldest) <= segmentBytes) return true;
  // The rewrite needs a new segment. That pays off if the second-oldest segment goes too, or if the
  // oldest is more than half dead entries.
  if (
    next.liveRuns === 0 ||
    oldest.bytes - oldest.overheadBytes - oldest.liveBytes > segmentBytes / 2
  )
    return true;
  return (
    isNearlyDead(next) &&
    active.overheadBytes + movedBytes(oldest) + movedBytes(next) <= segmentBytes
  );
}

function isNearlyDead({ bytes, liveBytes }: Segment): boolean {
  return liveBytes <= bytes * liveRatio;
}

/** The size of a segment's live entries after a rewrite, including frame headers. */
function movedBytes({ liveBytes }: Segment): number {
  return liveBytes + (1 + Math.ceil(liveBytes / stepBytes)) * frameHeaderBytes;
}
