import {
  aFunction,
  anObject,
  aPath,
  aSignal,
  aString,
  checkArgument,
  checkDependencies,
  checkOptions,
  getErrorMessage,
  integer,
} from "@octopii/common";
import { type BackupInfo, CoreError, isCoreError, type StateMachine } from "@octopii/core";
import type { StorageDependencies } from "@octopii/core/embedding";
import { type BackupMoment, writeFile } from "@octopii/core/embedding";
import { HistoryObjects, listHistories, type SnapshotObject } from "./backup-objects.js";
import { resolveStorageDependencies } from "./dependencies.js";
import { unreadableError } from "./list-backups.js";
import { describeDestination, type LabelledSource, openDestination } from "./open-destination.js";
import { aDestination } from "./options.js";
import { describeMoment, Replay, type ReplayTarget } from "./replay.js";
import type { BackupSource } from "./types.js";

/** Options of {@link replayBackup}. Without `time` and `revision`, it selects the newest state. */
export interface ReplayOptions {
  /**
   * Creates the state machine that replays the log. It must apply commands as the cluster's did.
   * @param name - The name of the state machine that was backed up; null if it has none.
   * @param snapshotBytes - The size of the snapshot that it will load first.
   */
  createStateMachine(
    name: string | null,
    snapshotBytes: number,
  ): StateMachine | Promise<StateMachine>;
  /**
   * Leaves out the writes after this time, in milliseconds since 1970. Except in a store, those of
   * the last 100 ms before it may be left out too.
   */
  readonly time?: number | undefined;
  /**
   * Leaves out the writes after this revision of a store, or this log index of any other machine.
   */
  readonly revision?: number | undefined;
  /**
   * Replays the log from before this moment, or else from the oldest snapshot, for a state machine
   * that observes the commands. Default: from the last snapshot before the time or the revision.
   */
  readonly start?: Pick<ReplayOptions, "time" | "revision"> | undefined;
  /** The cluster's name. Needed only if the destination has several. */
  readonly cluster?: string | undefined;
  /** Selects a history. Default: the newest one that began before the time or the revision. */
  readonly clusterId?: number | undefined;
  /** Where a state machine with `persistence` keeps its files. Default: `path` plus `.state`. */
  readonly stateDirectory?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Describes the file that {@link replayBackup} wrote. `createdAt` is the time of its last write.
 */
export interface ReplayInfo extends BackupInfo {
  readonly clusterId: number;
  readonly revision: number;
  /** The revision of the snapshot from which the log was replayed. */
  readonly startRevision: number;
  /** The IDs of the cluster's members at that moment. */
  readonly members: readonly number[];
  /** Warnings, such as for a damaged snapshot that an older one has replaced. */
  readonly problems: readonly string[];
}

/**
 * Rebuilds one moment of a continuous backup from a snapshot and the log, and writes it to `path`
 * as a backup file, which `restoreBackup` accepts.
 * @throws {CoreError} `BACKUP_INVALID` if the backup does not cover the moment, or an object is
 *   missing or damaged. `details.lastGood` is then the last {@link BackupMoment} before the
 *   problem, if there is one. `BACKUP_FAILED` if the file cannot be written.
 */
export async function replayBackup(
  source: LabelledSource,
  path: string,
  options: ReplayOptions,
  provided: StorageDependencies = {},
): Promise<ReplayInfo> {
  checkArguments(source, path, options);
  checkDependencies("replayBackup()", provided);
  const dependencies = resolveStorageDependencies(provided);
  const { time = Infinity, revision = Infinity, stateDirectory = `${path}.state` } = options;
  const { signal = new AbortController().signal } = options;
  const target = { time, revision };
  const { objects, bases, next } = await openDestination(source, dependencies, signal)
    .then((destination) => findBases(source, destination, options, target))
    .catch((cause: unknown) => {
      signal.throwIfAborted();
      throw isCoreError(cause) ? cause : unreadableError(source, cause);
    });
  const replay = new Replay(objects, { ...options, stateDirectory });
  try {
    const problems = await replayFromAny(source, replay, bases, target, options.signal);
    const { revision: reached } = replay.moment as BackupMoment;
    if (replay.hasEndedEarly && revision < Infinity)
      throw endedEarlyError(source, revision, replay.moment as BackupMoment, next);
    if (replay.hasEndedEarly && next !== undefined)
      problems.push(
        `History ${objects.history} ends before the selected time. ${describeNextHistory(next)}`,
      );
    if (revision < Infinity && reached !== revision) {
      const message = `History ${objects.history} has no revision ${revision}: it skips ahead after revision ${reached}, as after a restore. Select an earlier history from "octopii backup list".`;
      throw new CoreError("OCTOPII_CORE_BACKUP_INVALID", message);
    }
    if (replay.isEndUncertain)
      problems.push(
        `A restart has lost the times of the writes after revision ${reached}, so some of them may be older than the selected time. Select a revision to be exact.`,
      );
    const { info, chunks } = await replay.encode();
    await writeFile(chunks, path, dependencies).catch((cause: unknown) => {
      const message = `Cannot write ${path}: ${getErrorMessage(cause)}. Check the directory and its free space.`;
      throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", message, { cause });
    });
    const { size: bytes } = await dependencies.fileSystem.stat(path);
    const { startRevision } = replay;
    return {
      ...info,
      bytes,
      revision: reached,
      startRevision,
      clusterId: objects.history,
      problems,
    };
  } finally {
    await replay.close();
  }
}

const describeNextHistory = (start: BackupMoment): string =>
  `The next history starts with ${describeMoment(start)}, which is the first moment that has any write of the restored cluster.`;

/** Nothing is damaged here, and a restore of the last moment could discard newer writes. */
function endedEarlyError(
  source: BackupSource,
  revision: number,
  lastGood: BackupMoment,
  next: BackupMoment | undefined,
): CoreError {
  const path = describeDestination(source);
  const remedy =
    next === undefined
      ? "A newer write may not have arrived yet, above all just after a restore. Check the revision, and retry."
      : `${describeNextHistory(next)} Choose one of these moments.`;
  const message = `Cannot restore from ${path}: it ends before revision ${revision}, with ${describeMoment(lastGood)}. ${remedy}`;
  return new CoreError("OCTOPII_CORE_BACKUP_INVALID", message, { details: { path, lastGood } });
}

function checkArguments(source: BackupSource, path: string, options: ReplayOptions): void {
  const name = "replayBackup()";
  checkArgument(name, "source.destination", source?.destination, aDestination);
  checkArgument(name, "path", path, aPath);
  checkArgument(name, "options", options, anObject);
  checkArgument(name, "options.createStateMachine", options.createStateMachine, aFunction);
  checkOptions(name, options, {
    createStateMachine: aFunction,
    time: integer(0, 8.64e15),
    revision: integer(0),
    start: anObject,
    cluster: aString,
    clusterId: integer(1),
    stateDirectory: aPath,
    signal: aSignal,
  });
}

/**
 * Selects the history, and returns its snapshots before the target, the best one first. `next` is
 * the oldest moment of the history after it, if there is one.
 */
async function findBases(
  source: BackupSource,
  destination: HistoryObjects["destination"],
  { cluster, clusterId, start }: ReplayOptions,
  target: ReplayTarget,
): Promise<{ objects: HistoryObjects; bases: SnapshotObject[]; next: BackupMoment | undefined }> {
  const path = describeDestination(source);
  const fail = (problem: string): never => {
    throw new CoreError("OCTOPII_CORE_BACKUP_INVALID", problem, { details: { path } });
  };
  const histories = (await listHistories(destination)).filter(
    (one) => one.cluster === (cluster ?? one.cluster) && one.history === (clusterId ?? one.history),
  );
  const names = [...new Set(histories.map((one) => one.cluster))];
  if (names.length > 1)
    fail(
      `${path} has the clusters ${names.join(", ")}. Select a history from "octopii backup list".`,
    );
  let oldest: BackupMoment | undefined;
  for (const history of histories.toReversed()) {
    const objects = new HistoryObjects(destination, history);
    const all = await objects.listSnapshots();
    const bases = all.filter((one) => one.time <= target.time && one.revision <= target.revision);
    if (start !== undefined && bases[0] !== undefined) {
      const { time = Infinity, revision = Infinity } = start;
      const first = bases.findLastIndex((one) => one.time <= time && one.revision <= revision);
      // After a gap in the log, the replay continues from a later snapshot, with a warning.
      return { objects, bases: bases.slice(Math.max(0, first)), next: oldest };
    }
    bases.sort((a, b) => Number(b.isConfirmed) - Number(a.isConfirmed) || b.index - a.index);
    if (bases.length > 0) return { objects, bases, next: oldest };
    oldest =
      all[0] ??
      fail(
        `History ${history.history} in ${path} has lost its snapshots. Select an earlier one from "octopii backup list".`,
      );
    // The moment may have expired from this history, so an earlier one must not stand in for it.
    if (all[0]?.previous !== 0) break;
  }
  return fail(
    oldest === undefined
      ? `${path} has no such backup. See "octopii backup list".`
      : `The backup in ${path} starts later, with ${describeMoment(oldest)}. Choose a later moment.`,
  );
}

/** Tries the snapshots in turn, and returns why the earlier ones failed. */
async function replayFromAny(
  source: BackupSource,
  replay: Replay,
  bases: readonly SnapshotObject[],
  target: ReplayTarget,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const problems: string[] = [];
  let lastGood: BackupMoment | undefined;
  let cause: unknown;
  for (const base of bases) {
    // The replay of an older snapshot would end at the same problem in the log.
    if (base.index <= (lastGood?.index ?? -1)) continue;
    try {
      await replay.run(base, target);
      return problems.map((problem) => `Used another snapshot, because of this: ${problem}.`);
    } catch (error) {
      signal?.throwIfAborted();
      if (isCoreError(error, "OCTOPII_STATE_MACHINE_MISMATCH")) throw error;
      if (isCoreError(error, "OCTOPII_CORE_BACKUP_INVALID")) throw error;
      cause = error;
      problems.push(getErrorMessage(error).replace(/\.$/, ""));
      lastGood = replay.moment ?? lastGood;
    }
  }
  const path = describeDestination(source);
  const remedy =
    lastGood === undefined
      ? "No earlier moment can be restored either."
      : `The last good moment is ${describeMoment(lastGood)}. Restore that revision.`;
  const message = `Cannot restore from ${path}: ${[...new Set(problems)].slice(0, 3).join("; ")}. ${remedy}`;
  throw new CoreError("OCTOPII_CORE_BACKUP_INVALID", message, {
    cause,
    details: { path, lastGood },
  });
}
