import { onAbort, PendingWork, settlesWithin, sleep } from "@octopii/common";
import type { Clock, Logger, Scheduler, Timer } from "@octopii/interfaces";
import type { Write } from "../../data/encoding/rows.js";
import type { StoreMachine } from "../../data/machine/store-machine.js";
import { isIndexBuilding, isStoreError, StoreError } from "../../definition/errors.js";
import type { ReadonlyTable } from "../../definition/table.js";
import type { TimerRetryOptions } from "../../definition/timers.js";
import { maxInterruptions } from "../../execution/executor/attempts.js";
import type { Executor } from "../../execution/executor/executor.js";
import type { Handlers } from "../../execution/executor/handlers.js";
import type { Reads } from "../../execution/executor/reads.js";
import type { ReadTransaction, Transaction } from "../../execution/executor/transaction.js";
import type { ReleaseGate } from "../../schema/release-gate.js";
import type { ClaimHost } from "../jobs/claims.js";
import { otherReleaseDelayMs } from "../jobs/tasks.js";
import {
  completeTask,
  getQueue,
  isPaused,
  isQueued,
  moveTask,
  readInput,
  startedQueue,
  type Task,
  type TaskKey,
  tasksTable,
} from "./queue.js";
import { type Failure, recordFailure } from "./record-failure.js";

/**
 * Bound the timers of one command that are firing at once, by number and by the expected time in
 * their handler. All timers share a lane of the executor, which keeps them in order, so another
 * command's timer waits behind that much.
 */
const maxFiringTimers = 128;
const maxFiringMs = 20;
/** The assumed duration of a command that this leader has not measured yet. */
const initialCostMs = 2.5;
/** A scheduler's timer is monotonic, so it misses a forward step of the clocks. */
const maxSleepMs = 10_000;
const resubmitDelayMs = 250;
/** How long a timer waits if its command lacks space, or needs an index that is being built. */
const blockedDelayMs = 5_000;
/** A leader without a quorum cannot end its attempts, and must still close. */
const maxStopMs = 500;

/** The dependencies of a {@link TimerRunner}. */
interface TimerDependencies {
  readonly jobHost: ClaimHost;
  readonly releaseGate: Pick<ReleaseGate, "isSuperseded">;
  readonly machine: StoreMachine;
  readonly executor: Executor;
  readonly handlers: Handlers;
  readonly reads: Reads;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

interface Row {
  readonly key: TaskKey;
  readonly value: Task;
}

/** What this leader knows about one queue. */
interface QueueState {
  /** The ids of the tasks that occupy a slot. */
  readonly running: Set<string>;
  /** How many of those record their attempt first. */
  claims: number;
  /** The moving average of a timer's time in its handler. */
  costMs: number;
}

/**
 * Fires due timers until `signal` aborts. Each transaction first checks that
 * its task is still queued, so repeating one is harmless, on this leader or on another.
 *
 * A task may end the process, so its attempt is claimed: committed before it starts. It skips
 * that entry unless it has failed or is older than this leader. The claims that a new leader finds
 * were interrupted. It repeats them one at a time, unless {@link isLikelyCause} holds.
 */
export class TimerRunner {
  readonly #dependencies: TimerDependencies;
  readonly #options: Required<TimerRetryOptions>;
  readonly #signal: AbortSignal;
  /** Aborts with `#signal`, or earlier in {@link stop}. */
  readonly #stopping = new AbortController();
  readonly #queues = new Map<string, QueueState>();
  /** The names for which this leader has logged that tasks wait for a newer release. */
  readonly #deferred = new Set<string>();
  readonly #work = new PendingWork();
  readonly #startedAt: number;
  /** No other timer starts while the interrupted ones run, one at a time. */
  #isRecovering = true;
  #timer: Timer | undefined;
  #isWaking = false;

  constructor(
    dependencies: TimerDependencies,
    options: Required<TimerRetryOptions>,
    signal: AbortSignal,
  ) {
    this.#dependencies = dependencies;
    this.#signal = signal;
    this.#options = options;
    this.#startedAt = dependencies.executor.now();
  }

  start(): void {
    const unsubscribe = this.#dependencies.machine.subscribe({
      onApplied: ({ transactions }) => {
        if (transactions.some(({ writes }) => writes.some(isTaskWrite))) this.#wake();
      },
      onRestored: () => this.#wake(),
    });
    onAbort(this.#stopping.signal, () => {
      unsubscribe();
      this.#timer?.cancel();
    });
    onAbort(this.#signal, (reason) => this.#stopping.abort(reason));
    this.#track(this.#recover());
  }

  /** Waits for the claimed attempts, so that closing a node interrupts none. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    if (this.#work.isIdle) return;
    await settlesWithin(this.#work.waitUntilIdle(), maxStopMs, this.#dependencies.scheduler);
  }

  get #isStopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  #track(work: Promise<void>): void {
    this.#work.begin();
    void work.then(() => this.#work.end());
  }

  /** Handles the attempts that earlier leaders claimed and did not end. */
  async #recover(): Promise<void> {
    const { reads } = this.#dependencies;
    const rows = reads.readIfIntact((view) => readStarted(view.table(tasksTable))) ?? [];
    const failures = rows.filter(({ value }) => isLikelyCause(value));
    for (const { key, value } of failures)
      this.#track(
        this.#settle({ key, value }, (tx) => this.#fail(tx, key, value, createInterruptedError())),
      );
    for (const row of rows) if (!isLikelyCause(row.value)) await this.#runClaimed(row);
    this.#isRecovering = false;
    this.#wake();
  }

  #wake(): void {
    if (this.#isWaking || this.#isStopped) return;
    this.#isWaking = true;
    this.#dependencies.scheduler.nextTurn(() => {
      this.#isWaking = false;
      if (!this.#isStopped && !this.#isRecovering)
        this.#dependencies.reads.readIfIntact((view) => this.#scan(view));
    });
  }

  #scan(view: ReadTransaction): void {
    const tasks = view.table<Task, TaskKey>(tasksTable);
    const now = this.#dependencies.executor.now();
    const findFirst = (gt: TaskKey) => tasks.range({ gt, limit: 1 })[0];
    const findNextQueue = (queue: string) => findFirst([queue, Infinity, "~"]);
    const due: Row[] = [];
    let nextDueAt = Infinity;
    // The queues come from the table, because one may belong to a name that this code lacks.
    for (let head = findNextQueue(startedQueue); head; head = findNextQueue(head.key[0])) {
      const [queue, dueAt] = head.key;
      if (dueAt <= now && isPaused(view, queue)) continue;
      if (dueAt <= now) due.push(...this.#takeDue(tasks, head, now));
      const next = dueAt > now ? head.key : findFirst([queue, now + 1, ""])?.key;
      if (next?.[0] === queue) nextDueAt = Math.min(nextDueAt, next[1]);
    }
    for (const row of due.sort((a, b) => a.key[1] - b.key[1])) this.#track(this.#run(row));
    this.#timer?.cancel();
    if (nextDueAt === Infinity) return;
    const delayMs = Math.min(nextDueAt - now, maxSleepMs);
    this.#timer = this.#dependencies.scheduler.setTimer(delayMs, () => this.#wake());
  }

  #getState(task: Task): QueueState {
    const queue = getQueue(task);
    const state = this.#queues.get(queue) ?? {
      running: new Set(),
      claims: 0,
      costMs: initialCostMs,
    };
    this.#queues.set(queue, state);
    return state;
  }

  /** Fills the free slots of the queue that starts with `head`. */
  #takeDue(tasks: ReadonlyTable<Task, TaskKey>, head: Row, now: number): Row[] {
    const state = this.#getState(head.value);
    const { running } = state;
    const limit = Math.min(Math.ceil(maxFiringMs / state.costMs), maxFiringTimers);
    if (running.size >= limit) return [];
    const [queue] = head.key;
    const taken: Row[] = [];
    for (const row of tasks.range({ prefix: [queue], lt: [queue, now + 1], limit })) {
      if (running.has(row.key[2])) continue;
      const needsClaim = this.#needsClaim(row);
      // A timer without a claim would overtake the earlier ones that wait for theirs.
      if (running.size >= limit || (state.claims > 0 && !needsClaim)) break;
      if (needsClaim) state.claims++;
      running.add(row.key[2]);
      taken.push(row);
    }
    return taken;
  }

  #needsClaim({ key, value }: Row): boolean {
    return value.attempts > 0 || key[1] <= this.#startedAt;
  }

  async #run(row: Row): Promise<void> {
    const { key, value } = row;
    const state = this.#getState(value);
    const needsClaim = this.#needsClaim(row);
    if (needsClaim) await this.#runClaimed(row);
    else await this.#settle(row, (tx) => this.#fireTimer(tx, key, row));
    if (state.running.delete(key[2]) && needsClaim) state.claims--;
    this.#wake();
  }

  /** Commits an attempt, runs it, and commits its result. */
  async #runClaimed(row: Row): Promise<void> {
    if (this.#isStopped) return;
    const { key, value } = row;
    const started: TaskKey = [startedQueue, key[1], key[2]];
    const task = countAttempt(value);
    const claimed = { key: started, value: task };
    const isSuspect = value.isSuspect === true || key[0] === startedQueue;
    const isClaimed = await this.#submit(row, (tx) => {
      if (isQueued(tx, key)) moveTask(tx, key, started, isSuspect ? { ...task, isSuspect } : task);
      return isQueued(tx, started);
    });
    const { handlers } = this.#dependencies;
    if (isClaimed && !this.#signal.aborted)
      await this.#settle(claimed, (tx) => handlers.guard(() => this.#fireTimer(tx, started, row)));
  }

  /** Commits the result of an attempt, if the task is still queued as `row`. */
  async #settle(row: Row, work: (tx: Transaction) => Failure | undefined): Promise<void> {
    const { key } = row;
    const failure = await this.#submit(row, (tx) => (isQueued(tx, key) ? work(tx) : undefined));
    if (failure === undefined) return;
    const { task, error, isFinal } = failure;
    const { name, attempts } = task;
    const fields = { id: key[2], command: name, key: task.key, attempts, error };
    if (isFinal) this.#dependencies.logger.error(fields, "Timer became a dead letter");
    else this.#dependencies.logger.warn(fields, "Timer failed and will be retried");
  }

  /** Retries until `work` commits. Returns undefined if this node stops leading first. */
  async #submit<T>({ key }: Row, work: (tx: Transaction) => T): Promise<T | undefined> {
    while (!this.#signal.aborted) {
      try {
        return await this.#dependencies.executor.submit(work, "timers");
      } catch (error) {
        if (this.#signal.aborted) break;
        this.#dependencies.logger.debug({ id: key[2], error }, "Timer transaction failed");
        await sleep(this.#dependencies.scheduler, resubmitDelayMs, this.#signal);
      }
    }
    return undefined;
  }

  /** @param key - Where the timer is now. A claim has moved it from `row.key`. */
  #fireTimer(tx: Transaction, key: TaskKey, { value: task }: Row): Failure | undefined {
    const dueAt = (task.at ?? -Infinity) + tx.timeOffsetMs;
    if (dueAt > tx.now) return void moveTask(tx, key, [getQueue(task), dueAt, key[2]], task);
    // The pause may have overtaken this transaction.
    if (isPaused(tx, task.name))
      return void moveTask(tx, key, [getQueue(task), key[1], key[2]], task);
    const { clock, handlers } = this.#dependencies;
    const startedAt = clock.now();
    try {
      tx.attemptIfSpace(() => {
        const input = readInput(tx, key[2]);
        // Deleting first lets the command schedule the same key again.
        completeTask(tx, key, task);
        handlers.runCommand(tx, task.name, input);
      });
      return undefined;
    } catch (error) {
      if (!isStoreError(error, "OCTOPII_NO_SPACE") && !isIndexBuilding(error))
        return this.#fail(tx, key, countAttempt(task), error);
      // Not an attempt, because the command is not at fault.
      moveTask(tx, key, [getQueue(task), tx.now + blockedDelayMs, key[2]], task);
      return undefined;
    } finally {
      const state = this.#getState(task);
      state.costMs += (clock.now() - startedAt - state.costMs) / 4;
    }
  }

  /** @param task - Counts the failed attempt. */
  #fail(tx: Transaction, key: TaskKey, task: Task, error: unknown): Failure | undefined {
    const { releaseGate, logger, jobHost } = this.#dependencies;
    if (!releaseGate.isSuperseded || this.#accepts(task, readInput(tx, key[2])))
      return recordFailure(tx, key, task, error, this.#options, jobHost);
    const uncounted = { ...task, attempts: task.attempts - 1 };
    moveTask(tx, key, [getQueue(task), tx.now + otherReleaseDelayMs, key[2]], uncounted);
    if (!this.#deferred.has(task.name))
      logger.warn({ command: task.name, error }, "Timers are waiting for a newer release");
    this.#deferred.add(task.name);
    return undefined;
  }

  /** Whether this code has the task's name and accepts its input. */
  #accepts(task: Task, input: unknown): boolean {
    try {
      this.#dependencies.handlers.checkCommand(task.name, input);
      return true;
    } catch {
      return false;
    }
  }
}

const isTaskWrite = ({ key }: Write): boolean => key.startsWith(tasksTable);

/**
 * Whether an interrupted attempt counts as a failure. The guard stops most faults of a timer, so
 * its interruptions usually have another cause. Backoff would let later timers overtake it, and a
 * dead letter would keep a lease alive forever.
 */
const isLikelyCause = (task: Task): boolean =>
  task.isSuspect === true && task.attempts >= maxInterruptions;

/** Returns the task as it is after one more attempt that ends normally. */
const countAttempt = ({ isSuspect, ...task }: Task): Task => ({
  ...task,
  attempts: task.attempts + 1,
});

const readStarted = (tasks: ReadonlyTable<Task, TaskKey>): Row[] =>
  tasks.range({ prefix: [startedQueue] });

const createInterruptedError = (): StoreError =>
  new StoreError(
    "OCTOPII_STORE_HANDLER_FAILED",
    "Several leaders in a row stopped while they ran this timer, so it may end or block the process. Check their logs for the cause.",
    { outcome: "unknown" },
  );
