import { getErrorMessage, sleep } from "@octopii/common";
import type { NodeEvent } from "@octopii/core";
import { createUnavailableError, isExpiryBacklog, type StoreError } from "../definition/errors.ts";
import { beginAttempt, endAttempt, maxInterruptions } from "../execution/executor/attempts.ts";
import { createNotLeaderError } from "../execution/executor/executor.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import type { SchemaMigrator } from "../schema/schema-migrator.ts";
import type { Feature, StoreParts } from "../schema/store-parts.ts";

const retryDelayMs = 100;
/** How long a command waits for this new leader. A migration takes longer, so callers retry. */
const maxHoldMs = 200;

/**
 * Starts and stops the executor as this node gains and loses leadership.
 *
 * Winning an election does not make a node ready for commands. It first applies the entries of
 * earlier leaders, runs each feature's `recover`, and migrates the data if needed. It then commits
 * the features' `prepare` and the `onElected` handlers. Only after that does it accept commands and
 * start background work. Losing the leadership aborts all of this through one signal.
 */
export class Leadership {
  readonly #parts: StoreParts;
  readonly #schema: SchemaMigrator;
  readonly #features: readonly Feature[];
  #controller: AbortController | null = null;
  /** Aborts when this leader has become ready for commands, or has resigned. */
  #takingOver: AbortController | null = null;
  /** Null unless this node is Raft's leader. */
  #term: number | null = null;
  #isExecuting = false;
  /** A leader with damaged rows runs nothing. After the repair, it takes over again. */
  #isDamaged = false;
  readonly #closed = new AbortController();

  constructor(parts: StoreParts, schema: SchemaMigrator, features: readonly Feature[]) {
    this.#parts = parts;
    this.#schema = schema;
    this.#features = features;
  }

  /** Whether this node leads and is ready for commands. */
  get isExecuting(): boolean {
    return this.#isExecuting;
  }

  /** Aborts when this node has stopped executing permanently. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** Resolves when this new leader is ready for commands, or after a short time. */
  async waitUntilExecuting(timeoutMs: number): Promise<void> {
    const { signal } = this.#takingOver ?? {};
    if (signal !== undefined)
      await sleep(this.#parts.scheduler, Math.min(maxHoldMs, timeoutMs / 2), signal);
  }

  /** Returns the members to upgrade, if this node leads a cluster that is too old for commands. */
  findVersionError(): StoreError | null {
    if (this.#term === null) return null;
    try {
      this.#parts.cluster.expectClusterVersion();
      return null;
    } catch (cause) {
      return createUnavailableError(getErrorMessage(cause), { cause });
    }
  }

  observe(event: NodeEvent): void {
    if (event.type === "role") this.#term = event.role === "leader" ? event.term : null;
    else if (event.type === "stopped") this.#term = null;
    else if (event.type === "alarm" && event.alarm.type === "stateDamaged")
      this.#isDamaged = event.isActive;
    else return;
    this.#restart();
  }

  #restart(): void {
    this.#resign();
    const term = this.#term;
    if (term === null || this.#isDamaged || this.closed.aborted) return;
    this.#controller = new AbortController();
    this.#takingOver = new AbortController();
    const { signal } = this.#controller;
    // Raft emits the event in the middle of a step, and must not be called from it.
    this.#parts.scheduler.nextTurn(() => void this.#takeOver(term, signal));
  }

  /** Ends the background work before this node closes. */
  async drain(): Promise<void> {
    for (const feature of this.#features) await feature.drain?.();
  }

  /**
   * Sets the store time back to the cluster time. Also runs the `onElected` handlers, so that
   * modules can adjust the times in their rows.
   */
  async resetTime(): Promise<void> {
    if (!this.#isExecuting) throw createNotLeaderError();
    await this.#parts.executor.submit((tx) => {
      this.#parts.storeClock.reset(tx);
      runOnElected(tx, this.#parts, beginAttempt(tx, "onElected"));
    });
  }

  /** Stops executing permanently. Entries in flight may still be applied. */
  close(): void {
    this.#closed.abort();
    this.#resign();
  }

  #resign(): void {
    this.#isExecuting = false;
    this.#takingOver?.abort();
    this.#controller?.abort();
    this.#controller = null;
    this.#parts.executor.stop();
  }

  async #takeOver(term: number, signal: AbortSignal): Promise<void> {
    const { cluster, executor, scheduler, logger, reads } = this.#parts;
    try {
      // Wait until the entries of earlier leaders are applied. The log's last entry is this
      // leader's own, and after a handover it is usually the only one left. Skip the barrier then,
      // because it costs two round trips.
      const { appliedIndex, lastIndex } = cluster.status();
      if (!signal.aborted && appliedIndex < lastIndex - 1) await reads.barrier();
      // The entry that records the cluster's version may be among the unapplied ones.
      if (!signal.aborted && this.findVersionError() !== null) await reads.barrier();
      // Core would refuse each entry, and the handlers' attempts would count as crashes.
      while (!signal.aborted && this.findVersionError() !== null)
        await sleep(scheduler, retryDelayMs, signal);
      if (signal.aborted) return;
      executor.start(term);
      await this.#prepare(signal);
    } catch (error) {
      if (signal.aborted) return;
      logger.warn({ error, term }, "New leader is not ready for commands; retrying");
      await sleep(scheduler, retryDelayMs, signal);
      if (!signal.aborted) void this.#takeOver(term, signal);
      return;
    }
    if (signal.aborted) return;
    this.#isExecuting = true;
    this.#takingOver?.abort();
    this.#schema.lead(signal);
    for (const feature of this.#features) feature.lead?.(signal);
  }

  /** Commits what must precede every command of this leader. It is retried if it rejects. */
  async #prepare(signal: AbortSignal): Promise<void> {
    const { definition, executor } = this.#parts;
    for (const feature of this.#features) if (feature.recover) await feature.recover();
    const interruptions = await this.#schema.prepare(signal, (tx) => {
      for (const feature of this.#features) feature.prepare?.(tx);
      return definition.onElected.length === 0 ? null : beginAttempt(tx, "onElected");
    });
    if (interruptions === null || signal.aborted) return;
    const run = () => executor.submit((tx) => runOnElected(tx, this.#parts, interruptions));
    await run().catch(async (error: unknown) => {
      if (!isExpiryBacklog(error)) throw error;
      await this.#schema.deleteBacklog(signal);
      await run();
    });
  }
}

/**
 * Runs the `onElected` handlers. One that throws is rolled back and logged, so that it cannot keep
 * the cluster from serving.
 * @param interruptions - How many earlier leaders stopped while running them, from `beginAttempt`.
 * @throws {StoreError} if a handler's scan must wait for the deletion of expired rows.
 */
function runOnElected(tx: Transaction, parts: StoreParts, interruptions: number): void {
  const { definition, handlers, logger } = parts;
  const isSkipped = interruptions >= maxInterruptions;
  if (isSkipped)
    logger.error({ interruptions }, "onElected skipped: earlier leaders stopped in it");
  // The leader builds indexes only once it serves, which is after this transaction.
  tx.mayWait = false;
  let hasFailed = isSkipped;
  for (const handler of isSkipped ? [] : definition.onElected) {
    const run = () => tx.attempt(() => handlers.run(tx, "onElected", handler));
    try {
      if (interruptions === 0) run();
      else handlers.watchdog.guard(run);
    } catch (error) {
      if (isExpiryBacklog(error)) throw error;
      hasFailed = true;
      logger.error({ error }, "onElected failed");
    }
  }
  endAttempt(tx, "onElected", hasFailed && interruptions > 0);
}
