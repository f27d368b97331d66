import { mkdtempSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type BackupSource,
  keyValueStore,
  type ReplayInfo,
  replayBackup,
  type StateMachine,
} from "@octopii/core";
import { createStoreMachine } from "@octopii/store/admin";
import { type Command, InvalidArgumentError, Option } from "commander";
import { integerParser } from "./argument-parsers.js";
import { type Io, usageError } from "./command.js";
import { withTemporaryPath } from "./data/replace-file.js";
import { Interruption } from "./interruption.js";

/** The options of {@link addMomentOptions}. */
export interface MomentOptions {
  readonly at?: number;
  readonly atRevision?: number;
  readonly history?: number;
}

/** Adds the options that select a moment of a continuous backup. */
export function addMomentOptions(command: Command): Command {
  return command
    .option("--at <time>", "a time in a continuous backup, such as 2030-01-31T12:00Z", parseTime)
    .addOption(
      new Option("--at-revision <revision>", "a revision in a continuous backup")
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

/** A revision has 16 digits after a restore. */
function parseRevision(text: string): number {
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new InvalidArgumentError("Expected an integer of at least 0.");
}

/** Whether a location is the destination of a continuous backup, as opposed to a backup file. */
const isDestination = (location: string): boolean =>
  location.includes("://") || statSync(location, { throwIfNoEntry: false })?.isDirectory() === true;

/** The private key comes from a variable, because other users can read a process's arguments. */
export const toBackupSource = (destination: string): BackupSource => ({
  destination,
  privateKey: process.env.OCTOPII_BACKUP_PRIVATE_KEY?.trim() || undefined,
});

/** Throws if a moment is selected, for a command that does not read a continuous backup. */
export function rejectMoment({ at, atRevision, history }: MomentOptions, remedy: string): void {
  if ((at ?? atRevision ?? history) !== undefined)
    throw usageError(`--at, --at-revision and --history need a continuous backup. ${remedy}`);
}

/**
 * Calls `run` with a backup file: `location` itself, or a temporary one with the selected moment of
 * a continuous backup, which `replayed` then describes.
 */
export async function withBackupFile<Result>(
  location: string,
  moment: MomentOptions,
  io: Io,
  run: (path: string, replayed?: ReplayInfo) => Promise<Result>,
): Promise<Result> {
  if (!isDestination(location)) {
    rejectMoment(moment, `${location} is not one, so name its directory or bucket`);
    return run(location);
  }
  const directory = mkdtempSync(join(tmpdir(), "octopii-replay-"));
  const interruption = new Interruption("Reading the backup was interrupted.");
  const { signal } = interruption;
  try {
    return await withTemporaryPath(directory, signal, async () => {
      const path = join(directory, "backup");
      const { at: time, atRevision: revision, history: clusterId } = moment;
      const options = { createStateMachine, time, revision, clusterId, signal };
      const info = await replayBackup(toBackupSource(location), path, options);
      for (const problem of info.problems) io.stderr.write(`Warning: ${problem}\n`);
      const lastWrite = new Date(info.createdAt).toISOString();
      io.stderr.write(`Read revision ${info.revision}, from ${lastWrite}.\n`);
      return run(path, info);
    });
  } finally {
    interruption.release();
  }
}

function createStateMachine(name: string | null): StateMachine {
  if (name?.startsWith("store/")) return createStoreMachine(name.slice("store/".length));
  const machine = keyValueStore();
  if (machine.name === name) return machine;
  throw usageError(
    "This backup is of a custom state machine, so only its code can replay the log. Call replayBackup() of @octopii/core, and pass the file that it writes",
  );
}
