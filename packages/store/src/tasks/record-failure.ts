import { getErrorCode, getMessageWithCause } from "@octopii/common";
import type { Random } from "@octopii/interfaces";
import { isStoreRejection } from "../definition/store.js";
import type { TaskOptions } from "../definition/tasks.js";
import type { Transaction } from "../executor/transaction.js";
import { maxRetryDelayMs } from "./options.js";
import {
  type DeadLetterRow,
  deadLettersTable,
  dequeue,
  getKind,
  getQueue,
  moveTask,
  type Task,
  type TaskKey,
} from "./queue.js";

const maxMessageChars = 1_000;

/** A failed attempt. `task` counts it. */
export interface Failure {
  readonly task: Task;
  readonly error: unknown;
  readonly isFinal: boolean;
}

/** Queues a task again with backoff, or makes it a dead letter. `task` counts the attempt. */
export function recordFailure(
  tx: Transaction,
  key: TaskKey,
  task: Task,
  error: unknown,
  { maxAttempts, retryDelayMs }: Required<TaskOptions>,
  random: Random,
): Failure {
  const kind = getKind(task);
  const isFinal = task.attempts >= maxAttempts || (kind === "timer" && isStoreRejection(error));
  if (isFinal) {
    const { isSuspect, at, ...rest } = task;
    const failedAt = tx.now - tx.timeOffsetMs;
    const letter = { kind, ...rest, failedAt, error: describeError(error) };
    dequeue(tx, key, task);
    tx.table<DeadLetterRow>(deadLettersTable).set(key[2], letter);
  } else {
    const delayMs = Math.min(retryDelayMs * 2 ** (task.attempts - 1), maxRetryDelayMs);
    const jitter = 1 - random.uint32() / 2 ** 33;
    moveTask(tx, key, [getQueue(task), tx.now + Math.ceil(delayMs * jitter), key[2]], task);
  }
  return { task, error, isFinal };
}

/** Returns bounded, encodable text for any thrown value. */
function describeError(error: unknown): DeadLetterRow["error"] {
  const clip = (text: string): string => Buffer.from(text.slice(0, maxMessageChars)).toString();
  try {
    const code = getErrorCode(error);
    const message = clip(getMessageWithCause(error));
    return typeof code === "string" ? { message, code: clip(code) } : { message };
  } catch {
    return { message: "The thrown value cannot be converted to a string." };
  }
}
