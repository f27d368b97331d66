import type { ReplayInfo } from "@octopii/backup";
import type { StateMachine } from "@octopii/core";
import {
  type LoggedChange,
  observeReplay,
  openBackup,
  type TableRange,
} from "@octopii/store/admin";
import { type MomentOptions, type PastSource, withBackupFile } from "../backup/backup-source.js";
import type { Invocation } from "../command/command.js";
import { usageError } from "../errors.js";
import { type Io, writeAndDrain } from "../terminal/output.js";
import { hasBound, hasRange } from "./diff.js";
import { showValue } from "./json.js";
import { formatChange } from "./watch.js";

/** The options of `octopii data history`. Both ends of the window are inclusive. */
export interface HistoryOptions {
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

/** Replays the log, and prints the last changes of a range, oldest first. */
export async function listChanges(
  range: TableRange,
  { from = { atRevision: 0 }, to, deletes, limit }: HistoryOptions,
  source: PastSource,
  { json, io }: Invocation,
): Promise<void> {
  if (range.table[0] === "$")
    throw usageError(`${range.table} has no revisions, and so no history`);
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
  const options = { ...source.options, ...to, observe, start: { time, revision } };
  await withBackupFile(source.location, options, io, async (path, info) => {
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
  });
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
  const options = { ...source.options, observe, start: { revision } };
  const read = (selection: MomentOptions) =>
    withBackupFile(source.location, { ...options, ...selection }, io, (_, info) =>
      Promise.resolve(info as ReplayInfo),
    );
  const { history: own, histories } = await read({});
  for (const history of histories.slice(histories.indexOf(own) + 1)) await read({ history });
  return later;
}
