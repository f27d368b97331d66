import type { ReplayInfo } from "@octopii/backup";
import type { StateMachine } from "@octopii/core";
import {
  type LoggedChange,
  observeReplay,
  openBackup,
  type TableRange,
} from "@octopii/store/admin";
import {
  getPastOptions,
  hasMoment,
  isDestination,
  type MomentOptions,
  type PastSource,
  withBackupFile,
  withPastSource,
} from "../backup/backup-source.ts";
import type { Invocation } from "../command/command.ts";
import { usageError } from "../errors.ts";
import { type Io, writeAndDrain } from "../terminal/output.ts";
import { hasBound, hasRange } from "./diff.ts";
import { parseKey, showValue } from "./json.ts";
import { type BoundOptions, toRange } from "./read.ts";
import { formatChange } from "./watch.ts";

/** The options of `octopii data history`. Both ends of the window are inclusive. */
interface HistoryOptions extends BoundOptions {
  readonly from?: MomentOptions;
  readonly to?: MomentOptions;
  readonly deletes?: true;
  readonly limit: number;
}

/** Returns the last moment before a revision or a time. */
export const getMomentBefore = ({ at = 0, atRevision }: MomentOptions): MomentOptions =>
  atRevision === undefined
    ? { at: Math.max(0, at - 1) }
    : { atRevision: Math.max(0, atRevision - 1) };

/** Checks `--from` and `--to`, and the options of `octopii data` that they exclude. */
export function validateWindow(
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

/** Replays the log, and prints the last changes of a range, oldest first. */
export async function listChanges(
  invocation: Invocation,
  table: string,
  text: string | undefined,
  options: HistoryOptions,
): Promise<void> {
  const { from = { atRevision: 0 }, to, deletes, limit } = options;
  const { json, io } = invocation;
  validateWindow(invocation, options);
  if (table[0] === "$") throw usageError(`${table} has no revisions, and so no history`);
  const key = text === undefined ? undefined : parseKey(text);
  const range = { ...toRange(table, options), ...(key !== undefined && { gte: key, lte: key }) };
  const changes: LoggedChange[] = [];
  let count = 0;
  const observe = (machine: StateMachine): void =>
    observeReplay(machine, range, (change) => {
      if (change.revision < (from.atRevision ?? 0) || change.time < (from.at ?? 0)) return;
      if (deletes && change.value !== undefined) return;
      count++;
      if (changes.push(change) >= 2 * limit) changes.splice(0, limit);
    });
  const { at: time, atRevision: revision } = getMomentBefore(from);
  async function describeSearch(path: string, info?: ReplayInfo): Promise<void> {
    io.stderr.write(`The changes after revision ${info?.startRevision} were searched.\n`);
    const previous = info?.histories[info.histories.indexOf(info.history) - 1];
    if (previous !== undefined)
      io.stderr.write(
        `For the changes in the history before this one, add --history ${previous}.\n`,
      );
    if (count > 0 && !hasBound(range)) return;
    const isKnown = await hasRange(await openBackup(path), range);
    if (count > 0) return;
    io.stderr.write(`No changes.${isKnown ? "" : " The table is empty or does not exist."}\n`);
  }
  await withPastSource(invocation, (source) =>
    withBackupFile({ ...source, ...to, observe, start: { time, revision } }, io, describeSearch),
  );
  for (const change of changes.slice(-limit))
    if (!(await writeAndDrain(io.stdout, `${formatChange(change, json)}\n`))) return;
  if (count > limit)
    io.stderr.write(`Earlier changes not shown: ${count - limit}. Raise --limit, or use --to.\n`);
}

/**
 * The keys that changed after a revision, as `showValue` prints them. A key whose only change is a
 * delete has the time of that delete, and any other has -Infinity.
 */
export type LaterChanges = ReadonlyMap<string, number>;

/** Replays the log from `revision` to its end, and each history that has been started since. */
export async function findLaterChanges(
  range: TableRange,
  revision: number,
  source: PastSource,
  io: Io,
): Promise<LaterChanges> {
  const later = new Map<string, number>();
  const observe = (machine: StateMachine): void =>
    observeReplay(machine, range, (change) => {
      if (change.revision <= revision) return;
      const key = showValue(change.key);
      later.set(key, change.value === undefined && !later.has(key) ? change.time : -Infinity);
    });
  const read = (selection: MomentOptions) =>
    withBackupFile({ ...source, ...selection, observe, start: { revision } }, io, (_, info) =>
      Promise.resolve(info as ReplayInfo),
    );
  const { history: own, histories } = await read({});
  for (const history of histories.slice(histories.indexOf(own) + 1)) await read({ history });
  return later;
}
