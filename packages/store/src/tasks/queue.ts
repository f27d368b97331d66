import type { DeadLetter } from "../definition/tasks.js";
import type { Transaction } from "../executor/transaction.js";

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

/** Each effect has a queue with its own name. All timers are in this one. */
export const timerQueue = "";

/** Orders each queue by due time, a whole number of milliseconds since the epoch. */
export type TaskKey = readonly [queue: string, dueAt: number, id: string];

/** A waiting timer or effect. `attempts` counts its recorded failures. */
export type Task = Pick<DeadLetter, "name" | "key" | "attempts">;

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
