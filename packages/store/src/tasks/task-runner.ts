import { getErrorCode, getMessageWithCause, onAbort, sleep } from "@octopii/common";
import type { Logger, Random, Scheduler, Timer } from "@octopii/interfaces";
import type { ModuleDefinition } from "../definition/definition.js";
import { isStoreError, StoreError } from "../definition/errors.js";
import { isStoreRejection } from "../definition/store.js";
import type { ReadonlyTable } from "../definition/table.js";
import type { TaskOptions } from "../definition/tasks.js";
import type { Write } from "../encoding/rows.js";
import { decodeValue } from "../encoding/values.js";
import type { Executor } from "../executor/executor.js";
import type { Handlers } from "../executor/handlers.js";
import type { Reads } from "../executor/reads.js";
import { runDetached } from "../executor/run-detached.js";
import type { ReadTransaction, Transaction } from "../executor/transaction.js";
import type { StoreMachine } from "../machine/store-machine.js";
import { maxRetryDelayMs } from "./options.js";
import {
  type DeadLetterRow,
  deadLettersTable,
  dequeue,
  inputsTable,
  type Task,
  type TaskKey,
  tasksTable,
  timerQueue,
  timersTable,
} from "./queue.js";
import { bindEffect } from "./schedule.js";

/** The most timers that are firing at once, so that a backlog cannot starve commands. */
const maxFiringTimers = 128;
/** A scheduler's timer is monotonic, so it misses a forward step of the wall clock. */
const maxSleepMs = 10_000;
const resubmitDelayMs = 250;
/** How long a timer waits if its command would grow the data while space is short. */
const noSpaceDelayMs = 5_000;
const maxMessageChars = 1_000;

/** The dependencies of a {@link TaskRunner}. */
interface TaskDependencies {
  readonly definition: ModuleDefinition;
  readonly machine: StoreMachine;
  readonly executor: Executor;
  readonly handlers: Handlers;
  readonly reads: Reads;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
}

interface Failure {
  readonly task: Task;
  readonly error: unknown;
  readonly isFinal: boolean;
}

/**
 * Fires due timers and runs due effects until `signal` aborts. Each transaction first checks that
 * its task is still queued, so repeating one is harmless, on this leader or on another.
 */
export class TaskRunner {
  readonly #dependencies: TaskDependencies;
  readonly #options: Required<TaskOptions>;
  readonly #signal: AbortSignal;
  /** The ids of the tasks in progress, by queue. */
  readonly #running = new Map<string, Set<string>>();
  #timer: Timer | undefined;
  #isWaking = false;

  constructor(dependencies: TaskDependencies, options: Required<TaskOptions>, signal: AbortSignal) {
    this.#dependencies = dependencies;
    this.#signal = signal;
    this.#options = options;
  }

  start(): void {
    const unsubscribe = this.#dependencies.machine.subscribe({
      onApplied: ({ transactions }) => {
        if (transactions.some(({ writes }) => writes.some(isTaskWrite))) this.#wake();
      },
      onRestored: () => this.#wake(),
    });
    onAbort(this.#signal, () => {
      unsubscribe();
      this.#timer?.cancel();
    });
    this.#wake();
  }

  #wake(): void {
    if (this.#isWaking || this.#signal.aborted) return;
    this.#isWaking = true;
    this.#dependencies.scheduler.nextTurn(() => {
      this.#isWaking = false;
      if (!this.#signal.aborted)
        this.#dependencies.reads.read((view) => this.#scan(view.table(tasksTable)));
    });
  }

  #scan(tasks: ReadonlyTable<Task, TaskKey>): void {
    const now = this.#dependencies.executor.now();
    const findFirst = (gt?: TaskKey) =>
      tasks.range({ ...(gt && { gt }), limit: 1 }).entries[0]?.key;
    let nextDueAt = Infinity;
    // The queues come from the table, because one may belong to an effect that this code lacks.
    for (let head = findFirst(); head; head = findFirst([head[0], Infinity, "~"])) {
      const queue = head[0];
      if (head[1] <= now) this.#startDue(tasks, queue, now);
      const next = head[1] > now ? head : findFirst([queue, now + 1, ""]);
      if (next?.[0] === queue) nextDueAt = Math.min(nextDueAt, next[1]);
    }
    this.#timer?.cancel();
    if (nextDueAt === Infinity || this.#signal.aborted) return;
    const delayMs = Math.min(nextDueAt - now, maxSleepMs);
    this.#timer = this.#dependencies.scheduler.setTimer(delayMs, () => this.#wake());
  }

  #startDue(tasks: ReadonlyTable<Task, TaskKey>, queue: string, now: number): void {
    const limit = queue === timerQueue ? maxFiringTimers : this.#options.maxConcurrentEffects;
    const running = this.#running.get(queue) ?? new Set();
    this.#running.set(queue, running);
    if (running.size >= limit) return;
    const due = tasks.range({ prefix: [queue], lt: [queue, now + 1], limit }).entries;
    for (const { key, value } of due) {
      const id = key[2];
      if (running.size >= limit || this.#signal.aborted) return;
      if (running.has(id)) continue;
      running.add(id);
      void this.#run(key, value).then(() => {
        running.delete(id);
        this.#wake();
      });
    }
  }

  async #run(key: TaskKey, task: Task): Promise<void> {
    let settle = (tx: Transaction): Failure | undefined => this.#fireTimer(tx, key, task);
    if (key[0] !== timerQueue) {
      settle = await this.#runEffect(key[2], task).then(
        () => (tx: Transaction) => void completeTask(tx, key, task),
        (error) => (tx: Transaction) => this.#recordFailure(tx, key, task, error, false),
      );
    }
    const work = (tx: Transaction): Failure | undefined =>
      tx.table<Task, TaskKey>(tasksTable).get(key) === undefined ? undefined : settle(tx);
    while (!this.#signal.aborted) {
      try {
        const failure = await this.#dependencies.executor.submit(work, `tasks/${key[0]}`);
        if (failure !== undefined) this.#logFailure(key[2], failure);
        return;
      } catch (error) {
        if (this.#signal.aborted) return;
        this.#dependencies.logger.debug({ id: key[2], error }, "Task transaction failed");
        await sleep(this.#dependencies.scheduler, resubmitDelayMs, this.#signal);
      }
    }
  }

  #fireTimer(tx: Transaction, key: TaskKey, task: Task): Failure | undefined {
    try {
      tx.attemptIfSpace(() => {
        const input = readInput(tx, key[2]);
        // Deleting first lets the command schedule the same key again.
        completeTask(tx, key, task);
        this.#dependencies.handlers.runCommand(tx, task.name, input);
      });
      return undefined;
    } catch (error) {
      if (!isStoreError(error, "OCTOPII_NO_SPACE"))
        return this.#recordFailure(tx, key, task, error, isStoreRejection(error));
      // Not an attempt, because the command is not at fault.
      requeue(tx, [key[0], tx.now + noSpaceDelayMs, key[2]], task, dequeue(tx, key, task));
      return undefined;
    }
  }

  /** Settles at the timeout or when the runner stops, even if the effect ignores its signal. */
  async #runEffect(id: string, { name, attempts }: Task): Promise<void> {
    const { definition, scheduler, reads } = this.#dependencies;
    const { effectTimeoutMs } = this.#options;
    const payload = reads.read((view) => readInput(view, id));
    const effect = bindEffect(definition, name, payload);
    const controller = new AbortController();
    const { signal } = controller;
    const timer = scheduler.setTimer(effectTimeoutMs, () => {
      const message = `Effect ${name} did not finish within ${effectTimeoutMs} ms. Raise tasks.effectTimeoutMs if it needs longer.`;
      controller.abort(new StoreError("OCTOPII_TIMEOUT", message, { outcome: "unknown" }));
    });
    const removeListener = onAbort(this.#signal, (reason) => controller.abort(reason));
    try {
      await new Promise((resolve, reject) => {
        onAbort(signal, reject);
        const result = runDetached(() => effect({ id, attempt: attempts + 1, signal }));
        Promise.resolve(result).then(resolve, reject);
      });
    } finally {
      timer.cancel();
      removeListener();
    }
  }

  #recordFailure(
    tx: Transaction,
    key: TaskKey,
    previous: Task,
    error: unknown,
    isRejection: boolean,
  ): Failure {
    const { maxAttempts, retryDelayMs } = this.#options;
    const [queue, , id] = key;
    const task = { ...previous, attempts: previous.attempts + 1 };
    const heldKey = dequeue(tx, key, task);
    const isFinal = isRejection || task.attempts >= maxAttempts;
    if (isFinal) {
      const kind = queue === timerQueue ? "timer" : "effect";
      const letter = { kind, ...task, failedAt: tx.now, error: describeError(error) } as const;
      tx.table<DeadLetterRow>(deadLettersTable).set(id, letter);
    } else {
      const delayMs = Math.min(retryDelayMs * 2 ** previous.attempts, maxRetryDelayMs);
      const jitter = 1 - this.#dependencies.random.uint32() / 2 ** 33;
      requeue(tx, [queue, tx.now + Math.ceil(delayMs * jitter), id], task, heldKey);
    }
    return { task, error, isFinal };
  }

  #logFailure(id: string, { task, error, isFinal }: Failure): void {
    const kind = task.key === undefined ? "effect" : "timer";
    const fields = { id, kind, task: task.name, key: task.key, attempts: task.attempts, error };
    if (isFinal) this.#dependencies.logger.error(fields, "Task moved to the dead-letter table");
    else this.#dependencies.logger.warn(fields, "Task failed and will be retried");
  }
}

const isTaskWrite = ({ key }: Write): boolean => key.startsWith(tasksTable);

const readInput = (view: ReadTransaction, id: string): unknown =>
  decodeValue(view.table<Uint8Array>(inputsTable).get(id) as Uint8Array);

/** @param heldKey - The result of {@link dequeue}. */
function requeue(tx: Transaction, key: TaskKey, task: Task, heldKey: boolean): void {
  tx.table<Task, TaskKey>(tasksTable).set(key, task);
  if (heldKey) tx.table<TaskKey>(timersTable).set(task.key as string, key);
}

function completeTask(tx: Transaction, key: TaskKey, task: Task): void {
  dequeue(tx, key, task);
  tx.table(inputsTable).delete(key[2]);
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
