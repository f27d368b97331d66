import { aString, checkArgument, checkOptions, integer, rule, text } from "@octopii/common";
import { decodeValue } from "../../data/encoding/values.js";
import type { ModuleDefinition } from "../../definition/definition.js";
import { StoreError } from "../../definition/errors.js";
import type {
  PendingTimer,
  TimerPage,
  TimerSelection,
  TimerStatus,
} from "../../definition/operations.js";
import type { Entry } from "../../definition/table.js";
import { type BuiltIns, createUnknownError } from "../../execution/executor/handlers.js";
import type { ReadTransaction, Transaction } from "../../execution/executor/transaction.js";
import { inputsTable } from "../jobs/tasks.js";
import {
  isPaused,
  moveTask,
  pausedTable,
  startedQueue,
  type Task,
  type TaskKey,
  tasksTable,
  timersTable,
} from "./queue.js";
import { cancelTimer } from "./schedule.js";

type Commands = ModuleDefinition["commands"];
type Row = Entry<Task, TaskKey>;
/** A {@link TaskKey}, or the first elements of one. */
type Position = readonly (string | number)[];

const defaultPageTimers = 100;
const maxPageBytes = 1024 * 1024;
/** No counter is stored, because every timer would have to write it. */
const maxCountedTimers = 10_000;
const selectionRules = {
  command: aString,
  dueBefore: rule("milliseconds since the epoch", Number.isFinite),
  limit: integer(1, 1_000),
  cursor: text("the cursor of a page", /^[\w.-]+,-?\d+(\.\d+)?(e\+\d+)?,\w+$/),
};

/** Returns the commands and queries behind `AdminClient.timers`. */
export function createTimerBuiltIns(commands: Commands): BuiltIns {
  const change = (work: (tx: Transaction, row: Row) => void) => (tx: Transaction, key: string) => {
    const row = findTimer(tx, key);
    if (row === undefined) return false;
    validateUnprotected(commands, row.value.name);
    work(tx, row);
    return true;
  };
  return {
    commands: {
      "$timers.cancel": change((tx, { value }) => cancelTimer(tx, value.key)),
      "$timers.retry": change((tx, { key, value: { at, ...task } }) => {
        const [queue, dueAt, id] = key;
        if (queue !== startedQueue) moveTask(tx, key, [queue, Math.min(dueAt, tx.now), id], task);
      }),
      "$timers.pause"(tx, command: string) {
        checkArgument("timers.pause()", "command", command, aString);
        if (!(command in commands)) throw createUnknownError("command", command);
        validateUnprotected(commands, command);
        tx.table(pausedTable).set(command, true);
      },
      "$timers.resume"(tx, command: string) {
        checkArgument("timers.resume()", "command", command, aString);
        // A deploy may have removed a paused command.
        if (!tx.table(pausedTable).delete(command) && !(command in commands))
          throw createUnknownError("command", command);
      },
    },
    queries: {
      "$timers.status": (view) => readStatus(view, commands),
      "$timers.list": listTimers,
      "$timers.get"(view, key: string) {
        const row = findTimer(view, key);
        return row && describeTimer(view, row).timer;
      },
    },
  };
}

const isProtected = (commands: Commands, name: string): boolean =>
  Object(commands[name]).protectsTimers === true;

function validateUnprotected(commands: Commands, name: string): void {
  if (!isProtected(commands, name)) return;
  const message = `The timers of ${name} are protected, because its module would stop working without them. Use the module's own commands instead.`;
  throw new StoreError("OCTOPII_STORE_INVALID_INPUT", message);
}

function findTimer(view: ReadTransaction, timerKey: string): Row | undefined {
  checkArgument("timers", "key", timerKey, aString);
  const key = view.table<TaskKey>(timersTable).get(timerKey);
  return key && { key, value: view.table<Task, TaskKey>(tasksTable).get(key) as Task };
}

/** Returns the first task after all those that start with `gt`. */
const findNext = (view: ReadTransaction, gt: Position, command?: string): Row | undefined =>
  view
    .table<Task, Position>(tasksTable)
    .range({ gt, limit: 1, ...(command !== undefined && { prefix: [command] }) })[0] as Row;

function readStatus(view: ReadTransaction, commands: Commands): TimerStatus[] {
  const dueTimes = new Map<string, number>();
  for (let row = findNext(view, [startedQueue]); row; row = findNext(view, [row.key[0]]))
    dueTimes.set(row.key[0], getDueTime(view, row));
  const tasks = view.table<Task, TaskKey>(tasksTable);
  const names = new Set([...dueTimes.keys(), ...view.table(pausedTable).keys()]);
  return [...names].sort().map((command) => {
    const nextDueAt = dueTimes.get(command);
    return {
      command,
      isPaused: isPaused(view, command),
      isProtected: isProtected(commands, command),
      pending: tasks.count({ prefix: [command], limit: maxCountedTimers }),
      ...(nextDueAt !== undefined && { nextDueAt }),
    };
  });
}

function listTimers(view: ReadTransaction, selection: TimerSelection = {}): TimerPage {
  checkOptions("timers.list()", selection, selectionRules, "selection");
  const { command, dueBefore = Infinity, limit = defaultPageTimers, cursor } = selection;
  const timers: PendingTimer[] = [];
  const start = cursor?.split(",").map((part, index) => (index === 1 ? Number(part) : part));
  let last: TaskKey | undefined;
  let bytes = 0;
  for (let row = findNext(view, start ?? [startedQueue], command); row !== undefined; ) {
    const isPastEnd = row.key[1] - view.timeOffsetMs >= dueBefore;
    if (!isPastEnd && getDueTime(view, row) < dueBefore) {
      const found = describeTimer(view, row);
      bytes += found.bytes;
      if (last !== undefined && (timers.length === limit || bytes > maxPageBytes))
        return { timers, cursor: last.join(",") };
      timers.push(found.timer);
      last = row.key;
    }
    row = findNext(view, isPastEnd ? [row.key[0]] : row.key, command);
  }
  return { timers, cursor: undefined };
}

/** After a reset of the store time, a timer with a date moves only when it is reached. */
const getDueTime = (view: ReadTransaction, { key, value }: Row): number =>
  Math.max(key[1] - view.timeOffsetMs, value.at ?? -Infinity);

function describeTimer(view: ReadTransaction, row: Row): { timer: PendingTimer; bytes: number } {
  const { name, key, attempts } = row.value;
  const id = row.key[2];
  const input = view.table<Uint8Array>(inputsTable).get(id) as Uint8Array;
  const timer = {
    ...(view.table<TaskKey>(timersTable).get(key)?.[2] === id && { key }),
    command: name,
    input: decodeValue(input),
    dueAt: getDueTime(view, row),
    attempts,
  };
  return { timer, bytes: input.length + key.length };
}
