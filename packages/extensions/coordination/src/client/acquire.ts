import { getErrorCode, linkSignals, onAbort, settlesWithin, toAbortError } from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import { CoordinationError, isCoordinationError } from "../errors.ts";
import type { ClaimInput, ClaimKey, ClaimMode, Grant, LockMismatch } from "../module/types.ts";
import { followClaim, type Host, isLeaseNotFound, retry } from "./host.ts";
import { LeaseKeeper } from "./lease-keeper.ts";
import { parkWhileWaiting } from "./sessions.ts";

interface AcquireRequest {
  readonly claim: Omit<ClaimInput, "lease">;
  /** Starts an error message, such as `Lock "jobs"`. */
  readonly subject: string;
  readonly ttlMs: number;
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** How long a failed acquisition waits for its removal from the queue before it rejects. */
const maxCleanupWaitMs = 1_000;

function describeKind(mode: ClaimMode | undefined): string {
  if (mode === undefined) return "a lock";
  return typeof mode === "number" ? `a semaphore of size ${mode}` : "a read-write lock";
}

function toMismatchError(
  { subject, claim }: AcquireRequest,
  { data }: LockMismatch,
): CoordinationError {
  const message = `${subject} was requested as ${describeKind(claim.mode)}, but is in use as ${describeKind(data.mode)}. Make all callers agree, or use another name.`;
  return new CoordinationError("OCTOPII_COORDINATION_LOCK_MISMATCH", message);
}

/**
 * Creates a lease, adds it to the lock's queue, and waits until it holds the lock.
 *
 * The lease is created by a separate command so that cancellation is safe: revoking it removes the
 * waiter from the queue, and makes a `lockEnqueue` command that is still in flight fail.
 * @returns Undefined if the claim has `wait: false` and would have to wait.
 */
export async function acquire(
  host: Host,
  request: AcquireRequest,
): Promise<{ keeper: LeaseKeeper; grant: Grant } | undefined> {
  const { subject, ttlMs, timeoutMs } = request;
  const controller = new AbortController();
  const { signal } = controller;
  const unlink = linkSignals(controller, request.signal, host.closed);
  const timeOut = (): void => {
    const cause = request.claim.wait === false ? "The" : "It has another holder, or the";
    const message = `${subject} was not acquired within ${timeoutMs} ms. ${cause} cluster is unavailable or too slow for a ttlMs of ${ttlMs}.`;
    controller.abort(new CoordinationError("OCTOPII_TIMEOUT", message));
  };
  const timer = timeoutMs === undefined ? undefined : host.scheduler.setTimer(timeoutMs, timeOut);
  const grantLease = (): Promise<LeaseKeeper> =>
    LeaseKeeper.grant(host, subject, ttlMs, { signal });
  try {
    for (;;) {
      const keeper = await retry(host, signal, grantLease);
      keeper.keepAlive();
      try {
        const grant = await waitForTurn(host, request, keeper, signal);
        signal.throwIfAborted();
        if (grant === undefined) {
          void keeper.release();
          return undefined;
        }
        keeper.session = undefined;
        keeper.enforceDeadline();
        keeper.assertHeld();
        return { keeper, grant };
      } catch (error) {
        await settlesWithin(keeper.release(), maxCleanupWaitMs, host.scheduler);
        signal.throwIfAborted();
        if (getErrorCode(error) === "LOCK_MISMATCH")
          throw toMismatchError(request, error as LockMismatch);
        // If the lease merely expired or was revoked while waiting, the loop joins the queue again
        // with a new lease. Any other error goes to the caller.
        if (isCoordinationError(error) && error.details.reason === "failed") throw error.cause;
        if (!isCoordinationError(error) && !isLeaseNotFound(error)) throw error;
      }
    }
  } catch (error) {
    throw error === request.signal?.reason ? toAbortError(error) : error;
  } finally {
    timer?.cancel();
    unlink();
  }
}

/**
 * Joins the queue, and waits until the lock is granted and the lease has enough time left to use
 * it. Returns undefined if the claim has `wait: false` and the lock is taken.
 */
async function waitForTurn(
  host: Host,
  { claim, ttlMs }: AcquireRequest,
  keeper: LeaseKeeper,
  cancelled: AbortSignal,
): Promise<Grant | undefined> {
  const controller = new AbortController();
  const { signal } = controller;
  const unlink = linkSignals(controller, cancelled, keeper.signal);
  const waiting = new AbortController();
  let giveUpTimer: Timer | undefined;
  try {
    const { position, ...grant } = await retry(host, signal, () =>
      host.store.commands.lockEnqueue({ ...claim, lease: keeper.id }, { signal }),
    );
    signal.throwIfAborted();
    if (position === 0) return undefined;
    if (grant.token !== 0 && keeper.isFresh) return grant;
    void parkWhileWaiting(host, keeper, ttlMs, waiting.signal);
    return await new Promise((resolve, reject) => {
      const accept = (granted: Grant): void => {
        if (granted.token === 0 || signal.aborted) return;
        waiting.abort();
        if (keeper.isFresh) return resolve(granted);
        // Slow keep-alives still renew the lease on the cluster, but their responses may never
        // leave enough of the TTL to use the lock. This waiter would then block all others forever.
        // So it gives the lock up after one TTL, and `acquire` joins the queue again.
        giveUpTimer ??= host.scheduler.setTimer(ttlMs, () => keeper.end("expired"));
      };
      // The response to `lockEnqueue` may have granted the lock, but with too little of the TTL.
      accept(grant);
      // The grant normally arrives through the watch below. Responses to keep-alives carry it too,
      // so that a client with a stalled watch does not keep the lock without knowing it.
      keeper.onRenewed = accept;
      onAbort(signal, reject);
      watchClaim(host, [claim.name, position], signal, accept).then(
        () => keeper.end("revoked"),
        reject,
      );
    });
  } finally {
    giveUpTimer?.cancel();
    keeper.onRenewed = undefined;
    waiting.abort();
    unlink();
    controller.abort();
  }
}

/** Reports each state of a claim, and resolves when the claim is removed. */
async function watchClaim(
  host: Host,
  key: ClaimKey,
  signal: AbortSignal,
  onChange: (grant: Grant) => void,
): Promise<void> {
  const { store } = host;
  const claims = followClaim(
    host,
    signal,
    () => store.queries.lockClaim(key, { signal }),
    (afterRevision) => store.watch("lockClaims", { prefix: key, afterRevision, signal }),
  );
  for await (const claim of claims) {
    if (claim === undefined) return;
    onChange(claim);
  }
}
