import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import {
  type BackupSource,
  downloadHistory,
  type ReplayInfo,
  type ReplayOptions,
  replayBackup,
} from "@octopii/backup";
import type { StateMachine } from "@octopii/core";
import { rmSync } from "@octopii/system";
import { type Command, InvalidArgumentError, Option } from "commander";
import { withCluster } from "../client/cluster-command.ts";
import { integerParser } from "../command/argument-parsers.ts";
import type { Invocation } from "../command/command.ts";
import { withTemporaryDirectory } from "../data/replace-file.ts";
import { usageError } from "../errors.ts";
import { type ProgressLine, withProgress } from "../lane/progress.ts";
import { type Io, printNote } from "../terminal/output.ts";
import { showTime } from "../terminal/text.ts";
import { createReplayMachine, type ReplayPurpose } from "./create-replay-machine.ts";

/** The options of {@link addMomentOptions}. */
export interface MomentOptions {
  readonly at?: number;
  readonly atRevision?: number;
  readonly history?: number;
}

/** What {@link withBackupFile} reads. */
export interface PastSource extends MomentOptions {
  /** A backup file, a continuous backup, or a temporary copy of a node's snapshot and log. */
  readonly location: string;
  /** Default: `readRows`. */
  readonly purpose?: ReplayPurpose;
  /** Default: whether the purpose needs them. */
  readonly files?: ReplayOptions["files"];
  readonly start?: ReplayOptions["start"];
  /** Receives the state machine of a store before the replay. */
  readonly observe?: (machine: StateMachine) => void;
  readonly isFromNode?: true;
  readonly cache?: ReplayOptions["cache"];
}

/** Returns the options with which `octopii data` selects a past state. */
export const getPastOptions = ({ command }: Invocation): MomentOptions & { backup?: string } =>
  command.optsWithGlobals();

const parseRevision = integerParser(0);

export const hasMoment = ({ at, atRevision }: MomentOptions): boolean =>
  (at ?? atRevision) !== undefined;

export const parseMoment = (text: string): MomentOptions =>
  /^\d+$/.test(text) ? { atRevision: parseRevision(text) } : { at: parseTime(text) };

/** Adds the options that select a past moment. */
export function addMomentOptions(command: Command): Command {
  return command
    .option("--at <time>", "a past time, such as 2030-01-31T12:00Z", parseTime)
    .addOption(
      new Option("--at-revision <revision>", "a past revision")
        .argParser(parseRevision)
        .conflicts("at"),
    )
    .option("--history <id>", 'a history from "octopii backup list"', integerParser(1));
}

/** Requires a zone, because a time in the wrong one would restore the wrong state in silence. */
function parseTime(text: string): number {
  const [, day] = /^\d{4}-\d\d-(\d\d)T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/.exec(text) ?? [];
  // `Date.parse` moves February 30 to March.
  const isRealDay = new Date(text.slice(0, 10)).getUTCDate() === Number(day);
  if (isRealDay && Date.parse(text) >= 0) return Date.parse(text);
  throw new InvalidArgumentError("Expected a time with its zone, such as 2030-01-31T12:00:00Z.");
}

/** Whether a location is the destination of a continuous backup, as opposed to a backup file. */
export const isDestination = (location: string): boolean =>
  location.includes("://") || statSync(location, { throwIfNoEntry: false })?.isDirectory() === true;

/** The private key comes from a variable, because other users can read a process's arguments. */
export const toBackupSource = (destination: string): BackupSource => ({
  // A directory that exists needs no `./`, because a command only reads or deletes what is there.
  destination: existsSync(destination) ? resolve(destination) : destination,
  privateKey: process.env.OCTOPII_BACKUP_PRIVATE_KEY?.trim() || undefined,
});

/** Describes what a replay has reached, for use inside a sentence. */
function describeReplay({ history, revision, createdAt, completeAt }: ReplayInfo): string {
  const complete = completeAt > 0 ? `, which is complete until ${showTime(completeAt)}` : "";
  return `revision ${revision}, written at ${showTime(createdAt)}, of history ${history}${complete}`;
}

/**
 * Calls `run` with a backup file: `location` itself, or a temporary one with the selected moment of
 * a continuous backup, which `replayed` then describes.
 */
export async function withBackupFile<Result>(
  { location, ...moment }: PastSource,
  io: Io,
  run: (path: string, replayed?: ReplayInfo) => Promise<Result>,
): Promise<Result> {
  if (!isDestination(location)) {
    if (hasMoment(moment) || moment.history !== undefined)
      throw usageError(
        `--at, --at-revision and --history need a continuous backup. ${location} is not one, so name its directory or bucket`,
      );
    return run(location);
  }
  return withScratchDirectory("replay", io, async (directory, signal, progress) => {
    const path = join(directory, "backup");
    const stateDirectory = join(directory, "state");
    const { at: time, atRevision: revision, history, start, observe } = moment;
    const purpose = moment.purpose ?? "readRows";
    const options: ReplayOptions = {
      createStateMachine: (name, snapshotBytes, isTyped) =>
        createReplayMachine({ purpose, name, isTyped, snapshotBytes, observe }, io),
      time,
      revision,
      history,
      start,
      files: moment.files ?? (purpose === "restore" || purpose === "verify"),
      stateDirectory,
      cache: moment.cache,
      onProgress: (done, total) => progress.show(`Reading the backup: ${done} of ${total} objects`),
      signal,
    };
    // The copy of a node's log is never encrypted, and its temporary path means nothing to users.
    const source = moment.isFromNode
      ? { destination: location, label: "the node's log" }
      : toBackupSource(location);
    const info = await replayBackup(source, path, options).finally(() => progress.clear());
    rmSync(stateDirectory, { recursive: true, force: true });
    for (const problem of info.problems) io.stderr.write(`Warning: ${problem}\n`);
    printNote(io.stderr, `Read ${describeReplay(info)}.\n`);
    return run(path, info);
  });
}

/**
 * Calls `run` with the continuous backup in `--backup`, or else with a copy from the cluster.
 * @param isReadOften - Keeps the objects of a continuous backup, so that each is downloaded once.
 */
export async function withPastSource<Result>(
  invocation: Invocation,
  run: (source: PastSource) => Promise<Result>,
  isReadOften = false,
): Promise<Result> {
  const { io } = invocation;
  const { backup, history } = getPastOptions(invocation);
  const isContinuous = backup !== undefined && isDestination(backup);
  if (history !== undefined && !isContinuous)
    throw usageError("--history needs a continuous backup in --backup");
  if (backup !== undefined && !isContinuous)
    io.stderr.write(
      `${backup} is not a continuous backup, so the cluster's log is read instead.\n`,
    );
  return withScratchDirectory("log", io, async (directory, signal) => {
    if (isContinuous) {
      const cache = isReadOften ? createFileCache(directory) : undefined;
      return run({ location: backup, ...(history && { history }), cache });
    }
    await withCluster(invocation, ({ client }) => downloadHistory(client, directory, { signal }));
    return run({ location: directory, isFromNode: true });
  });
}

/** Calls `run` with a temporary directory, which is also removed if the user interrupts. */
function withScratchDirectory<Result>(
  name: string,
  io: Io,
  run: (directory: string, signal: AbortSignal, progress: ProgressLine) => Promise<Result>,
): Promise<Result> {
  return withProgress(io, "Reading the backup was interrupted.", (progress, signal) =>
    withTemporaryDirectory(name, signal, (directory) => run(directory, signal, progress)),
  );
}

function createFileCache(directory: string): ReplayOptions["cache"] {
  const locate = (name: string): string => join(directory, name.replaceAll("/", "-"));
  return {
    get: (name) => (existsSync(locate(name)) ? readFileSync(locate(name)) : undefined),
    set: (name, bytes) => writeFileSync(locate(name), bytes),
  };
}

/** Calls `run` with a backup file of the past state that the command's options select. */
export function withPastFile<Result>(
  invocation: Invocation,
  run: (path: string) => Promise<Result>,
  purpose: ReplayPurpose = "readRows",
): Promise<Result> {
  const { io } = invocation;
  const moment = { ...getPastOptions(invocation), purpose };
  if (moment.backup !== undefined && !hasMoment(moment))
    return withBackupFile({ ...moment, location: moment.backup }, io, run);
  return withPastSource(invocation, (source) => withBackupFile({ ...moment, ...source }, io, run));
}
