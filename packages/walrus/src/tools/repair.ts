import type { FileSystem, Random } from "@octopii/interfaces";
import { systemRandom } from "@octopii/system";
import { asWalrusError, corruptionError, nullIfCorrupt, type WalrusError } from "../errors.js";
import { toHex } from "../format/bytes.js";
import type { CleanShutdownMarker } from "../format/clean-shutdown-marker.js";
import {
  logIdBytes,
  markName,
  maxSegmentBytes,
  repairMarkerName,
  segmentHeaderBytes,
  segmentName,
  temporarySuffix,
} from "../format/format.js";
import { segmentSeed } from "../format/segment-header.js";
import { lockLog } from "../recovery/lock-log.js";
import { readExactly } from "../recovery/read-exactly.js";
import { recoverTail } from "../recovery/recover-tail.js";
import { withFile } from "../recovery/recovery.js";
import { readHeader } from "../recovery/segment-metadata.js";
import type { LogEnd } from "../recovery/segment-scan.js";
import { buildSeal, type Seal } from "../write/seal.js";
import { removeIfThere } from "../write/whole-file.js";
import { Backup } from "./backup.js";
import { readBehind } from "./carry-over.js";
import { dropMissing, missingEntries } from "./drop-missing.js";
import { findForeignSegments } from "./foreign-segments.js";
import { type LogDirectory, listLog, type Progress, type ToolDependencies } from "./log-directory.js";
import { type LostEntries, type Survey, surveyLost } from "./lost.js";
import { headOf } from "./rebuild-head.js";
import { renameLog } from "./rename-log.js";
import { addLost, addOtherLosses, emptyAccount, type RepairJournal } from "./repair-journal.js";
import { type Replay, Replayer } from "./replay.js";

/** What a repair has done. */
export interface RepairReport {
  /** False: the log was sound and nothing was changed. */
  readonly changed: boolean;
  /** What was wrong, one sentence each, in the order in which it was found. */
  readonly problems: readonly string[];
  /** What was done, one sentence each. */
  readonly actions: readonly string[];
  /** The directory with the changed files as they were; null if nothing was changed. */
  readonly backup: string | null;
  /** The entries that are gone, as far as what was cut away still told of them. */
  readonly lost: readonly LostEntries[];
  /** The bytes that were cut away. */
  readonly lostBytes: number;
  /** What else is gone, one sentence each: of files that are missing nothing tells which entries were in them. */
  readonly otherLosses: readonly string[];
  /**
   * The id that the log goes by from now on, so that nobody takes it for the one that held everything; null if it has kept its
   * own. Then nothing is lost, or only what passes for a write that a crash cut off: that is told of here, though any open would have cut it, too.
   */
  readonly newLogId: string | null;
}

/** Options of {@link repairWalrus}. */
export interface RepairOptions {
  readonly onProgress?: ((progress: Progress) => void) | undefined;
}

/** What repairing needs from outside. */
export interface RepairDependencies extends ToolDependencies {
  /** Makes the id of a log that has lost something. */
  readonly random?: Random | undefined;
}

/**
 * Makes a log that is refused as corrupt one that opens: corrupt heads, indexes and marks are made anew. Entries that are corrupt, or that no file
 * holds any more, or that may have been replaced by such, are dropped with those before them in their topics; what does not count any more is left as
 * it is. A corrupt last commit is cut. A log whose end is missing is as it was before that: what was truncated or replaced later is there again. Files
 * are copied aside before they are changed. If anything may be lost, the log gets a new id first: whoever gives the old one as `expectedLogId` is
 * refused. A log that is sound is left alone. A repair that was interrupted is gone on with: its account stands beside the copies.
 * @throws {WalrusError} `OCTOPII_WALRUS_LOCKED` if it is in use, `OCTOPII_WALRUS_CORRUPT` if there is nothing to keep,
 * `OCTOPII_WALRUS_UNSUPPORTED_VERSION`, `OCTOPII_WALRUS_IO_FAILED`
 */
export async function repairWalrus(
  directory: string,
  options: RepairOptions = {},
  dependencies: RepairDependencies = {},
): Promise<RepairReport> {
  const { fileSystem } = await listLog(directory, dependencies);
  const lock = await lockLog(fileSystem, directory, () => Promise.resolve());
  try {
    return await new Repair(directory, fileSystem, options, dependencies, () => lock.confirm()).run();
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
  /** Segments whose seal was found or made sound: what is wrong is not there. */
  readonly #sealed = new Set<number>();
  /** The checksums of frames behind which the log was written anew: whatever is wrong there again is not worth a second try. */
  readonly #rewritten = new Set<bigint>();
  #account: RepairJournal = emptyAccount();
  /** Whether the log has got a new id. */
  #isRenamed = false;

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
    this.#account = (await this.#backup.resume()) ?? this.#account;
    for (;;) {
      const log = await listLog(this.#directory, this.#dependencies);
      const { onProgress } = this.#options;
      const replay = await new Replayer(log, onProgress === undefined ? {} : { onProgress }).run();
      if (replay.problem === null) {
        if (this.#account.actions.length === 0) return this.#report();
        // What passes for a torn write is cut by the next open.
        if (replay.end !== null) this.#lose(await surveyLost(log, replay, replay.end));
        await this.#confirm();
        const { newLogId } = this.#account;
        // While every head was corrupt nothing told whose log it was.
        if (newLogId !== null && !this.#isRenamed)
          await renameLog(log, Buffer.from(newLogId, "hex"));
        if (newLogId !== null) await this.#keepDropped(log, replay);
        await this.#backup.note(this.#account, true);
        return this.#report();
      }
      if (await this.#removeMerged(log, replay.end)) continue;
      this.#found(replay.problem);
      await this.#step(log, replay);
    }
  }

  /** The next open removes segments in which nothing counts any more, which may hold what was given up here: they go on in the backup. */
  async #keepDropped({ contents }: LogDirectory, { state }: Replay): Promise<void> {
    const dead = contents.segments.filter((number) => number <= state.segments.deadTo);
    if (dead.length === 0) return;
    await this.#announce("Put files in which nothing counts any more into the backup.");
    for (const number of dead) await this.#backup.take(segmentName(number));
  }

  #report(): RepairReport {
    const { merged: _, ...account } = this.#account;
    return { changed: account.actions.length > 0, ...account, backup: this.#backup.directory };
  }

  /** Notes what is wrong; that nothing was changed, as the error for whoever opens the log says, is not true here. */
  #found({ message, details }: WalrusError): void {
    const { file, offset, problem } = details ?? {};
    const sentence = problem === undefined ? message : `${file}, offset ${offset}: ${problem}.`;
    if (!this.#account.problems.includes(sentence)) this.#account.problems.push(sentence);
  }

  /** Says what is about to be done, durably, before it is done. */
  async #announce(action: string): Promise<void> {
    this.#account.actions.push(action);
    await this.#backup.note(this.#account, false);
  }

  /** The same where something may be lost by it. */
  async #announceLoss(log: LogDirectory, action: string): Promise<void> {
    if (this.#isRenamed) return this.#announce(action);
    if (log.contents.repaired) await this.#backup.keep([repairMarkerName]);
    const newId = (this.#dependencies.random ?? systemRandom).bytes(logIdBytes);
    this.#account.newLogId = toHex(newId);
    await this.#announce(action);
    this.#isRenamed = await renameLog(log, newId);
  }

  /** Each step removes a file or a problem that was found first, so this comes to an end. */
  async #step(log: LogDirectory, replay: Replay): Promise<void> {
    const { problem, end } = replay;
    if (problem === null) return;
    if (await this.#removeStrangers(log)) return;
    const [oldest = 0, ...younger] = log.contents.segments;
    // What loses nothing comes first, and leaves the log as it was closed.
    if (await this.#rebuildHead(log, replay, problem)) return;
    if (end === null && !(await this.#canBegin(log, younger)))
      throw oldest === 0 ? problem : hopeless(problem, oldest, this.#backup.directory);
    if (end !== null && !replay.isWhole && (await this.#rebuildSeal(log, replay, end))) return;
    if (log.contents.marked && !(await this.#needsMark(log, replay)))
      await this.#unmark(log, replay);
    else if (end === null) await this.#dropOldest(log, oldest);
    else if (problem.details?.file === `${this.#directory}/${repairMarkerName}`)
      await this.#renameAgain(log);
    else if (replay.isWhole) await this.#dropMissing(log, replay, end);
    else if (await this.#isTooLong(log, end)) await this.#dropOldest(log, end.segment);
    else await this.#cut(log, replay, end);
  }

  /**
   * Whether the mark of a clean close still tells that all behind the corruption was durable: without it, what was not synced one by one passes for torn. So
   * it stays until what is behind the corruption is written anew.
   */
  async #needsMark(log: LogDirectory, { isWhole, end }: Replay): Promise<boolean> {
    if (isWhole || (end !== null && (await this.#isMerged(log, end)))) return false;
    const { mark, logId } = await findForeignSegments(log);
    if (mark === null || logId === null || toHex(mark.logId) !== toHex(logId)) return false;
    return (log.contents.segments.at(-1) ?? 0) <= mark.segment;
  }

  /** Puts segments of other logs into the backup. What stood in this log's own files of those names is missing then, and judged as such. */
  async #removeStrangers(log: LogDirectory): Promise<boolean> {
    const { strangers, mark } = await findForeignSegments(log);
    if (strangers.length === 0) return false;
    await this.#confirm();
    const names = strangers.map(({ number }) => segmentName(number));
    const action = `Removed ${names.join(", ")}: what is there belongs to another log than the rest.`;
    // Beyond the end that the log had when it was closed nothing of its own can have stood.
    const areBeyond = mark !== null && strangers.every(({ number }) => number > mark.segment);
    if (!areBeyond) {
      for (const { bytes } of strangers) this.#account.lostBytes += bytes;
      addOtherLosses(
        this.#account,
        names.map(
          (name) =>
            `Everything that stood in ${name}, which holds a part of another log now; it is in the backup.`,
        ),
      );
    }
    await (areBeyond ? this.#announce(action) : this.#announceLoss(log, action));
    for (const name of names) await this.#backup.take(name);
    return true;
  }

  /** Whether what is behind the corruption may not fit in one segment with what is before it. */
  async #isTooLong(log: LogDirectory, { segment }: LogEnd): Promise<boolean> {
    let bytes = 0;
    for (const number of log.contents.segments)
      if (number >= segment) bytes += await this.#sizeOf(log, number);
    return bytes > maxSegmentBytes;
  }

  #sizeOf(log: LogDirectory, number: number): Promise<number> {
    return withFile(this.#fileSystem, log.path(number), (_, size) => Promise.resolve(size));
  }

  async #unmark(log: LogDirectory, { mark, isWhole, tornBytes, end }: Replay): Promise<void> {
    await this.#confirm();
    const last = log.contents.segments.at(-1);
    const isMerged = end !== null && (await this.#isMerged(log, end));
    // The next open may cut the end of the last segment, now that nothing says where it ends.
    await this.#backup.keep(last === undefined ? [markName] : [markName, segmentName(last)]);
    if (mark !== null && last !== undefined && !isMerged) await this.#missEnd(log, mark, last);
    const action = "Removed the mark of a clean close, so that the log is judged by its own bytes.";
    const isOnlyCorruption = mark === null && isWhole && tornBytes === 0;
    await (isOnlyCorruption ? this.#announce(action) : this.#announceLoss(log, action));
    await this.#backup.take(markName);
  }

  /** Nobody can tell what the log went by. */
  async #renameAgain(log: LogDirectory): Promise<void> {
    await this.#confirm();
    await this.#announceLoss(
      log,
      "Gave the log a new id, as the one that it got from an earlier repair cannot be read.",
    );
  }

  /** Once its mark is gone, nothing tells any more of an end that the log has lost. */
  async #missEnd(log: LogDirectory, mark: CleanShutdownMarker, last: number): Promise<void> {
    if (last < mark.segment) {
      const gone =
        mark.segment - last === 1
          ? "which is"
          : `and all before it from ${segmentName(last + 1)} on, which are`;
      const sentence = `Everything that stood in ${segmentName(mark.segment)}, ${gone} missing; the log ended there when it was closed.`;
      return addOtherLosses(this.#account, [sentence]);
    }
    const size = await this.#sizeOf(log, last);
    if (last > mark.segment || size >= mark.end) return;
    addOtherLosses(this.#account, [
      `Everything that stood in the last ${mark.end - size} bytes of ${segmentName(last)}, which are missing.`,
    ]);
  }

  /** Gives up the oldest segments, up to one with which the next does not fit. That begins with all that was known of topics and cursors. */
  async #dropOldest(log: LogDirectory, last: number): Promise<void> {
    const numbers = log.contents.segments.filter((number) => number <= last);
    let size = 0;
    for (const number of numbers) size += await this.#sizeOf(log, number);
    await this.#confirm();
    this.#account.lostBytes += size;
    await this.#announceLoss(
      log,
      `Removed all up to ${segmentName(last)}, which is corrupt: ${size} bytes are gone.`,
    );
    for (const number of numbers) await this.#backup.take(segmentName(number));
  }

  /** Whether a log can begin with one of these segments. */
  async #canBegin(log: LogDirectory, segments: readonly number[]): Promise<boolean> {
    for (const number of segments) if ((await headOf(log, number, null)) !== null) return true;
    return false;
  }

  /** Makes the first bytes of a segment anew, if what follows them proves what they were. */
  async #rebuildHead(
    log: LogDirectory,
    { state, end }: Replay,
    { details }: WalrusError,
  ): Promise<boolean> {
    const number = log.contents.segments.find((one) => log.path(one) === details?.file);
    const head =
      number === undefined ? null : await headOf(log, number, end === null ? null : state);
    if (number === undefined || head === null || head.isSound) return false;
    await this.#confirm();
    await this.#backup.keep([segmentName(number)]);
    await this.#announce(`Made the head of ${segmentName(number)} anew; no entry is lost.`);
    const file = await this.#fileSystem.open(log.path(number), { mode: "readWrite" });
    try {
      await file.write([head.bytes], 0);
      await file.sync();
    } finally {
      await file.close();
    }
    return true;
  }

  /** Lets go of entries that are corrupt, or that only a segment had which is not there any more or was cut. */
  async #dropMissing(log: LogDirectory, replay: Replay, end: LogEnd): Promise<void> {
    const name = segmentName(end.segment);
    const missing = missingEntries(replay);
    const survey = await surveyLost(log, replay, end);
    await this.#confirm();
    await this.#backup.keep([name]);
    addLost(this.#account, missing, false);
    // What passes for a torn write makes room for the commit that says so.
    this.#lose(survey);
    await this.#announceLoss(
      log,
      "Dropped entries that no file holds any more or that are corrupt, and those before them in their topics.",
    );
    const path = log.path(end.segment);
    await removeIfThere(this.#fileSystem, path + temporarySuffix);
    // What follows calls all before it durable, and the last sync of whoever wrote it may have failed.
    await recoverTail(this.#fileSystem, this.#directory, path, { end, tornBytes: 0 }, null);
    const file = await this.#fileSystem.open(path, { mode: "readWrite" });
    try {
      await dropMissing(file, missing, replay, end, log.hasher);
    } finally {
      await file.close();
    }
  }

  /** Makes a segment's index anew, if the frames before it are those that the next segment follows. */
  async #rebuildSeal(log: LogDirectory, { state, logId }: Replay, end: LogEnd): Promise<boolean> {
    const next = end.segment + 1;
    if (!log.contents.segments.includes(next) || logId === null || this.#sealed.has(end.segment))
      return false;
    this.#sealed.add(end.segment);
    const path = log.path(end.segment);
    const place = {
      seed: segmentSeed(logId, end.segment, log.hasher),
      position: end.end,
      previous: end.previous,
      durable: end.end,
    };
    const seal = buildSeal(state, end.segment, place, log.hasher);
    const follows = await withFile(this.#fileSystem, log.path(next), (file, size) =>
      readHeader(log.path(next), file, size, next, log.hasher),
    ).catch(nullIfCorrupt);
    if (follows?.previous !== seal.checksum || (await this.#isThere(path, end.end, seal)))
      return false;
    await this.#confirm();
    await this.#backup.keep([segmentName(end.segment)]);
    await this.#announce(`Made the index of ${segmentName(end.segment)} anew; no entry is lost.`);
    await this.#writeSeal(path, end.end, seal);
    return true;
  }

  async #isThere(path: string, position: number, seal: Seal): Promise<boolean> {
    const due = concatenate(seal.buffers);
    return withFile(this.#fileSystem, path, async (file, size) => {
      if (size !== position + due.length) return false;
      const found = new Uint8Array(due.length);
      await readExactly(file, found, position, path);
      return found.every((byte, at) => byte === due[at]);
    });
  }

  /** Writes the log anew from the end of its sound part on, with all that can still be read behind it. */
  async #cut(log: LogDirectory, replay: Replay, end: LogEnd): Promise<void> {
    const later = log.contents.segments.filter((number) => number > end.segment);
    const { lost, unread, lostBytes, write } = await readBehind(log, replay, end);
    await this.#confirm();
    const { marked } = log.contents;
    await this.#backup.keep([segmentName(end.segment), ...(marked ? [markName] : [])]);
    if (replay.mark !== null) await this.#missEnd(log, replay.mark, later.at(-1) ?? end.segment);
    addLost(this.#account, lost, false);
    addOtherLosses(this.#account, [...unread, ...(await this.#beheaded(log, later))]);
    this.#account.lostBytes += lostBytes;
    const place = `offset ${end.end} of ${segmentName(end.segment)}`;
    await this.#announceLoss(
      log,
      `Wrote the log anew from ${place} on, without the ${lostBytes} bytes that cannot be read.`,
    );
    await write(!this.#rewritten.has(end.previous), async (last) => {
      this.#account.merged = last.toString(16);
      await this.#backup.note(this.#account, false);
    });
    this.#rewritten.add(end.previous);
    if (marked) await this.#backup.take(markName);
    for (const number of later) await this.#backup.take(segmentName(number));
  }

  /**
   * Goes on with removing the segments whose contents were written anew, after an interruption. They must not be read again: what is gone of them by now
   * would pass for lost. A log that has gone on since does not end like this before its last segment.
   */
  async #removeMerged(log: LogDirectory, end: LogEnd | null): Promise<boolean> {
    if (end === null || !(await this.#isMerged(log, end))) return false;
    const later = log.contents.segments.filter((number) => number > end.segment);
    if (later.length === 0) return false;
    await this.#confirm();
    await this.#backup.note(this.#account, false);
    for (const number of later) await this.#backup.take(segmentName(number));
    return true;
  }

  /** Whether the segment in which the sound part ends was written anew, with all that counted behind it, by a repair that was interrupted then. */
  async #isMerged(log: LogDirectory, end: LogEnd): Promise<boolean> {
    return (
      end.previous.toString(16) === this.#account.merged &&
      (await this.#sizeOf(log, end.segment)) === end.end
    );
  }

  #lose({ entries, places, unread, bytes }: Survey): void {
    addLost(this.#account, entries, true);
    addOtherLosses(this.#account, [...places, ...unread]);
    this.#account.lostBytes += bytes;
  }

  /** Files get their names when their heads are whole, so something stood in those that are shorter; nothing tells what. */
  async #beheaded(log: LogDirectory, segments: readonly number[]): Promise<string[]> {
    const sentences: string[] = [];
    for (const number of segments) {
      const size = await this.#sizeOf(log, number);
      if (size < segmentHeaderBytes)
        sentences.push(
          `Everything that stood in ${segmentName(number)}, of which only ${size} bytes were left.`,
        );
    }
    return sentences;
  }

  async #writeSeal(path: string, size: number, seal: Seal): Promise<void> {
    const file = await this.#fileSystem.open(path, { mode: "readWrite" });
    try {
      await file.truncate(size);
      await file.write(seal.buffers, size);
      await file.sync();
    } finally {
      await file.close();
    }
  }
}

/** @param backup - where what was removed is, if anything was. */
function hopeless(problem: WalrusError, oldest: number, backup: string | null): WalrusError {
  const {
    file = segmentName(oldest),
    offset = 0,
    problem: what = problem.message,
  } = problem.details ?? {};
  const changed =
    backup === null ? "nothing was changed" : `what was changed before is in ${backup}`;
  const remedy = `Nothing can be kept of a log of which every file has a corrupt head, and ${changed}; restore a backup.`;
  return corruptionError(String(file), Number(offset), String(what), remedy);
}

function concatenate(buffers: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(buffers.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const buffer of buffers) {
    whole.set(buffer, at);
    at += buffer.length;
  }
  return whole;
}
