import { type Codec, defineService, type Service, type ServiceMethod, unary } from "@octopii/rpc";
import { maxInterruptions } from "../execution/executor/attempts.ts";
import { createNotLeaderError } from "../execution/executor/executor.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import { maxGuardedMs } from "../execution/executor/watchdog.ts";
import type { Batch } from "../execution/requests/batch.ts";
import { canRecord, findResponse, writeRecord } from "../execution/requests/run-batch.ts";
import type { Feature, StoreParts } from "../schema/store-parts.ts";

/** `processId` is null once its process has closed. `count` numbers the claims of one batch. */
type Claim = [processId: number | null, nodeId: number, count: number];

type ReleaseRequest = [processId: number, batchKey: string];

/**
 * Requests the release of a claim; see `BatchClaims`. Returns true if the receiver is the process
 * that made the claim, and the batch has not blocked it. It then no longer runs the batch.
 */
export const claimService: Service<{
  "release-claim": ServiceMethod<"unary", Codec<ReleaseRequest>, Codec<boolean>>;
}> = defineService("octopii-store.v1", {
  "release-claim": unary<ReleaseRequest, boolean>(),
});

/** The flow for the bookkeeping of retried batches. It runs no handler. */
export const retryFlow = "retries";
/** A process that does not respond within this time counts as stopped. */
const maxReleaseWaitMs = 2_000;
/** A transaction of this length may be the reason why its leader was replaced. */
const blockingMs = maxGuardedMs / 2;
/**
 * How many batches that blocked this process are remembered. Each took at least `blockingMs`, so
 * the claim of the oldest has expired by the time it is forgotten.
 */
const maxBlockingBatches = 1_024;

const getKey = ({ time, id }: Batch): string => `${time} ${id}`;

/** A claim is stored as the results of a dummy batch, to reuse the expiry of those. */
const toDummy = ({ time, id }: Batch): Batch => ({ id: `${id}/claim`, time, calls: [] });

const readClaim = (tx: Transaction, batch: Batch) =>
  findResponse(tx, toDummy(batch))?.results as Claim | undefined;

/**
 * Keeps one bad command from taking down every node. If a command crashes the leader, its caller
 * gets no response and retries on the next leader. That one runs it under `Watchdog.guard`, which
 * cannot prevent every crash. So it first commits a claim, a record that this process is about to
 * run the batch. If the batch crashes this process too, the third leader finds the claim and
 * refuses the batch.
 *
 * A leader also leaves claims behind when it is merely replaced, and their harmless commands would
 * be refused. The next leader therefore requests their release, and a leader that closes releases
 * them in the log. A process never runs a batch under a claim that it has released, and never
 * releases the claim of a batch that has blocked it.
 */
export class BatchClaims implements Feature {
  readonly #parts: StoreParts;
  readonly #processId: number;
  /** The batches that this process is retrying, and has not released. */
  readonly #held = new Map<string, Batch>();
  readonly #blocking = new Set<string>();
  #isClosing = false;

  constructor(parts: StoreParts) {
    this.#parts = parts;
    this.#processId = parts.random.uint32();
    parts.cluster.serve(claimService, {
      "release-claim": ([processId, key]) => processId === this.#processId && this.#release(key),
    });
  }

  /**
   * Commits a claim if it can. Call {@link forget} when the attempt ends, even if this rejects.
   * @returns `isClaimed` is false if another process keeps its claim, or the batch is too old to
   *   run. `hasRun` is true if the batch has recorded results.
   */
  async claim(batch: Batch, timeoutMs: number): Promise<{ isClaimed: boolean; hasRun: boolean }> {
    const { executor } = this.#parts;
    if (this.#isClosing) throw createNotLeaderError();
    this.#held.set(getKey(batch), batch);
    const first = await executor.submit((tx) => this.#tryClaim(tx, batch), retryFlow);
    const { rival } = first;
    if (rival === undefined || !(await this.#requestRelease(rival, batch, timeoutMs))) return first;
    return executor.submit((tx) => this.#tryClaim(tx, batch, rival), retryFlow);
  }

  /**
   * Runs one transaction of a claimed batch.
   * @throws {StoreError} `UNAVAILABLE` if the claim was released. The caller then retries.
   */
  run<T>(batch: Batch, work: () => T): T {
    const { clock } = this.#parts;
    this.#expectHeld(batch);
    const startedAt = clock.now();
    const result = work();
    if (clock.now() - startedAt >= blockingMs) this.#blocking.add(getKey(batch));
    const [oldest] = this.#blocking;
    if (this.#blocking.size > maxBlockingBatches) this.#blocking.delete(oldest as string);
    return result;
  }

  forget(batch: Batch): void {
    this.#held.delete(getKey(batch));
  }

  /** Releases the claims in the log, because a closed process cannot respond to the next leader. */
  async drain(): Promise<void> {
    this.#isClosing = true;
    const writes: Promise<void>[] = [];
    for (const [key, batch] of this.#held) {
      if (!this.#release(key)) continue;
      writes.push(this.#parts.executor.submit((tx) => this.#recordRelease(tx, batch), retryFlow));
    }
    await Promise.allSettled(writes);
  }

  #recordRelease(tx: Transaction, batch: Batch): void {
    const claim = readClaim(tx, batch);
    if (claim === undefined) return;
    const [processId, nodeId, count] = claim;
    if (processId !== this.#processId || count >= maxInterruptions) return;
    writeRecord(tx, toDummy(batch), [null, nodeId, count], claim);
  }

  #release(key: string): boolean {
    if (this.#blocking.has(key)) return false;
    this.#held.delete(key);
    return true;
  }

  #expectHeld(batch: Batch): void {
    if (!this.#held.has(getKey(batch))) throw createNotLeaderError();
  }

  /** @param released - Is replaced only if no process has claimed the batch again since. */
  #tryClaim(tx: Transaction, batch: Batch, released?: Claim) {
    this.#expectHeld(batch);
    const results = findResponse(tx, batch)?.results;
    const hasRun = results !== undefined;
    if (results?.length === batch.calls.length || !canRecord(tx, batch))
      return { isClaimed: false, hasRun };
    const claim = readClaim(tx, batch);
    const [processId, , count] = claim ?? [null, 0, 0];
    const isFree = processId === null || processId === this.#processId || count === released?.[2];
    if (!isFree) return { isClaimed: false, hasRun, rival: claim };
    writeRecord(tx, toDummy(batch), [this.#processId, this.#parts.cluster.id, count + 1], claim);
    return { isClaimed: true, hasRun };
  }

  async #requestRelease(claim: Claim, batch: Batch, leftMs: number): Promise<boolean> {
    const { cluster, logger } = this.#parts;
    const [processId, nodeId, count] = claim;
    // A claim with this node's ID is from an earlier process that ended without releasing it,
    // possibly because of the batch. A batch with `maxInterruptions` claims is refused too, because
    // it may be the reason why its leaders keep being replaced.
    if (nodeId === cluster.id || count >= maxInterruptions) return false;
    const request: ReleaseRequest = [processId as number, getKey(batch)];
    const timeoutMs = Math.min(maxReleaseWaitMs, leftMs / 2);
    try {
      return await cluster.service(claimService, nodeId)["release-claim"](request, { timeoutMs });
    } catch (error) {
      logger.warn({ peerId: nodeId, error }, "Failed to request the release of a batch's claim");
      // The batch may have crashed or hung that process, and would do the same to this one. Only
      // an explicit release shows that it is harmless, so any failure keeps the claim.
      return false;
    }
  }
}
