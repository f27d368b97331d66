import {
  aFunction,
  aPath,
  checkArgument,
  checkDependencies,
  checkOptions,
  toHex,
} from "@octopii/common";
import type { FileSystem, Random } from "@octopii/interfaces";
import { systemRandom } from "@octopii/system";
import { asWalrusError, nullIfCorrupt, unrepairableError, type WalrusError } from "../errors.js";
import { withFile, writeAndSync } from "../files.js";
import { isSame } from "../format/bytes.js";
import {
  logIdBytes,
  maxSegmentBytes,
  repairMarkerName,
  segmentHeaderBytes,
  segmentName,
  shutdownMarkerName,
  temporarySuffix,
} from "../format/format.js";
import type { CleanShutdownMarker } from "../format/marker.js";
import type { LogDirectory } from "../recovery/directory.js";
import { lockLog } from "../recovery/directory.js";
import { recoverTail } from "../recovery/recover-tail.js";
import { readHeader } from "../recovery/segment-metadata.js";
import type { LogEnd } from "../recovery/segment-scan.js";
import { removeIfExists } from "../write/atomic-file.js";
import { buildSeal } from "../write/seal.js";
import { Backup } from "./backup.js";
import { dropMissing, locateAfter, missingEntries } from "./drop-missing.js";
import { assignLogId, findForeignSegments } from "./foreign-segments.js";
import { listLog, type Progress, type ToolDependencies } from "./log-directory.js";
import { readAfterCorruption } from "./read-after-corruption.js";
import { hasSeal, rebuildHead } from "./rebuild-head.js";
import type { RepairReport } from "./repair-journal.js";
import { addLost, addOtherLosses, emptyJournal, type RepairJournal } from "./repair-journal.js";
import { type Replay, Replayer } from "./replay.js";
import { findTailLoss, type TailLoss } from "./tail-loss.js";

/** Options of {@link repairWalrus}. */
export interface RepairOptions {
  /** Called periodically with the number of bytes read. */
  readonly onProgress?: ((progress: Progress) => void) | undefined;
}

/** Injected dependencies of {@link repairWalrus}. */
export interface RepairDependencies extends ToolDependencies {
  /** Generates the new ID of a log that lost data. */
  readonly random?: Random | undefined;
}

/**
 * Repairs a corrupt log so that it can be opened. A valid log is left unchanged.
 *
 * Corrupt segment headers, checkpoints, indexes and markers are rebuilt. Entries that are corrupt,
 * missing, or possibly replaced by such entries are dropped together with all earlier entries of
 * their topic. Dead data is left as it is. A corrupt last commit is truncated. A log whose end is
 * missing reverts to that point, so entries that were truncated or replaced later reappear.
 *
 * Files are backed up before they are changed. If data may be lost, the log first gets a new ID, so
 * opening it with the old `expectedLogId` fails. An interrupted repair resumes from the journal in
 * its backup.
 * @throws {WalrusError} `OCTOPII_WALRUS_LOCKED` if the log is in use, `OCTOPII_WALRUS_CORRUPT` if
 *   nothing can be salvaged, `OCTOPII_WALRUS_UNSUPPORTED_VERSION`, `OCTOPII_WALRUS_IO_FAILED`
 */
export async function repairWalrus(
  directory: string,
  options: RepairOptions = {},
  dependencies: RepairDependencies = {},
): Promise<RepairReport> {
  checkArgument("repairWalrus()", "directory", directory, aPath);
  checkOptions("repairWalrus()", options, { onProgress: aFunction });
  checkDependencies("repairWalrus()", dependencies);
  const { fileSystem } = await listLog(directory, dependencies);
  const lock = await lockLog(fileSystem, directory);
  try {
    return await new Repair(directory, fileSystem, options, dependencies, () =>
      lock.confirm(),
    ).run();
  } catch (error) {
    throw asWalrusError(error, "repair the log in", directory);
  } finally {
    await lock.release();
  }
}

class Repair {
  readonly #directory: string;
  readonly #fileSystem: FileSystem;
  readonly #options: RepairOptions;
  readonly #dependencies: RepairDependencies;
  readonly #confirm: () => Promise<void>;
  readonly #backup: Backup;
  /** Segments whose seal has already been checked or rebuilt. */
  readonly #sealed = new Set<number>();
  /**
   * The checksums of frames after which the log was already rewritten. A second failure there is
   * not salvaged again.
   */
  readonly #rewritten = new Set<bigint>();
  #journal: RepairJournal = emptyJournal();
  /** Whether the new ID has been written. */
  #hasNewId = false;

  constructor(
    directory: string,
    fileSystem: FileSystem,
    options: RepairOptions,
    dependencies: RepairDependencies,
    confirm: () => Promise<void>,
  ) {
    this.#directory = directory;
    this.#fileSystem = fileSystem;
    this.#options = options;
    this.#dependencies = dependencies;
    this.#confirm = confirm;
    this.#backup = new Backup(fileSystem, directory);
  }

  async run(): Promise<RepairReport> {
    this.#journal = (await this.#backup.resume()) ?? this.#journal;
    for (;;) {
      const log = await listLog(this.#directory, this.#dependencies);
      const replay = await new Replayer(log, this.#options).run();
      if (replay.problem === null) {
        if (this.#journal.actions.length === 0) return this.#report();
        // The next open truncates a torn write.
        if (replay.end !== null) this.#recordTailLoss(await findTailLoss(log, replay, replay.end));
        await this.#confirm();
        const { newLogId } = this.#journal;
        // The ID could not be written earlier if every segment header was corrupt.
        if (newLogId !== null && !this.#hasNewId)
          await assignLogId(log, Buffer.from(newLogId, "hex"));
        if (newLogId !== null) await this.#keepDropped(log, replay);
        await this.#backup.writeJournal(this.#journal, true);
        return this.#report();
      }
      if (await this.#removeMerged(log, replay.end)) continue;
      this.#recordProblem(replay.problem);
      await this.#step(log, replay);
    }
  }

  /**
   * Moves dead segments to the backup. They may hold dropped entries, and the next open would
   * delete them.
   */
  async #keepDropped({ contents }: LogDirectory, { state }: Replay): Promise<void> {
    const dead = contents.segments.filter((number) => number <= state.segments.deadTo);
    if (dead.length === 0) return;
    await this.#recordAction("Moved segments without live entries to the backup.");
    for (const number of dead) await this.#backup.moveFile(segmentName(number));
  }

  #report(): RepairReport {
    const { merged: _, ...journal } = this.#journal;
    return { changed: journal.actions.length > 0, ...journal, backup: this.#backup.directory };
  }

  /**
   * Records a problem without the error's "Nothing was changed" advice, which does not apply to a
   * repair.
   */
  #recordProblem({ message, details }: WalrusError): void {
    const { file, offset, problem } = details ?? {};
    const sentence = problem === undefined ? message : `${file}, offset ${offset}: ${problem}.`;
    if (!this.#journal.problems.includes(sentence)) this.#journal.problems.push(sentence);
  }

  /** Journals an action durably before it is performed. */
  async #recordAction(action: string): Promise<void> {
    this.#journal.actions.push(action);
    await this.#backup.writeJournal(this.#journal, false);
  }

  /** Journals an action that may lose data, and gives the log a new ID. */
  async #recordLossyAction(log: LogDirectory, action: string): Promise<void> {
    if (this.#hasNewId) return this.#recordAction(action);
    if (log.contents.hasRepairMarker) await this.#backup.copyFiles([repairMarkerName]);
    const newId = (this.#dependencies.random ?? systemRandom).bytes(logIdBytes);
    this.#journal.newLogId = toHex(newId);
    await this.#recordAction(action);
    this.#hasNewId = await assignLogId(log, newId);
  }

  /** Each step removes a file or the first problem, so the repair terminates. */
  async #step(log: LogDirectory, replay: Replay): Promise<void> {
    const { problem, end } = replay;
    if (problem === null) return;
    if (await this.#removeForeignSegments(log)) return;
    const [oldest = 0, ...newer] = log.contents.segments;
    // Try lossless fixes first. They leave the log as it was closed.
    if (await this.#rebuildHead(log, replay, problem)) return;
    if (end === null && !(await this.#canBegin(log, newer)))
      throw oldest === 0 ? problem : unrepairableError(problem, oldest, this.#backup.directory);
    if (end !== null && !replay.isComplete && (await this.#rebuildSeal(log, replay, end))) return;
    if (log.contents.hasShutdownMarker && !(await this.#needsMarker(log, replay)))
      await this.#removeMarker(log, replay);
    else if (end === null) await this.#dropOldest(log, oldest);
    else if (problem.details?.file === `${this.#directory}/${repairMarkerName}`)
      await this.#replaceRepairMarker(log);
    else if (replay.isComplete) await this.#dropMissing(log, replay, end);
    else if (await this.#isTooLong(log, end)) await this.#dropOldest(log, end.segment);
    else await this.#rewriteFromCorruption(log, replay, end);
  }

  /**
   * Whether the clean shutdown marker is still needed as proof that the data after the corruption
   * was durable. Without it, frames that were not synced individually look torn. It stays until
   * that data is rewritten.
   */
  async #needsMarker(log: LogDirectory, { isComplete, end }: Replay): Promise<boolean> {
    if (isComplete || (end !== null && (await this.#isMerged(log, end)))) return false;
    const { marker, logId } = await findForeignSegments(log);
    if (marker === null || logId === null || !isSame(marker.logId, logId)) return false;
    return (log.contents.segments.at(-1) ?? 0) <= marker.segment;
  }

  /**
   * Moves segments of other logs to the backup. This log's segments of the same names then count as
   * missing.
   */
  async #removeForeignSegments(log: LogDirectory): Promise<boolean> {
    const { foreignSegments, marker } = await findForeignSegments(log);
    if (foreignSegments.length === 0) return false;
    await this.#confirm();
    const names = foreignSegments.map(({ number }) => segmentName(number));
    const action = `Removed ${names.join(", ")}: the data belongs to another log.`;
    // The log had no segments after the one in its clean shutdown marker.
    const areBeyond =
      marker !== null && foreignSegments.every(({ number }) => number > marker.segment);
    if (!areBeyond) {
      for (const { bytes } of foreignSegments) this.#journal.lostBytes += bytes;
      addOtherLosses(
        this.#journal,
        names.map(
          (name) =>
            `Everything in ${name}, which was overwritten by a segment of another log. That file is in the backup.`,
        ),
      );
    }
    await (areBeyond ? this.#recordAction(action) : this.#recordLossyAction(log, action));
    for (const name of names) await this.#backup.moveFile(name);
    return true;
  }

  /** Whether the segments from the corrupt one onwards may be too large to merge into one. */
  async #isTooLong(log: LogDirectory, { segment }: LogEnd): Promise<boolean> {
    let bytes = 0;
    for (const number of log.contents.segments)
      if (number >= segment) bytes += await this.#getSize(log, number);
    return bytes > maxSegmentBytes;
  }

  #getSize(log: LogDirectory, number: number): Promise<number> {
    return withFile(this.#fileSystem, log.path(number), (_, size) => Promise.resolve(size));
  }

  async #removeMarker(
    log: LogDirectory,
    { marker, isComplete, tornBytes, end }: Replay,
  ): Promise<void> {
    await this.#confirm();
    const last = log.contents.segments.at(-1);
    const isMerged = end !== null && (await this.#isMerged(log, end));
    // Without the marker, the next open may truncate the last segment, so back that up too.
    await this.#backup.copyFiles(
      last === undefined ? [shutdownMarkerName] : [shutdownMarkerName, segmentName(last)],
    );
    if (marker !== null && last !== undefined && !isMerged)
      await this.#recordMissingEnd(log, marker, last);
    const action =
      "Removed the clean shutdown marker, so that the log is recovered as after a crash.";
    const isOnlyCorruption = marker === null && isComplete && tornBytes === 0;
    await (isOnlyCorruption ? this.#recordAction(action) : this.#recordLossyAction(log, action));
    await this.#backup.moveFile(shutdownMarkerName);
  }

  /** Replaces a corrupt repair marker. The ID in it is unrecoverable. */
  async #replaceRepairMarker(log: LogDirectory): Promise<void> {
    await this.#confirm();
    await this.#recordLossyAction(
      log,
      "Gave the log a new ID, because the ID from an earlier repair is unreadable.",
    );
  }

  /** Reports a missing end of the log, which cannot be detected once the marker is removed. */
  async #recordMissingEnd(
    log: LogDirectory,
    marker: CleanShutdownMarker,
    last: number,
  ): Promise<void> {
    if (last < marker.segment) {
      const gone =
        marker.segment - last === 1
          ? "which is"
          : `and all before it back to ${segmentName(last + 1)}, which are`;
      const sentence = `Everything in ${segmentName(marker.segment)}, ${gone} missing; the log ended there when it was closed.`;
      return addOtherLosses(this.#journal, [sentence]);
    }
    const size = await this.#getSize(log, last);
    if (last > marker.segment || size >= marker.end) return;
    addOtherLosses(this.#journal, [
      `Everything in the last ${marker.end - size} bytes of ${segmentName(last)}, which are missing.`,
    ]);
  }

  /**
   * Drops the segments up to `last`. The checkpoint of the next segment still has all topics and
   * cursors.
   */
  async #dropOldest(log: LogDirectory, last: number): Promise<void> {
    const numbers = log.contents.segments.filter((number) => number <= last);
    let size = 0;
    for (const number of numbers) size += await this.#getSize(log, number);
    await this.#confirm();
    this.#journal.lostBytes += size;
    await this.#recordLossyAction(
      log,
      `Removed all segments up to ${segmentName(last)}, which is corrupt: ${size} bytes are lost.`,
    );
    for (const number of numbers) await this.#backup.moveFile(segmentName(number));
  }

  /** Whether any of these segments has a usable head, so that the log can start there. */
  async #canBegin(log: LogDirectory, segments: readonly number[]): Promise<boolean> {
    for (const number of segments) if ((await rebuildHead(log, number, null)) !== null) return true;
    return false;
  }

  /** Rebuilds the head of the corrupt segment, if the following frames confirm the result. */
  async #rebuildHead(
    log: LogDirectory,
    { state, end }: Replay,
    { details }: WalrusError,
  ): Promise<boolean> {
    const number = log.contents.segments.find((one) => log.path(one) === details?.file);
    const head =
      number === undefined ? null : await rebuildHead(log, number, end === null ? null : state);
    if (number === undefined || head === null || head.isValid) return false;
    await this.#confirm();
    await this.#backup.copyFiles([segmentName(number)]);
    await this.#recordAction(`Rebuilt the head of ${segmentName(number)}; no entry is lost.`);
    await writeAndSync(this.#fileSystem, log.path(number), "readWrite", (file) =>
      file.write([head.bytes], 0),
    );
    return true;
  }

  /** Drops entries that are corrupt, or whose segment is missing or truncated. */
  async #dropMissing(log: LogDirectory, replay: Replay, end: LogEnd): Promise<void> {
    const name = segmentName(end.segment);
    const missing = missingEntries(replay);
    const tailLoss = await findTailLoss(log, replay, end);
    await this.#confirm();
    await this.#backup.copyFiles([name]);
    addLost(this.#journal, missing, false);
    // The torn tail, if any, is overwritten by the commit that drops them.
    this.#recordTailLoss(tailLoss);
    await this.#recordLossyAction(
      log,
      "Dropped missing or corrupt entries, and all earlier entries of their topics.",
    );
    const path = log.path(end.segment);
    await removeIfExists(this.#fileSystem, path + temporarySuffix);
    // The new commit declares all earlier data durable, but the previous writer's last fsync may
    // have failed.
    await recoverTail(this.#fileSystem, this.#directory, path, { end, tornBytes: 0 }, null);
    await writeAndSync(this.#fileSystem, path, "readWrite", (file) =>
      dropMissing(file, missing, replay, end, log.hasher),
    );
  }

  /** Rebuilds a segment's index, if the resulting seal matches the next segment's header. */
  async #rebuildSeal(log: LogDirectory, { state, logId }: Replay, end: LogEnd): Promise<boolean> {
    const next = end.segment + 1;
    if (!log.contents.segments.includes(next) || logId === null || this.#sealed.has(end.segment))
      return false;
    this.#sealed.add(end.segment);
    const path = log.path(end.segment);
    const seal = buildSeal(state, end.segment, locateAfter(end, logId, log.hasher), log.hasher);
    const follows = await withFile(this.#fileSystem, log.path(next), (file, size) =>
      readHeader(log.path(next), file, size, next, log.hasher),
    ).catch(nullIfCorrupt);
    if (
      follows?.previous !== seal.checksum ||
      (await hasSeal(this.#fileSystem, path, end.end, seal))
    )
      return false;
    await this.#confirm();
    await this.#backup.copyFiles([segmentName(end.segment)]);
    await this.#recordAction(`Rebuilt the index of ${segmentName(end.segment)}; no entry is lost.`);
    await writeAndSync(this.#fileSystem, path, "readWrite", async (file) => {
      await file.truncate(end.end);
      await file.write(seal.buffers, end.end);
    });
    return true;
  }

  /**
   * Rewrites the log from the end of its valid prefix, keeping all later records that are still
   * readable.
   */
  async #rewriteFromCorruption(log: LogDirectory, replay: Replay, end: LogEnd): Promise<void> {
    const later = log.contents.segments.filter((number) => number > end.segment);
    const isTail = later.length === 0 && replay.marker === null;
    const tailLoss = isTail ? await findTailLoss(log, replay, end) : null;
    const { lost, unread, lostBytes, write } = await readAfterCorruption(log, replay, end);
    await this.#confirm();
    const { hasShutdownMarker } = log.contents;
    await this.#backup.copyFiles([
      segmentName(end.segment),
      ...(hasShutdownMarker ? [shutdownMarkerName] : []),
    ]);
    if (replay.marker !== null)
      await this.#recordMissingEnd(log, replay.marker, later.at(-1) ?? end.segment);
    addLost(this.#journal, lost, false);
    // A corrupt last commit is dropped whole, including the records that are still readable.
    if (tailLoss?.bytes === lostBytes) this.#recordTailLoss(tailLoss);
    else {
      addOtherLosses(this.#journal, [...unread, ...(await this.#describeHeaderless(log, later))]);
      this.#journal.lostBytes += lostBytes;
    }
    const location = `offset ${end.end} of ${segmentName(end.segment)}`;
    await this.#recordLossyAction(
      log,
      `Rewrote the log from ${location}, without ${lostBytes} unreadable bytes.`,
    );
    await write(!this.#rewritten.has(end.previous), async (last) => {
      this.#journal.merged = last.toString(16);
      await this.#backup.writeJournal(this.#journal, false);
    });
    this.#rewritten.add(end.previous);
    if (hasShutdownMarker) await this.#backup.moveFile(shutdownMarkerName);
    for (const number of later) await this.#backup.moveFile(segmentName(number));
  }

  /**
   * Finishes removing segments that an interrupted repair had already merged. Rereading them would
   * report the removed ones as lost. A log that was written to since then no longer matches the
   * journal.
   */
  async #removeMerged(log: LogDirectory, end: LogEnd | null): Promise<boolean> {
    if (end === null || !(await this.#isMerged(log, end))) return false;
    const later = log.contents.segments.filter((number) => number > end.segment);
    if (later.length === 0) return false;
    await this.#confirm();
    await this.#backup.writeJournal(this.#journal, false);
    for (const number of later) await this.#backup.moveFile(segmentName(number));
    return true;
  }

  /**
   * Whether an interrupted repair already merged all later data into the segment where the valid
   * prefix ends.
   */
  async #isMerged(log: LogDirectory, end: LogEnd): Promise<boolean> {
    return (
      end.previous.toString(16) === this.#journal.merged &&
      (await this.#getSize(log, end.segment)) === end.end
    );
  }

  #recordTailLoss({ entries, positions: locations, unread, bytes }: TailLoss): void {
    addLost(this.#journal, entries, true);
    addOtherLosses(this.#journal, [...locations, ...unread]);
    this.#journal.lostBytes += bytes;
  }

  /**
   * Reports segments shorter than a header. A segment is named only once its head is complete, so
   * these lost unknown data.
   */
  async #describeHeaderless(log: LogDirectory, segments: readonly number[]): Promise<string[]> {
    const sentences: string[] = [];
    for (const number of segments) {
      const size = await this.#getSize(log, number);
      if (size < segmentHeaderBytes)
        sentences.push(
          `Everything in ${segmentName(number)}, of which only ${size} bytes were left.`,
        );
    }
    return sentences;
  }
}
