import { sleep } from "@octopii/common";
import type { NodeEvent } from "@octopii/core";
import type { Logger, Scheduler } from "@octopii/interfaces";
import type { Executor } from "../execution/executor/executor.js";

const retryDelayMs = 100;
/** How long a command waits for this new leader. A migration takes longer, so callers retry. */
const maxHoldMs = 200;

/** The dependencies of {@link Leadership}. */
export interface LeadershipDependencies {
  readonly executor: Executor;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  /** Resolves when this node has applied the entries of earlier leaders. */
  readonly catchUp: () => Promise<unknown>;
  /** Commits what must precede every command of this leader. It is retried if it rejects. */
  readonly prepare: (signal: AbortSignal) => Promise<void>;
  /**
   * Starts the leader's background work, which must end when `signal` aborts. Returns a function
   * that ends it gracefully, while this node still leads.
   */
  readonly lead: (signal: AbortSignal) => () => Promise<void>;
}

/** Starts and stops the executor as this node gains and loses leadership. */
export class Leadership {
  readonly #dependencies: LeadershipDependencies;
  #controller: AbortController | null = null;
  /** Aborts when this leader has become ready for commands, or has resigned. */
  #takingOver: AbortController | null = null;
  #endWork: (() => Promise<void>) | undefined;
  /** Null unless this node is Raft's leader. */
  #term: number | null = null;
  #isExecuting = false;
  #isSuspended = false;
  #isClosed = false;

  constructor(dependencies: LeadershipDependencies) {
    this.#dependencies = dependencies;
  }

  /** Whether this node leads and is ready for commands. */
  get isExecuting(): boolean {
    return this.#isExecuting;
  }

  /** Resolves when this new leader is ready for commands, or after a short time. */
  async waitUntilExecuting(timeoutMs: number): Promise<void> {
    const { signal } = this.#takingOver ?? {};
    if (signal !== undefined)
      await sleep(this.#dependencies.scheduler, Math.min(maxHoldMs, timeoutMs / 2), signal);
  }

  observe(event: NodeEvent): void {
    if (event.type !== "role" && event.type !== "stopped") return;
    this.#term = event.type === "role" && event.role === "leader" ? event.term : null;
    this.#restart();
  }

  /** A leader with damaged rows runs nothing. It takes over again if it still leads afterwards. */
  setSuspended(isSuspended: boolean): void {
    this.#isSuspended = isSuspended;
    this.#restart();
  }

  #restart(): void {
    this.#resign();
    const term = this.#term;
    if (term === null || this.#isSuspended || this.#isClosed) return;
    this.#controller = new AbortController();
    this.#takingOver = new AbortController();
    const { signal } = this.#controller;
    // Raft emits the event in the middle of a step, and must not be called from it.
    this.#dependencies.scheduler.nextTurn(() => void this.#takeOver(term, signal));
  }

  /** Ends the background work before this node closes. */
  async drain(): Promise<void> {
    await this.#endWork?.();
  }

  /** Stops executing permanently. Entries in flight may still be applied. */
  close(): void {
    this.#isClosed = true;
    this.#resign();
  }

  #resign(): void {
    this.#isExecuting = false;
    this.#takingOver?.abort();
    this.#controller?.abort();
    this.#controller = null;
    this.#dependencies.executor.stop();
  }

  async #takeOver(term: number, signal: AbortSignal): Promise<void> {
    const { executor, scheduler, logger, catchUp, prepare, lead } = this.#dependencies;
    try {
      if (!signal.aborted) await catchUp();
      if (signal.aborted) return;
      executor.start(term);
      await prepare(signal);
    } catch (error) {
      if (signal.aborted) return;
      logger.warn({ error, term }, "New leader is not ready for commands; retrying");
      const cancel = (): void => timer.cancel();
      const timer = scheduler.setTimer(retryDelayMs, () => {
        signal.removeEventListener("abort", cancel);
        void this.#takeOver(term, signal);
      });
      signal.addEventListener("abort", cancel);
      return;
    }
    if (signal.aborted) return;
    this.#isExecuting = true;
    this.#takingOver?.abort();
    this.#endWork = lead(signal);
  }
}
