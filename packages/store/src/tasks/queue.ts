import type { DeadLetter } from "../definition/tasks.js";
import { decodeValue } from "../encoding/values.js";
import type { ReadTransaction, Transaction } from "../executor/transaction.js";

// Timers and effects are both tasks, and share these system tables.
/** Every waiting task: {@link TaskKey} to {@link Task}. */
export const tasksTable = "$tasks";
/** A timer's key to its {@link TaskKey}. */
export const timersTable = "$timers";
/**
 * A task's id to its encoded input. Recording a failure does not rewrite the input, so it cannot
 * exceed the size limit of a transaction.
 */
export const inputsTable = "$taskInputs";
/** A task's id to {@link DeadLetterRow}. */
export const deadLettersTable = "$deadLetters";

/** Orders each queue by due time, a whole number of milliseconds of log time. */
export type TaskKey = readonly [queue: string, dueAt: number, id: string];

/** A timer, which has a `key`, or an effect. `attempts` counts those that are recorded. */
export interface Task extends Pick<DeadLetter, "name" | "key" | "attempts"> {
  /** Set from the attempt that follows an interruption, until an attempt ends normally. */
  readonly isSuspect?: true;
  /** The store time of a timer that was set to a date. A reset of the time postpones it. */
  readonly at?: number;
}

/** Holds the tasks whose attempt was recorded before it started, until that attempt ends. */
export const startedQueue = "";

export const getKind = ({ key }: Task): DeadLetter["kind"] =>
  key === undefined ? "effect" : "timer";

/** Each command and each effect has its own queue, so that a backlog delays no other. */
export const getQueue = (task: Task): string => `${getKind(task)}/${task.name}`;

/** A dead letter as it is stored. */
export type DeadLetterRow = Omit<DeadLetter, "id" | "input">;

/** Removes a task from its queue. Returns true if it was a timer that held its key. */
export function dequeue(tx: Transaction, taskKey: TaskKey, task: Task): boolean {
  tx.table<Task, TaskKey>(tasksTable).delete(taskKey);
  if (task.key === undefined) return false;
  const timers = tx.table<TaskKey>(timersTable);
  // A retried dead letter does not hold its key, which may belong to a newer timer by now.
  return timers.get(task.key)?.[2] === taskKey[2] && timers.delete(task.key);
}

/** Gives a queued task another position and state. A timer keeps its key. */
export function moveTask(tx: Transaction, from: TaskKey, to: TaskKey, task: Task): void {
  const heldKey = dequeue(tx, from, task);
  tx.table<Task, TaskKey>(tasksTable).set(to, task);
  if (heldKey) tx.table<TaskKey>(timersTable).set(task.key as string, to);
}

export const isQueued = (tx: Transaction, taskKey: TaskKey): boolean =>
  tx.table<Task, TaskKey>(tasksTable).get(taskKey) !== undefined;

export const readInput = (view: ReadTransaction, id: string): unknown =>
  decodeValue(view.table<Uint8Array>(inputsTable).get(id) as Uint8Array);

export function completeTask(tx: Transaction, taskKey: TaskKey, task: Task): void {
  dequeue(tx, taskKey, task);
  tx.table(inputsTable).delete(taskKey[2]);
}
