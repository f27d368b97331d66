import { types } from "node:util";
import {
  aString,
  boolean,
  checkArgument,
  checkOptions,
  formatValue,
  rule,
  toHex,
} from "@octopii/common";
import type { Random } from "@octopii/interfaces";
import type { EffectContext } from "../definition/context.js";
import type { ModuleDefinition } from "../definition/definition.js";
import { StoreError } from "../definition/errors.js";
import type { TimerOptions } from "../definition/tasks.js";
import { validate } from "../definition/validate.js";
import { encodeValue } from "../encoding/values.js";
import type { Transaction } from "../executor/transaction.js";
import { maxReservedInputBytes, reservedIdSuffix } from "../machine/data-size.js";
import {
  getQueue,
  inputsTable,
  type Task,
  type TaskKey,
  tasksTable,
  timersTable,
} from "./queue.js";

const timerRules = {
  key: aString,
  reserved: boolean,
  afterMs: rule("a finite number", Number.isFinite),
  at: rule("a Date or milliseconds since the epoch", (value) =>
    Number.isFinite(types.isDate(value) ? value.getTime() : value),
  ),
};
const oneDueTime = rule("an object with a key and either afterMs or at", (value) => {
  const { key, afterMs, at } = Object(value);
  return key !== undefined && (afterMs === undefined) !== (at === undefined);
});

/** Stores a timer, replacing the one with the same key. The caller has validated the command. */
export function scheduleTimer(
  tx: Transaction,
  random: Random,
  timer: TimerOptions,
  command: string,
  input: unknown,
): void {
  checkOptions("schedule()", timer, timerRules, "timer");
  checkArgument("schedule()", "timer", timer, oneDueTime);
  const { key } = timer;
  const date = timer.at === undefined ? {} : { at: Math.ceil(Number(timer.at)) };
  const dueAt = date.at === undefined ? tx.now + (timer.afterMs ?? 0) : date.at + tx.timeOffsetMs;
  const task = { name: command, key, attempts: 0, ...date };
  const queue = getQueue(task);
  const bytes = encodeInput(task, input);
  // A handler that catches an error from here must not commit half of a timer.
  tx.attempt(() => {
    cancelTimer(tx, key);
    const isReserved =
      timer.reserved === true && bytes.length <= maxReservedInputBytes && isEmpty(tx, queue);
    const id = createId(tx, random) + (isReserved ? reservedIdSuffix : "");
    const taskKey: TaskKey = [queue, Math.ceil(dueAt), id];
    tx.table<TaskKey>(timersTable).set(key, taskKey);
    addTask(tx, taskKey, task, bytes);
  });
}

/** Deletes a timer, and returns whether it existed. */
export function cancelTimer(tx: Transaction, key: string): boolean {
  checkArgument("cancel()", "key", key, aString);
  const timers = tx.table<TaskKey>(timersTable);
  const taskKey = timers.get(key);
  if (taskKey === undefined) return false;
  return tx.attempt(() => {
    tx.table<Task, TaskKey>(tasksTable).delete(taskKey);
    tx.table(inputsTable).delete(taskKey[2]);
    return timers.delete(key);
  });
}

/** Stores an effect in the outbox, and returns its id. */
export function enqueueEffect(
  tx: Transaction,
  random: Random,
  definition: ModuleDefinition,
  name: string,
  payload: unknown,
): string {
  bindEffect(definition, name, payload);
  const id = createId(tx, random);
  const task = { name, attempts: 0 };
  tx.attempt(() => addTask(tx, [getQueue(task), tx.now, id], task, encodeInput(task, payload)));
  return id;
}

/**
 * Validates the payload, and returns a function that runs the effect with it.
 * @throws {StoreError} `UNKNOWN_NAME` or `INVALID_INPUT`.
 */
export function bindEffect(
  definition: ModuleDefinition,
  name: string,
  payload: unknown,
): (context: EffectContext) => unknown {
  const effect = typeof name === "string" ? definition.effects[name] : undefined;
  if (typeof effect === "function") return (context) => effect(payload as never, context);
  if (effect !== undefined) {
    const output = validate(`Effect ${name}`, effect.input, payload);
    return (context) => effect.run(output as never, context);
  }
  throw new StoreError(
    "OCTOPII_STORE_UNKNOWN_NAME",
    `The leader's code has no effect named ${formatValue(name)}. Add it to the store's effects.`,
  );
}

const isEmpty = (tx: Transaction, queue: string): boolean =>
  tx.table<Task, TaskKey>(tasksTable).keys({ prefix: [queue], limit: 1 }).length === 0;

const encodeInput = ({ name }: Task, input: unknown): Uint8Array =>
  encodeValue(input, `The input of ${name}`);

function addTask(tx: Transaction, taskKey: TaskKey, task: Task, bytes: Uint8Array): void {
  tx.table<Uint8Array>(inputsTable).set(taskKey[2], bytes);
  tx.table<Task, TaskKey>(tasksTable).set(taskKey, task);
}

/**
 * Returns the time followed by 96 random bits. A counter would repeat after a backup is restored,
 * and another system would then drop a new effect as a duplicate.
 */
function createId(tx: Transaction, random: Random): string {
  return tx.now.toString(16).padStart(12, "0") + toHex(random.bytes(12));
}
