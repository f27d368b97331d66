import { decodeValue } from "../../data/encoding/values.js";
import type { ReadTransaction, Transaction } from "../../execution/executor/transaction.js";
import { inputsTable } from "../jobs/tasks.js";

/** Every timer: {@link TaskKey} to {@link Task}. */
export const tasksTable = "$tasks";
/** A timer's key to its {@link TaskKey}. */
export const timersTable = "$timers";
/** Has the name of each paused command. It starts like {@link tasksTable}, to wake the runner. */
export const pausedTable = "$tasksPaused";

/** Orders each queue by due time, a whole number of milliseconds of log time. */
export type TaskKey = readonly [queue: string, dueAt: number, id: string];

/** A stored timer. */
export interface Task {
  /** The name of the command. */
  readonly name: string;
  readonly key: string;
  /** The attempts that are recorded. */
  readonly attempts: number;
  /** Set from the attempt that follows an interruption, until an attempt ends normally. */
  readonly isSuspect?: true;
  /** The store time of a timer that was set to a date. A reset of the time postpones it. */
  readonly at?: number;
}

/** Holds the tasks whose attempt was recorded before it started, until that attempt ends. */
export const startedQueue = "";

/** Each command has its own queue, so that a backlog delays no other. */
export const getQueue = (task: Task): string => task.name;

/** Removes a task from its queue. Returns true if it held its key. */
export function dequeue(tx: Transaction, taskKey: TaskKey, task: Task): boolean {
  tx.table<Task, TaskKey>(tasksTable).delete(taskKey);
  const timers = tx.table<TaskKey>(timersTable);
  // A retried dead letter does not hold its key, which may belong to a newer timer by now.
  return timers.get(task.key)?.[2] === taskKey[2] && timers.delete(task.key);
}

/** Gives a queued task another position and state. It keeps its key. */
export function moveTask(tx: Transaction, from: TaskKey, to: TaskKey, task: Task): void {
  const heldKey = dequeue(tx, from, task);
  tx.table<Task, TaskKey>(tasksTable).set(to, task);
  if (heldKey) tx.table<TaskKey>(timersTable).set(task.key, to);
}

export const isQueued = (tx: Transaction, taskKey: TaskKey): boolean =>
  tx.table<Task, TaskKey>(tasksTable).get(taskKey) !== undefined;

export const isPaused = (view: ReadTransaction, command: string): boolean =>
  view.table(pausedTable).get(command) !== undefined;

export const readInput = (view: ReadTransaction, id: string): unknown =>
  decodeValue(view.table<Uint8Array>(inputsTable).get(id) as Uint8Array);

export function completeTask(tx: Transaction, taskKey: TaskKey, task: Task): void {
  dequeue(tx, taskKey, task);
  tx.table(inputsTable).delete(taskKey[2]);
}
