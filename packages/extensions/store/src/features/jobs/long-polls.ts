import { onAbort } from "@octopii/common";
import { type Batch, type BatchResponse, unpack } from "../../execution/requests/batch.ts";
import type { StoreParts } from "../../schema/store-parts.ts";
import { JobReader } from "./job-rows.ts";
import { aSyncRequest, type SyncRequest } from "./protocol.ts";

type Parts = Pick<StoreParts, "executor" | "reads" | "scheduler">;

/** Bounds the time in which a worker that has silently died can still be given a job. */
const maxHoldMs = 1_000;

interface HeldBatch {
  /** Runs the claims, or responds with null for each. Only the first call has an effect. */
  readonly end: (shouldRun: boolean) => void;
  /** The job type for which a wake-up is already queued. */
  wokenFor?: string;
}

const ignore = (): void => undefined;

/**
 * Holds the claims of idle workers on the leader. A transaction that makes a job claimable queues
 * the oldest one behind itself, so that one log entry both enqueues and claims the job. A claim
 * that leaves jobs is such a transaction too, so a burst wakes one worker after another.
 */
export class LongPolls {
  readonly #parts: Parts;
  /** Each batch is listed under its job types and its workers' IDs, oldest first. */
  readonly #held = new Map<string | number | undefined, Set<HeldBatch>>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /**
   * Calls `run` once a job can be claimed. A poll that ends before that appends no entry. A poll
   * without claims ends at once, together with the earlier poll of its worker.
   * @param signal - Aborts when the worker disconnects.
   */
  hold(
    { calls }: Batch,
    timeoutMs: number,
    signal: AbortSignal | undefined,
    run: () => Promise<BatchResponse>,
  ): Promise<BatchResponse> {
    const { executor, scheduler } = this.#parts;
    const requests = calls.map(([, input]) => unpack(input) as SyncRequest);
    if (!requests.every(aSyncRequest.accepts)) return run();
    const ended = requests.filter(({ claims }) => claims.length === 0);
    for (const { worker } of ended) for (const { end } of this.#held.get(worker) ?? []) end(false);
    const names = requests.flatMap(({ claims }) => claims.map(([name]) => name));
    const keys = [...names, ...requests.map(({ worker }) => worker)];
    return new Promise((resolve) => {
      // Wakes the next worker if jobs are left, as after a refused claim.
      const passOn = (): void => {
        for (const name of names) if (this.#isClaimable(name)) this.wake(name);
      };
      let isHeld = true;
      const end = (shouldRun: boolean): void => {
        if (!isHeld) return;
        isHeld = false;
        for (const key of keys) this.#remove(key, held);
        timer.cancel();
        stopListening();
        if (shouldRun) resolve(run().finally(passOn));
        else resolve({ time: executor.now(), results: calls.map(() => null) });
      };
      const held = { end };
      const timer = scheduler.setTimer(Math.min(maxHoldMs, timeoutMs / 2), () => end(false));
      const stopListening = onAbort(signal, () => end(false));
      for (const key of keys) this.#held.set(key, (this.#held.get(key) ?? new Set()).add(held));
      if (ended.length > 0 || signal?.aborted) return end(false);
      if (names.some((name) => this.#isClaimable(name))) end(true);
    });
  }

  /** Returns how many workers are waiting for a job type. */
  count(name: string): number {
    return this.#held.get(name)?.size ?? 0;
  }

  /** Runs the oldest poll for a job type, after the current transaction if there is one. */
  wake(name: string): void {
    const oldest = this.#findOldest(name);
    if (oldest === undefined || oldest.wokenFor === name) return;
    oldest.wokenFor = name;
    // Defer the work, because the caller may be a handler, which a guard can terminate. The poll
    // may have ended by then, so look it up again.
    this.#parts.executor.enqueue(() => this.#findOldest(name)?.end(true), ignore, ignore);
  }

  /** Ends all polls without running them. */
  end(): void {
    for (const batches of this.#held.values()) for (const { end } of batches) end(false);
  }

  #findOldest(name: string): HeldBatch | undefined {
    return this.#held.get(name)?.values().next().value;
  }

  #remove(key: string | number | undefined, batch: HeldBatch): void {
    const batches = this.#held.get(key);
    if (batches?.delete(batch) && batches.size === 0) this.#held.delete(key);
  }

  #isClaimable(name: string): boolean | undefined {
    return this.#parts.reads.readIfIntact((view) => new JobReader(view).getType(name).isClaimable);
  }
}
