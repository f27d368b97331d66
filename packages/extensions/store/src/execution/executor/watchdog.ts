import { maxTimerMs, runDetached } from "@octopii/common";
import type { Clock } from "@octopii/interfaces";
import { type RunContained, runWatched, watchAsyncContext } from "@octopii/machine-common";
import { limitReads } from "../../data/tables/row-range.ts";
import type { ReadTransaction, Transaction } from "./transaction.ts";

/** The time limit under {@link Watchdog.guard}. Blocking for longer would trigger an election. */
export const maxGuardedMs = 1_000;

/** Decides which of the store's handlers have a time limit, and enforces it. */
export class Watchdog {
  /** How often the time limit of {@link guard} has refused an access to a table. */
  refusedAccesses = 0;
  /** Whether the running code is under a watchdog that several handlers share. */
  isShared = false;
  readonly #clock: Clock;
  readonly #runContained: RunContained | false;
  /** The time limit of each handler. Null outside {@link guard}. */
  #limitMs: number | null = null;
  /** Whether a handler is running under a shared watchdog, or was when that terminated it. */
  #isInHandler = false;
  /** While set, a guarded handler throws `cause` instead of running. */
  #termination: { readonly cause: unknown } | null = null;

  /** @param runContained - If false, handlers have no time limit. */
  constructor(clock: Clock, runContained: RunContained | false) {
    this.#clock = clock;
    this.#runContained = runContained;
  }

  /**
   * Runs `work` with protection against handlers that crash or hang the node: a handler fails if it
   * runs too long or calls `process.exit()`. Without it, a retry would carry such a handler from
   * node to node.
   *
   * The time limit has two stages. After `limitMs`, the handler's next access to a table
   * throws. After another second, the watchdog, a thread of `node:vm`, terminates it at any
   * statement. Starting that thread is slow, so a call's first attempt is not guarded. The guard is
   * mainly for retries of work during which another node stopped responding.
   */
  guard<T>(work: () => T, limitMs: number = maxGuardedMs): T {
    const outerLimitMs = this.#limitMs;
    this.#limitMs = limitMs;
    try {
      return work();
    } finally {
      this.#limitMs = outerLimitMs;
    }
  }

  /**
   * Lets the commands that `runNext` runs under {@link guard} share one watchdog, whose thread
   * costs far more than a typical command. Calls `runNext` at least once, and may stop early.
   *
   * A timeout skips every `catch` and `finally` block inside `runNext`. If it terminates a handler,
   * this method undoes that command's writes, and repeats `runNext` with a handler that only
   * throws. The failure is thus counted, logged and returned like any other. Elsewhere, a timeout
   * may have interrupted the transaction's own bookkeeping, so the transaction is discarded.
   * @param runNext - Runs one command, and returns whether there is time for another.
   */
  share(tx: Transaction, runNext: () => boolean): void {
    let savepoint = 0;
    const runCommands = (): void => {
      // The commands under one watchdog also share an async context. If a handler calls
      // `AsyncLocalStorage.enterWith()`, the next command would see its value, so stop there.
      const hasContextChanged = watchAsyncContext();
      do savepoint = tx.writes.length;
      while (runNext() && !hasContextChanged());
    };
    try {
      // A terminated handler skips the `finally` block that removes its deadline check from `tx`,
      // so every later access would throw. This empty observer ends outside the watchdog, and
      // restores `tx` to its state without that check.
      tx.observe(
        () => undefined,
        () => this.guard(() => this.runShared(runCommands)),
      );
    } catch (cause) {
      endHandler(tx);
      // No handler was running, so the timeout interrupted the store's own code.
      if (!this.#isInHandler) {
        tx.isTorn = true;
        return;
      }
      this.#isInHandler = false;
      tx.rollBack(savepoint);
      this.#termination = { cause };
      runNext();
    } finally {
      this.#termination = null;
    }
  }

  /**
   * Starts one watchdog for all the handlers that `work` runs. A timeout can terminate `work` at
   * any statement, so `work` must not modify shared state.
   * @throws if `work` does not return in time.
   */
  runShared(work: () => void): void {
    const runContained = this.#runContained || ((run: () => unknown) => run());
    this.isShared = true;
    try {
      runDetached(runWatched, runContained, work, 2 * maxGuardedMs);
    } finally {
      this.isShared = false;
    }
  }

  /** Runs one handler, with its time limit if it is under {@link guard}. */
  contain(tx: ReadTransaction, run: () => unknown): unknown {
    const limitMs = this.#limitMs;
    const runContained = this.#runContained;
    if (limitMs === null || !runContained) return run();
    if (this.#termination !== null) throw this.#termination.cause;
    const clock = this.#clock;
    const deadline = clock.now() + limitMs;
    const watchdogMs = Math.min(limitMs + maxGuardedMs, maxTimerMs);
    // The watchdog can terminate a handler in the middle of a write, so it is the last resort. A
    // slow handler that accesses its tables gets an ordinary exception before that.
    const checkDeadline = (): void => {
      if (clock.now() <= deadline) return;
      this.refusedAccesses++;
      throw new Error(`It did not return within ${limitMs} ms`);
    };
    if (!this.isShared)
      return tx.observe(checkDeadline, () => runWatched(runContained, run, watchdogMs));
    const wasInHandler = this.#isInHandler;
    this.#isInHandler = true;
    try {
      return tx.observe(checkDeadline, run);
    } finally {
      this.#isInHandler = wasInHandler;
    }
  }
}

/** Removes from `tx` what applies only while a handler runs. */
export function endHandler(tx: ReadTransaction): void {
  limitReads(tx, Infinity);
  tx.foreignFields = undefined;
  tx.updateGuard = undefined;
}
