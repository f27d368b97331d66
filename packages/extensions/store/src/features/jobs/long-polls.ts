import { onAbort } from "@octopii/common";
import { type Batch, type BatchResponse, unpack } from "../../execution/requests/batch.js";
import type { StoreParts } from "../../schema/store-parts.js";
import { JobReader } from "./job-rows.js";
import { aSyncRequest, type SyncRequest } from "./protocol.js";

/** Bounds the time in which a worker that has silently died can still be given a job. */
const maxHoldMs = 1_000;

interface HeldBatch {
  readonly requests: readonly SyncRequest[];
  /** Runs the claims, or responds with null for each. Only the first call has an effect. */
  readonly end: (shouldRun: boolean) => void;
}

const ignore = (): void => undefined;

/**
 * Holds the claims of idle workers on the leader. A transaction that makes a job claimable queues
 * them behind itself, so that one log entry both enqueues and claims the job.
 */
export class LongPolls {
  readonly #parts: StoreParts;
  readonly #held = new Set<HeldBatch>();

  constructor(parts: StoreParts) {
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
    const { executor, reads, scheduler } = this.#parts;
    const requests = calls.map(([, input]) => unpack(input) as SyncRequest);
    if (!requests.every(aSyncRequest.accepts)) return run();
    const ended = requests.filter(({ claims }) => claims.length === 0).map(({ worker }) => worker);
    if (ended.length > 0) this.end(({ worker }) => ended.includes(worker));
    return new Promise((resolve) => {
      const end = (shouldRun: boolean): void => {
        if (!this.#held.delete(held)) return;
        timer.cancel();
        stopListening();
        resolve(shouldRun ? run() : { time: executor.now(), results: calls.map(() => null) });
      };
      const held = { requests, end };
      const timer = scheduler.setTimer(Math.min(maxHoldMs, timeoutMs / 2), () => end(false));
      const stopListening = onAbort(signal, () => end(false));
      this.#held.add(held);
      if (ended.length > 0 || signal?.aborted) return end(false);
      const claims = requests.flatMap(({ claims }) => claims);
      const hasJobs = reads.readIfIntact((view) =>
        claims.some(([name]) => new JobReader(view).getType(name).isClaimable),
      );
      if (hasJobs) end(true);
    });
  }

  /** Runs the polls for a job type, after the current transaction if there is one. */
  wake(name: string): void {
    const includesType = ({ claims }: SyncRequest) => claims.some(([one]) => one === name);
    const batches = [...this.#held].filter(({ requests }) => requests.some(includesType));
    if (batches.length === 0) return;
    // Defer the work, because the caller may be a handler, which a guard can terminate.
    const runAll = (): void => {
      for (const { end } of batches) end(true);
    };
    this.#parts.executor.enqueue(runAll, ignore, ignore);
  }

  /** Ends the selected polls without running them. */
  end(isSelected: (request: SyncRequest) => boolean = () => true): void {
    for (const { requests, end } of this.#held) if (requests.some(isSelected)) end(false);
  }
}
