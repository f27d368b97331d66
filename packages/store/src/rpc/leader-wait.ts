import { getErrorCode, sleep } from "@octopii/common";
import type { Clock, CodedError, Scheduler } from "@octopii/interfaces";
import type { BatchResponse } from "../requests/batch.js";

/**
 * Long enough for a leadership transfer. A node that is cut off delays its client's failover by
 * this much.
 */
const maxHoldMs = 200;

/** The errors that another leader may not return. */
const leaderCodes: ReadonlySet<unknown> = new Set([
  "OCTOPII_UNAVAILABLE",
  "OCTOPII_UNAVAILABLE",
  "OCTOPII_RPC_UNAVAILABLE",
]);

/** Holds a batch while leadership changes, and repeats it as soon as a leader may accept it. */
export class LeaderWait {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  #change = new AbortController();

  constructor(clock: Clock, scheduler: Scheduler) {
    this.#clock = clock;
    this.#scheduler = scheduler;
  }

  /** Reports that the leader has changed, or that this node has begun to execute commands. */
  notify(): void {
    const change = this.#change;
    this.#change = new AbortController();
    change.abort();
  }

  /** @param attempt - Sends the same batch each time, so that the leader deduplicates it. */
  run(
    attempt: (timeoutMs: number) => Promise<BatchResponse>,
    timeoutMs: number,
  ): Promise<BatchResponse> {
    const deadline = this.#clock.now() + timeoutMs;
    const { signal } = this.#change;
    return attempt(timeoutMs).catch((error: unknown) =>
      this.#retry(attempt, deadline, signal, error),
    );
  }

  /** @param firstChange - Aborts at the first change after the failed attempt began. */
  async #retry(
    attempt: (timeoutMs: number) => Promise<BatchResponse>,
    deadline: number,
    firstChange: AbortSignal,
    firstError: unknown,
  ): Promise<BatchResponse> {
    let changed = firstChange;
    let error = firstError;
    const now = this.#clock.now();
    const holdUntil = now + Math.min(maxHoldMs, (deadline - now) / 2);
    /** The caller must learn that an attempt may have run, unless a later one has the results. */
    let unknown: unknown = null;
    for (;;) {
      if ((error as CodedError | null)?.outcome !== "failed") unknown ??= error;
      const holdMs = holdUntil - this.#clock.now();
      if (!leaderCodes.has(getErrorCode(error)) || holdMs <= 0) break;
      await sleep(this.#scheduler, holdMs, changed);
      if (!changed.aborted || this.#clock.now() >= deadline) break;
      changed = this.#change.signal;
      try {
        const response = await attempt(deadline - this.#clock.now());
        if (response.results !== null || unknown === null) return response;
        break;
      } catch (next) {
        error = next;
      }
    }
    throw unknown ?? error;
  }
}
