import { onAbort, PendingWork, settlesWithin, sleep } from "@octopii/common";
import { decodeValue } from "../../data/encoding/values.ts";
import {
  createHandlerError,
  isStoreError,
  mustWait,
  type StoreError,
} from "../../definition/errors.ts";
import { isRejection } from "../../definition/store.ts";
import type { TimerRetryOptions } from "../../definition/timers.ts";
import { maxInterruptions } from "../../execution/executor/attempts.ts";
import type { ReadTransaction, Transaction } from "../../execution/executor/transaction.ts";
import type { StoreParts } from "../../schema/store-parts.ts";
import { DueWorkLoop } from "../due-work-loop.ts";
import { type JobHost, JobWriter } from "../jobs/job-rows.ts";
import {
  addStack,
  describeFailure,
  describeStack,
  getRetryDelayMs,
  inputsTable,
  otherReleaseDelayMs,
  timerPrefix,
} from "../jobs/shared.ts";
import {
  dequeue,
  findNext,
  isPaused,
  moveTimer,
  type QueuedTimer,
  queuesTable,
  readInput,
  readRow,
  readTimers,
  startedQueue,
  type TimerRow,
} from "./queue.ts";

/**
 * Limit how many timers of one command are submitted at once, by count and by expected handler
 * time. All timers share one FIFO flow of the executor, so these limits bound how long one
 * command's timers delay another's.
 */
const maxFiringTimers = 128;
const maxFiringMs = 20;
/** The assumed duration of a command that this leader has not measured yet. */
const initialCostMs = 2.5;
const resubmitDelayMs = 250;
/** How long a timer waits if its command lacks space, or needs an index that is being built. */
const blockedDelayMs = 5_000;
/** How long `stop()` waits for running attempts, which cannot commit without a quorum. */
const maxStopMs = 500;

/** A failed attempt, which is logged once it has been committed. */
interface Failure {
  readonly attempts: number;
  readonly error: unknown;
  /** Whether the timer became a dead letter. */
  readonly isFinal: boolean;
}

/** What this leader knows about one queue. */
interface QueueState {
  /** The IDs of the timers that have been submitted and have not ended. */
  readonly running: Set<string>;
  /** How many of those record their attempt first. */
  claims: number;
  /** The moving average of a timer's time in its handler. */
  costMs: number;
}

/**
 * Fires due timers until `signal` aborts. Each transaction first checks that its timer is still
 * queued, so repeating one is harmless, on this leader or on another.
 *
 * A timer's command may crash the process. To detect that, the runner claims an attempt: it commits
 * the timer to {@link startedQueue} before running it. A claim costs a log entry, so a first
 * attempt is not claimed, unless it was due before this leader started. Claims that a new leader
 * finds were interrupted. It reruns them one at a time, unless {@link isLikelyCrashCause} holds.
 */
export class TimerRunner {
  readonly #parts: StoreParts;
  readonly #jobHost: JobHost;
  readonly #loop: DueWorkLoop;
  readonly #options: Required<TimerRetryOptions>;
  readonly #signal: AbortSignal;
  /** Aborts with `#signal`, or earlier in {@link stop}. */
  readonly #stopping = new AbortController();
  readonly #queues = new Map<string, QueueState>();
  /** The names for which this leader has logged that timers wait for another release. */
  readonly #deferred = new Set<string>();
  readonly #work = new PendingWork();
  readonly #startedAt: number;
  /** No other timer starts while the interrupted ones run, one at a time. */
  #isRecovering = true;

  constructor(
    parts: StoreParts,
    jobHost: JobHost,
    options: Required<TimerRetryOptions>,
    signal: AbortSignal,
  ) {
    this.#parts = parts;
    this.#jobHost = jobHost;
    this.#signal = signal;
    this.#options = options;
    this.#startedAt = parts.executor.now();
    this.#loop = new DueWorkLoop(parts, this.#stopping.signal, {
      keyPrefix: queuesTable,
      onWrite: () => this.#loop.wake(),
      run: () => {
        if (!this.#isRecovering) parts.reads.readIfIntact((view) => this.#startDue(view));
      },
    });
    onAbort(this.#signal, (reason) => this.#stopping.abort(reason));
    this.#track(this.#recover());
  }

  /** Waits for the claimed attempts, so that closing a node interrupts none. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    if (this.#work.isIdle) return;
    await settlesWithin(this.#work.waitUntilIdle(), maxStopMs, this.#parts.scheduler);
  }

  #track(work: Promise<void>): void {
    this.#work.begin();
    void work.then(() => this.#work.end());
  }

  /** Handles the attempts that earlier leaders claimed and did not end. */
  async #recover(): Promise<void> {
    const { reads } = this.#parts;
    const timers = reads.readIfIntact((view) => readTimers(view, { prefix: [startedQueue] })) ?? [];
    for (const timer of timers.filter(isLikelyCrashCause))
      this.#track(this.#settle(timer, (tx) => this.#fail(tx, timer, createInterruptedError())));
    for (const timer of timers) if (!isLikelyCrashCause(timer)) await this.#runClaimed(timer);
    this.#isRecovering = false;
    this.#loop.wake();
  }

  #startDue(view: ReadTransaction): void {
    const now = this.#parts.executor.now();
    const due: QueuedTimer[] = [];
    let nextDueAt = Infinity;
    // The queues come from the table, because one may belong to a command that this code lacks.
    for (let head = findNext(view, [startedQueue]); head; head = findNext(view, [head.queue])) {
      const { queue, dueAt } = head;
      if (dueAt <= now && isPaused(view, queue)) continue;
      if (dueAt <= now) due.push(...this.#takeDue(view, queue, now));
      const next = dueAt > now ? head : findNext(view, [queue, now], queue);
      nextDueAt = Math.min(nextDueAt, next?.dueAt ?? Infinity);
    }
    for (const timer of due.sort((a, b) => a.dueAt - b.dueAt)) this.#track(this.#run(timer));
    this.#loop.runBy(nextDueAt);
  }

  #getState(queue: string): QueueState {
    return this.#queues.getOrInsertComputed(queue, () => ({
      running: new Set(),
      claims: 0,
      costMs: initialCostMs,
    }));
  }

  /** Returns the due timers of a queue that may start now, and marks them as running. */
  #takeDue(view: ReadTransaction, queue: string, now: number): QueuedTimer[] {
    const state = this.#getState(queue);
    const { running } = state;
    const limit = Math.min(Math.ceil(maxFiringMs / state.costMs), maxFiringTimers);
    if (running.size >= limit) return [];
    const taken: QueuedTimer[] = [];
    for (const timer of readTimers(view, { prefix: [queue], lt: [queue, now + 1], limit })) {
      if (running.has(timer.id)) continue;
      const needsClaim = this.#needsClaim(timer);
      // A timer that needs a claim fires only after that has committed. A later timer without one
      // would overtake it, so stop there while claims are pending.
      if (running.size >= limit || (state.claims > 0 && !needsClaim)) break;
      if (needsClaim) state.claims++;
      running.add(timer.id);
      taken.push(timer);
    }
    return taken;
  }

  #needsClaim({ dueAt, row }: QueuedTimer): boolean {
    return row.attempts > 0 || dueAt <= this.#startedAt;
  }

  async #run(timer: QueuedTimer): Promise<void> {
    const state = this.#getState(timer.queue);
    const needsClaim = this.#needsClaim(timer);
    if (needsClaim) await this.#runClaimed(timer);
    else await this.#settle(timer, (tx) => this.#fire(tx, timer));
    if (state.running.delete(timer.id) && needsClaim) state.claims--;
    this.#loop.wake();
  }

  /** Commits an attempt, runs it, and commits its result. */
  async #runClaimed(timer: QueuedTimer): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    const started = { ...timer, queue: startedQueue };
    const counted = countAttempt(timer.row);
    const isSuspect = timer.row.isSuspect === true || timer.queue === startedQueue;
    const row = isSuspect ? { ...counted, isSuspect } : counted;
    const isClaimed = await this.#submit(timer, (tx) => {
      if (isQueued(tx, timer)) moveTimer(tx, timer, { queue: startedQueue, row });
      return isQueued(tx, started);
    });
    if (isClaimed && !this.#signal.aborted)
      await this.#settle(started, (tx) =>
        this.#parts.handlers.watchdog.guard(() => this.#fire(tx, started)),
      );
  }

  /** Commits the result of an attempt, unless the timer has been moved or deleted meanwhile. */
  async #settle(timer: QueuedTimer, work: (tx: Transaction) => Failure | undefined): Promise<void> {
    const failure = await this.#submit(timer, (tx) => (isQueued(tx, timer) ? work(tx) : undefined));
    if (failure === undefined) return;
    const { attempts, error, isFinal } = failure;
    const fields = { id: timer.id, command: timer.row.name, key: timer.row.key, attempts, error };
    if (isFinal) this.#parts.logger.error(fields, "Timer became a dead letter");
    else this.#parts.logger.warn(fields, "Timer failed and will be retried");
  }

  /** Retries until `work` commits. Returns undefined if this node stops leading first. */
  async #submit<T>({ id }: QueuedTimer, work: (tx: Transaction) => T): Promise<T | undefined> {
    while (!this.#signal.aborted) {
      try {
        return await this.#parts.executor.submit(work, "timers");
      } catch (error) {
        if (this.#signal.aborted) break;
        this.#parts.logger.debug({ id, error }, "Timer transaction failed");
        await sleep(this.#parts.scheduler, resubmitDelayMs, this.#signal);
      }
    }
    return undefined;
  }

  /** Runs a timer's command, or postpones the timer. `timer.row` does not count this attempt. */
  #fire(tx: Transaction, timer: QueuedTimer): Failure | undefined {
    const { id, row } = timer;
    // If the store time was set back, the timer's date is in the future again.
    const dueAt = (row.at ?? -Infinity) + tx.timeOffsetMs;
    if (dueAt > tx.now) return void moveTimer(tx, timer, { dueAt });
    // The command may have been paused while this transaction was queued.
    if (isPaused(tx, row.name)) return void moveTimer(tx, timer);
    const { clock, handlers } = this.#parts;
    const startedAt = clock.now();
    tx.keptWrites = [];
    try {
      tx.attemptIfSpace(() => {
        const input = decodeValue(readInput(tx, id));
        // Deleting first lets the command schedule the same key again.
        dequeue(tx, timer);
        tx.table(inputsTable).delete(id);
        handlers.runCommand(tx, row.name, input);
      });
      return undefined;
    } catch (error) {
      const isWaiting = mustWait(error);
      if (!isWaiting && !isStoreError(error, "OCTOPII_NO_SPACE")) {
        const failure = this.#fail(tx, { ...timer, row: countAttempt(row) }, error);
        if (failure?.isFinal) tx.repeatKeptWritesThatFit();
        return failure;
      }
      // Not an attempt, because the command is not at fault.
      moveTimer(tx, timer, { dueAt: tx.now + blockedDelayMs });
      return undefined;
    } finally {
      const state = this.#getState(row.name);
      state.costMs += (clock.now() - startedAt - state.costMs) / 4;
    }
  }

  /** Retries a timer with backoff, or makes it a dead letter. `timer.row` counts the attempt. */
  #fail(tx: Transaction, timer: QueuedTimer, error: unknown): Failure | undefined {
    const { releaseGate, logger, random } = this.#parts;
    const { name, attempts } = timer.row;
    const isAccepted = this.#accepts(name, readInput(tx, timer.id));
    if (!isAccepted && releaseGate.hasOtherCommand(name)) {
      // Another member's release may be able to run the timer, so the attempt does not count.
      const row = { ...timer.row, attempts: attempts - 1 };
      moveTimer(tx, timer, { dueAt: tx.now + otherReleaseDelayMs, row });
      if (!this.#deferred.has(name))
        logger.warn({ command: name, error }, "Timers are waiting for another release");
      this.#deferred.add(name);
      return undefined;
    }
    const { maxAttempts, retryDelayMs } = this.#options;
    const isFinal = attempts >= maxAttempts || isRejection(error) || !isAccepted;
    if (isFinal) this.#makeDeadLetter(tx, timer, error);
    else moveTimer(tx, timer, { dueAt: tx.now + getRetryDelayMs(retryDelayMs, attempts, random) });
    return { attempts, error, isFinal };
  }

  /** Turns a timer into a failed job, which an operator can inspect, retry or delete. */
  #makeDeadLetter(tx: Transaction, timer: QueuedTimer, error: unknown): void {
    const { recordStacks, maxCallBytes } = this.#jobHost;
    const { name, attempts, key } = timer.row;
    const stack = recordStacks ? describeStack(error) : undefined;
    const failure = addStack(describeFailure(error), stack, maxCallBytes);
    const job = { name: timerPrefix + name, attempts, key, error: failure };
    dequeue(tx, timer);
    JobWriter.run(tx, this.#jobHost, (writer) => {
      const sequence = writer.editType(job.name).sequence++;
      writer.insert(timer.id, { ...job, state: "failed", at: tx.now, sequence, batch: sequence });
    });
  }

  /** Whether this code defines the command and accepts its input. */
  #accepts(command: string, input: Uint8Array): boolean {
    try {
      this.#parts.handlers.checkCommand(command, decodeValue(input));
      return true;
    } catch {
      return false;
    }
  }
}

const isQueued = (tx: Transaction, timer: QueuedTimer): boolean => readRow(tx, timer) !== undefined;

/**
 * Whether an interrupted attempt counts as a failure, which takes many interruptions.
 * `Watchdog.guard` stops most crashes that a command can cause, so a leader usually stops for
 * another reason. Blaming the timer early is harmful: backoff reorders timers, and if a timer that
 * expires a lease becomes a dead letter, the lease never expires.
 */
const isLikelyCrashCause = ({ row }: QueuedTimer): boolean =>
  row.isSuspect === true && row.attempts >= maxInterruptions;

/** Returns the timer as it is after one more attempt that ends normally. */
const countAttempt = ({ isSuspect, ...row }: TimerRow): TimerRow => ({
  ...row,
  attempts: row.attempts + 1,
});

const createInterruptedError = (): StoreError =>
  createHandlerError(
    "Several leaders in a row stopped while they ran this timer, so it may end or block the process. Check their logs for the cause.",
    { outcome: "unknown" },
  );
