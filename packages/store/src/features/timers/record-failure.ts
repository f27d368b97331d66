import { isStoreRejection } from "../../definition/store.js";
import type { TimerRetryOptions } from "../../definition/timers.js";
import type { Transaction } from "../../execution/executor/transaction.js";
import type { ClaimHost } from "../jobs/claims.js";
import { JobWriter } from "../jobs/job-rows.js";
import {
  addStack,
  describeFailure,
  describeStack,
  getBackoffMs,
  timerPrefix,
} from "../jobs/tasks.js";
import { dequeue, getQueue, moveTask, type Task, type TaskKey } from "./queue.js";

/** A failed attempt. `task` counts it. */
export interface Failure {
  readonly task: Task;
  readonly error: unknown;
  readonly isFinal: boolean;
}

/** Queues a timer again with backoff, or makes it a failed job. `task` counts the attempt. */
export function recordFailure(
  tx: Transaction,
  taskKey: TaskKey,
  task: Task,
  error: unknown,
  { maxAttempts, retryDelayMs }: Required<TimerRetryOptions>,
  { policies, random, recordStacks, maxCallBytes }: ClaimHost,
): Failure {
  const { attempts, key } = task;
  const id = taskKey[2];
  const isFinal = attempts >= maxAttempts || isStoreRejection(error);
  if (isFinal) {
    const stack = recordStacks ? describeStack(error) : undefined;
    const failure = addStack(describeFailure(error), stack, maxCallBytes);
    const job = { name: timerPrefix + task.name, attempts, key, error: failure };
    dequeue(tx, taskKey, task);
    JobWriter.run(tx, policies, (writer) => {
      const sequence = writer.editType(job.name).sequence++;
      writer.insert(id, { ...job, state: "failed", at: tx.now, sequence, batch: sequence });
    });
  } else {
    const dueAt = tx.now + getBackoffMs(retryDelayMs, attempts, random);
    moveTask(tx, taskKey, [getQueue(task), dueAt, id], task);
  }
  return { task, error, isFinal };
}
