import { types } from "node:util";
import {
  aString,
  boolean,
  checkArgument,
  checkOptions,
  formatValue,
  getTemporalType,
  objectOrEmpty,
  rule,
} from "@octopii/common";
import type { Random } from "@octopii/interfaces";
import { encodeValue } from "../../data/encoding/values.ts";
import { maxReservedInputBytes, reservedIdSuffix } from "../../data/machine/data-size.ts";
import { createValueError } from "../../definition/errors.ts";
import type { RangeOptions } from "../../definition/table.ts";
import type { TimerOptions } from "../../definition/timers.ts";
import type { ReadTransaction, Transaction } from "../../execution/executor/transaction.ts";
import { createId, inputsTable } from "../jobs/shared.ts";

/** Every timer: its {@link StoredPosition} to its {@link TimerRow}. */
export const queuesTable = "$tasks";
/** The key that the application gave a timer, to the timer's {@link StoredPosition}. */
const keysTable = "$timers";
/**
 * Has a row for each paused command. The name starts with {@link queuesTable}, so the runner's key
 * prefix covers both tables and resuming a command wakes the runner.
 */
export const pausedTable = "$tasksPaused";

/** Holds the timers whose attempt was recorded before it started, until that attempt ends. */
export const startedQueue = "";

/** Where a timer is queued. Timers are ordered by these fields. */
interface Position {
  /** The command's name, or {@link startedQueue}. One command's backlog thus delays no other. */
  readonly queue: string;
  /** In whole milliseconds of log time. */
  readonly dueAt: number;
  readonly id: string;
}

type StoredPosition = readonly [queue: string, dueAt: number, id: string];
/** A {@link StoredPosition}, or its first elements. */
type Bound = readonly (string | number)[];

/** A stored timer, without its input. */
export interface TimerRow {
  /** The name of the command. */
  readonly name: string;
  readonly key: string;
  /** The number of recorded attempts. */
  readonly attempts: number;
  /** Set from the attempt that follows an interruption, until an attempt ends normally. */
  readonly isSuspect?: true;
  /** The store time of a timer that was set to a date. Setting the time back postpones it. */
  readonly at?: number;
}

export interface QueuedTimer extends Position {
  readonly row: TimerRow;
}

export const encodePosition = ({ queue, dueAt, id }: Position): StoredPosition => [
  queue,
  dueAt,
  id,
];

const getQueues = (tx: Transaction) => tx.table<TimerRow, StoredPosition>(queuesTable);

export const readTimers = (view: ReadTransaction, range: RangeOptions<Bound>): QueuedTimer[] =>
  view
    .table<TimerRow, Bound>(queuesTable)
    .range(range)
    .map(({ key, value: row }) => {
      const [queue, dueAt, id] = key as StoredPosition;
      return { queue, dueAt, id, row };
    });

/** Returns the first timer after all those whose position starts with `gt`, in any or one queue. */
export const findNext = (
  view: ReadTransaction,
  gt: Bound,
  queue?: string,
): QueuedTimer | undefined =>
  readTimers(view, { gt, limit: 1, ...(queue !== undefined && { prefix: [queue] }) })[0];

export const countTimers = (view: ReadTransaction, queue: string, limit: number): number =>
  view.table<TimerRow, Bound>(queuesTable).count({ prefix: [queue], limit });

export const readRow = (view: ReadTransaction, position: Position): TimerRow | undefined =>
  view.table<TimerRow, Bound>(queuesTable).get(encodePosition(position));

function findPosition(view: ReadTransaction, key: string): Position | undefined {
  const stored = view.table<StoredPosition>(keysTable).get(key);
  return stored && { queue: stored[0], dueAt: stored[1], id: stored[2] };
}

/** False for a retried dead letter, whose key may belong to a newer timer by now. */
export const holdsKey = (view: ReadTransaction, { id, row }: QueuedTimer): boolean =>
  findPosition(view, row.key)?.id === id;

/** Returns the timer that has a key. */
export function findTimer(view: ReadTransaction, key: string): QueuedTimer | undefined {
  checkArgument("timers", "key", key, aString);
  const position = findPosition(view, key);
  return position && { ...position, row: readRow(view, position) as TimerRow };
}

export const isPaused = (view: ReadTransaction, command: string): boolean =>
  view.table(pausedTable).get(command) !== undefined;

export const readInput = (view: ReadTransaction, id: string): Uint8Array =>
  view.table<Uint8Array>(inputsTable).get(id) as Uint8Array;

function enqueue(tx: Transaction, timer: QueuedTimer): void {
  getQueues(tx).set(encodePosition(timer), timer.row);
}

/** Makes the timer the one that its key cancels or replaces. */
function assignKey(tx: Transaction, timer: QueuedTimer): void {
  tx.table(keysTable).set(timer.row.key, encodePosition(timer));
}

/** Removes a timer from its queue, but keeps its input. Returns true if it held its key. */
export function dequeue(tx: Transaction, timer: QueuedTimer): boolean {
  getQueues(tx).delete(encodePosition(timer));
  return holdsKey(tx, timer) && tx.table(keysTable).delete(timer.row.key);
}

/** Requeues a timer with `change` applied, by default in its command's queue. It keeps its key. */
export function moveTimer(
  tx: Transaction,
  timer: QueuedTimer,
  change?: Partial<QueuedTimer>,
): void {
  const heldKey = dequeue(tx, timer);
  const moved = { ...timer, queue: timer.row.name, ...change };
  enqueue(tx, moved);
  if (heldKey) assignKey(tx, moved);
}

/** Deletes a timer, and returns whether it existed. */
export function cancelTimer(tx: Transaction, key: string): boolean {
  checkArgument("cancel()", "key", key, aString);
  const position = findPosition(tx, key);
  if (position === undefined) return false;
  return tx.attempt(() => {
    getQueues(tx).delete(encodePosition(position));
    tx.table(inputsTable).delete(position.id);
    return tx.table(keysTable).delete(key);
  });
}

/**
 * Queues a dead letter again, whose input still exists. It does not get its key back, which a newer
 * timer may have.
 */
export function retryTimer(tx: Transaction, id: string, command: string, key: string): void {
  enqueue(tx, { queue: command, dueAt: tx.now, id, row: { name: command, key, attempts: 0 } });
}

/** Returns the time of a timer's option `at`, rounded up, or NaN for any other value. */
function toEpochMs(at: unknown): number {
  const type = getTemporalType(at);
  if (type === "ZonedDateTime") return toEpochMs((at as Temporal.ZonedDateTime).toInstant());
  if (type === "Instant")
    return (at as Temporal.Instant).round({ smallestUnit: "millisecond", roundingMode: "ceil" })
      .epochMilliseconds;
  return typeof at === "number" || types.isDate(at) ? Math.ceil(Number(at)) : Number.NaN;
}

const timerRules = {
  key: aString,
  reserved: boolean,
  afterMs: rule("a finite number", Number.isFinite),
  at: rule(
    "a Date, milliseconds since the epoch, a Temporal.Instant or a Temporal.ZonedDateTime, such as plainDate.toZonedDateTime(timeZone)",
    (value) => Number.isFinite(toEpochMs(value)),
  ),
};
const oneDueTime = rule("an object with a key and either afterMs or at", (value) => {
  const { key, afterMs, at } = objectOrEmpty(value);
  return key !== undefined && (afterMs === undefined) !== (at === undefined);
});

/** Stores a timer, replacing the one with the same key. The caller has validated the command. */
export function scheduleTimer(
  tx: Transaction,
  random: Random,
  timer: TimerOptions,
  command: string,
  input: unknown,
  attempts = 0,
): void {
  checkOptions("schedule()", timer, timerRules, "timer");
  checkArgument("schedule()", "timer", timer, oneDueTime);
  const { key } = timer;
  const pending = findTimer(tx, key)?.row.name;
  if (pending !== undefined && pending !== command) {
    throw createValueError(
      `Cannot schedule ${command}: the key ${formatValue(key)} belongs to a timer of ${pending}. Use another key to keep both, or call cancel(key) first.`,
    );
  }
  const date = timer.at === undefined ? {} : { at: toEpochMs(timer.at) };
  const dueAt = date.at === undefined ? tx.now + (timer.afterMs ?? 0) : date.at + tx.timeOffsetMs;
  const row = { name: command, key, attempts, ...date };
  const bytes = encodeValue(input, `The input of ${command}`);
  // A handler that catches an error from here must not commit half of a timer.
  tx.attempt(() => {
    cancelTimer(tx, key);
    const isReserved =
      timer.reserved === true &&
      bytes.length <= maxReservedInputBytes &&
      countTimers(tx, command, 1) === 0;
    const id = createId(tx.now, random) + (isReserved ? reservedIdSuffix : "");
    const queued = { queue: command, dueAt: Math.ceil(dueAt), id, row };
    assignKey(tx, queued);
    tx.table<Uint8Array>(inputsTable).set(id, bytes);
    enqueue(tx, queued);
  });
}
