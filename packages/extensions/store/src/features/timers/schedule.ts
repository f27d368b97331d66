import { types } from "node:util";
import {
  aString,
  boolean,
  checkArgument,
  checkOptions,
  formatValue,
  objectOrEmpty,
  rule,
} from "@octopii/common";
import type { Random } from "@octopii/interfaces";
import { encodeValue } from "../../data/encoding/values.js";
import { maxReservedInputBytes, reservedIdSuffix } from "../../data/machine/data-size.js";
import { createValueError } from "../../definition/errors.js";
import type { TimerOptions } from "../../definition/timers.js";
import type { Transaction } from "../../execution/executor/transaction.js";
import { createId, inputsTable } from "../jobs/shared.js";
import { assignKey, cancelTimer, countTimers, enqueue, findTimer } from "./queue.js";

const timerRules = {
  key: aString,
  reserved: boolean,
  afterMs: rule("a finite number", Number.isFinite),
  at: rule("a Date or milliseconds since the epoch", (value) =>
    Number.isFinite(types.isDate(value) ? value.getTime() : value),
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
  const date = timer.at === undefined ? {} : { at: Math.ceil(Number(timer.at)) };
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
