import { onAbort, sleep } from "@octopii/common";
import { CoordinationError, isCoordinationError } from "../errors.js";
import type { ClaimKey, Value } from "../module/types.js";
import { followClaim, type Host, isLeaseNotFound, linkSignals, retry } from "./host.js";
import { LeaseKeeper } from "./lease-keeper.js";

interface Request {
  /** The name of the queue. */
  readonly name: string;
  /** Starts an error message, such as `Lock "jobs"`. */
  readonly subject: string;
  readonly value: Value;
  readonly ttlMs: number;
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** How long a failed acquisition waits for its removal from the queue before it rejects. */
const maxCleanupWaitMs = 1_000;

/**
 * Waits until a new lease holds the lock. The lease is granted before it joins the queue, so
 * revoking it both removes the waiter and rejects a request to join that is still in flight.
 */
export async function acquire(
  host: Host,
  request: Request,
): Promise<{ keeper: LeaseKeeper; token: number }> {
  const { subject, ttlMs, timeoutMs } = request;
  const controller = new AbortController();
  const { signal } = controller;
  const unlink = linkSignals(controller, request.signal, host.closed);
  const timeOut = (): void => {
    const message = `${subject} was not acquired within ${timeoutMs} ms. It has another holder, or the cluster is unavailable.`;
    controller.abort(new CoordinationError("OCTOPII_TIMEOUT", message));
  };
  const timer = timeoutMs === undefined ? undefined : host.scheduler.setTimer(timeoutMs, timeOut);
  const grant = (): Promise<LeaseKeeper> => LeaseKeeper.grant(host, subject, ttlMs, { signal });
  try {
    for (;;) {
      const keeper = await retry(host, signal, grant);
      keeper.keepAlive();
      try {
        const token = await waitForTurn(host, request, keeper, signal);
        signal.throwIfAborted();
        keeper.enforceDeadline();
        keeper.assertHeld();
        return { keeper, token };
      } catch (error) {
        const released = new AbortController();
        void keeper.release().then(() => released.abort());
        await sleep(host.scheduler, maxCleanupWaitMs, released.signal);
        signal.throwIfAborted();
        // A waiter whose lease has ended joins the queue again.
        if (isCoordinationError(error) && error.details.reason === "failed") throw error.cause;
        if (!isCoordinationError(error) && !isLeaseNotFound(error)) throw error;
      }
    }
  } finally {
    timer?.cancel();
    unlink();
  }
}

/** Joins the queue. Returns the fencing token once the lock is held and the lease is fresh. */
async function waitForTurn(
  host: Host,
  { name, value }: Request,
  keeper: LeaseKeeper,
  cancelled: AbortSignal,
): Promise<number> {
  const controller = new AbortController();
  const { signal } = controller;
  const unlink = linkSignals(controller, cancelled, keeper.signal);
  try {
    const { position, token } = await retry(host, signal, () =>
      host.store.commands.lockEnqueue({ name, value, lease: keeper.id }, { signal }),
    );
    signal.throwIfAborted();
    if (token !== 0 && keeper.isFresh) return token;
    return await new Promise((resolve, reject) => {
      const accept = (granted: number): void => {
        if (granted !== 0 && keeper.isFresh) resolve(granted);
      };
      // Keep-alives report the token too, so a stalled watch cannot block the queue.
      keeper.onRenewed = accept;
      onAbort(signal, reject);
      watchClaim(host, [name, position], signal, accept).then(() => keeper.end("revoked"), reject);
    });
  } finally {
    keeper.onRenewed = undefined;
    unlink();
    controller.abort();
  }
}

/** Reports each token of a claim, and resolves when the claim is removed. */
async function watchClaim(
  host: Host,
  key: ClaimKey,
  signal: AbortSignal,
  onToken: (token: number) => void,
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
    onToken(claim.token);
  }
}
