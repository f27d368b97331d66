import { getErrorCode, isObject, type Semaphore, sleep } from "@octopii/common";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { isRetryable, isStoreError, type ModuleDefinition, type Store } from "@octopii/store";
import type { Claim, CoordinationTypes } from "../module/types.ts";

export type CoordinationStore = Store<ModuleDefinition<CoordinationTypes>>;

/** The state that the locks, leases and elections of one coordinator share. */
export interface Host {
  readonly store: CoordinationStore;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** Aborts when the coordinator is closed. */
  readonly closed: AbortSignal;
  /** The revocations that `close()` waits for. */
  readonly revocations: Set<Promise<unknown>>;
  /**
   * Limits the revocations in flight. They share the store's request queues with keep-alives, so
   * releasing many locks at once could otherwise make other leases expire.
   */
  readonly revocationPermits: Semaphore;
}

export const retryDelayMs = 100;

/** Whether repeating an idempotent call can succeed. */
export const isTransient = (error: unknown): boolean =>
  isRetryable(error, true) ||
  (isObject(error) && error.outcome === "unknown") ||
  // The nodes are at their connection limit. That can pass, so it must not end a lease.
  isStoreError(error, "OCTOPII_TOO_MANY_CLIENTS");

export const isLeaseNotFound = (error: unknown): boolean =>
  getErrorCode(error) === "LEASE_NOT_FOUND";

/** Repeats an idempotent call until it succeeds, fails permanently, or `signal` aborts. */
export async function retry<T>(
  host: Host,
  signal: AbortSignal,
  call: () => Promise<T>,
): Promise<T> {
  for (;;) {
    signal.throwIfAborted();
    try {
      return await call();
    } catch (error) {
      signal.throwIfAborted();
      if (!isTransient(error)) throw error;
    }
    await sleep(host.scheduler, retryDelayMs, signal);
  }
}

/**
 * Yields the current state of a claim and then each change, with undefined for a missing row. If
 * the watch fails transiently, starts again with a new read. Throws when `signal` aborts.
 */
export async function* followClaim(
  host: Host,
  signal: AbortSignal,
  read: () => Promise<{ claim: Claim | undefined; revision: number }>,
  watch: (afterRevision: number) => AsyncIterable<{ readonly value: Claim | undefined }>,
): AsyncGenerator<Claim | undefined> {
  for (;;) {
    const { claim, revision } = await retry(host, signal, read);
    yield claim;
    try {
      for await (const { value } of watch(revision)) yield value;
    } catch (error) {
      const isCompacted = getErrorCode(error) === "OCTOPII_STORE_REVISION_UNAVAILABLE";
      if (!isCompacted && !isTransient(error)) throw error;
    }
    await sleep(host.scheduler, retryDelayMs, signal);
  }
}
