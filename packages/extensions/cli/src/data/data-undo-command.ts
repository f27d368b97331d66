import type { ReplayInfo } from "@octopii/backup";
import { type BackupReader, openBackup, type TableRange } from "@octopii/store/admin";
import type { Command } from "commander";
import {
  getPastOptions,
  hasMoment,
  isDestination,
  type MomentOptions,
  type PastSource,
  parseMoment,
  withBackupFile,
  withPastFile,
  withPastSource,
} from "../backup/backup-source.js";
import { withAdmin } from "../client/cluster-command.js";
import { integerParser } from "../command/argument-parsers.js";
import { type Invocation, toAction } from "../command/command.js";
import { usageError } from "../errors.js";
import { type AdminCall, describeStore } from "./calls.js";
import { diffRows } from "./diff.js";
import { findLaterChanges, getMomentBefore, type HistoryOptions, listChanges } from "./history.js";
import { parseKey } from "./json.js";
import { type BoundOptions, toSelection } from "./read.js";
import { revertRows } from "./revert.js";

const revertHelp = `
A moment is a revision from "octopii data history", or a time with its zone.
Each row that the window changed gets its earlier value and expiry back, if it
is still as the window left it. Any other row is a conflict: it stays as it is,
and the exit code is 1. A dry run does not check unique indexes.

The rows are written in several transactions. It is safe to run it again.`;

interface RevertOptions extends BoundOptions {
  readonly from: MomentOptions;
  readonly to?: MomentOptions;
  readonly dryRun?: true;
}

export const addBoundOptions = (command: Command): Command =>
  command
    .option("--prefix <key>", "only rows that start with this")
    .option("--gt <key>", "only rows above this")
    .option("--gte <key>", "only rows at or above this")
    .option("--lt <key>", "only rows below this")
    .option("--lte <key>", "only rows at or below this");

const toRange = (table: string, options: BoundOptions) => toSelection(table, options) as TableRange;

/** Adds the commands that find, show and undo past changes. */
export function addUndoCommands(data: Command): void {
  addBoundOptions(data.command("history <table> [key]"))
    .description("List when rows changed, from the log of a node or a backup")
    .option("--from <moment>", "the first revision or time", parseMoment)
    .option("--to <moment>", "the last revision or time", parseMoment)
    .option("--deletes", "only deletes")
    .option("--limit <count>", "list the last this many changes", integerParser(1), 100)
    .action(toAction(printHistory));
  addBoundOptions(data.command("diff <table>"))
    .description("List the rows that differ between a past moment and now")
    .action(toAction(printDiff));
  addBoundOptions(data.command("revert <table>"))
    .description("Undo the changes of some revisions, and keep later ones")
    .requiredOption("--from <moment>", "the first revision or time to undo", parseMoment)
    .option("--to <moment>", "the last one (default: the revision of --from)", parseMoment)
    .option("--dry-run", "only list the rows")
    .addHelpText("after", revertHelp)
    .action(toAction(revert));
}

function printHistory(
  invocation: Invocation,
  table: string,
  text: string | undefined,
  options: HistoryOptions & BoundOptions,
): Promise<void> {
  validateWindow(invocation, options);
  const key = text === undefined ? undefined : parseKey(text);
  const range = { ...toRange(table, options), ...(key !== undefined && { gte: key, lte: key }) };
  return withPastSource(invocation, (source) => listChanges(range, options, source, invocation));
}

function printDiff(invocation: Invocation, table: string, options: BoundOptions): Promise<void> {
  const moment = getPastOptions(invocation);
  if (moment.backup === undefined && !hasMoment(moment))
    throw usageError("data diff requires --at, --at-revision or --backup");
  return withPastFile(invocation, async (path) => {
    const past = await openBackup(path);
    await withAdmin(invocation, (call) => diffRows(toRange(table, options), past, call));
  });
}

function revert(invocation: Invocation, table: string, options: RevertOptions): Promise<void> {
  const { io } = invocation;
  const { from, to = from, dryRun = false } = options;
  validateWindow(invocation, options);
  if (from.at !== undefined && options.to === undefined)
    throw usageError("--from with a time requires --to");
  const range = toRange(table, options);
  const run = ({ location, options: first }: PastSource) =>
    withBackupFile(location, { ...first, ...getMomentBefore(from) }, io, (startPath, start) => {
      // A claim between two replays must not change the history.
      const { history, revision: startRevision } = start as ReplayInfo;
      const source = { location, options: { ...first, history } };
      return withBackupFile(location, { ...source.options, ...to }, io, async (endPath, end) => {
        const { revision } = end as ReplayInfo;
        if (startRevision > revision) throw usageError("--to is before --from");
        const states = { start: await openBackup(startPath), end: await openBackup(endPath) };
        const later = await findLaterChanges(range, revision, source, io);
        await withAdmin(invocation, async (call) => {
          if (!first.isFromNode && first.history === undefined)
            await expectCluster(states.end, history, call);
          await revertRows(range, { ...states, later }, dryRun, call);
        });
      });
    });
  return withPastSource(invocation, run, true);
}

/** Rejects the backup of another cluster, or of a history that a restore has abandoned. */
async function expectCluster(past: BackupReader, history: number, call: AdminCall): Promise<void> {
  if ((await past.describe()).clusterId !== (await describeStore(call)).clusterId)
    throw usageError(
      `The window is in history ${history}, which is not this cluster's. To use it anyway, add --history ${history}`,
    );
}

function validateWindow(
  invocation: Invocation,
  { from, to }: Pick<HistoryOptions, "from" | "to">,
): void {
  const { backup, ...moment } = getPastOptions(invocation);
  if (hasMoment(moment)) throw usageError("Use --from and --to instead of --at or --at-revision");
  if (backup !== undefined && !isDestination(backup))
    throw usageError(`${backup} has no log. Name a continuous backup, or omit --backup`);
  if (Number(from?.at) > Number(to?.at) || Number(from?.atRevision) > Number(to?.atRevision))
    throw usageError("--to is before --from");
}
