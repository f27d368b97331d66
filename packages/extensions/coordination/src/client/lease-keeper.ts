import { describeCause, onAbort, runDetached, sleep } from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import type { CallOptions } from "@octopii/store";
import { CoordinationError } from "../errors.ts";
import type { Renewal } from "../module/types.ts";
import { type Host, isLeaseNotFound, isTransient, retryDelayMs } from "./host.ts";

const reasons = {
  released: "it was released",
  expired: "no keep-alive was acknowledged within its TTL",
  revoked: "its lease expired or was revoked",
  failed: "a keep-alive failed",
};

/**
 * The client considers a lease expired after this fraction of its TTL. The margin makes the holder
 * stop before the leader expires the lease, even if the holder's clock runs slightly slower.
 */
const trustedFraction = 0.98;
/** A timer that is this late shows that the process is busy, and that its calls will be slow. */
const busyDelayMs = 100;

/** The client's side of a lease: its keep-alives, its deadline and its revocation. */
export class LeaseKeeper {
  readonly id: number;
  readonly signal: AbortSignal;
  /** Called after each acknowledged keep-alive, with the fencing token or 0. */
  onRenewed: ((renewal: Renewal) => void) | undefined;
  /** The session that the lease may be parked on. It cannot expire while that lives. */
  session: LeaseKeeper | undefined;
  readonly #host: Host;
  readonly #subject: string;
  readonly #ttlMs: number;
  readonly #controller = new AbortController();
  /** When the last acknowledged keep-alive or the grant was sent, on the monotonic clock. */
  #sentAt: number;
  /** How long the last acknowledgement took. */
  #latencyMs: number;
  /** Counts the scheduled keep-alives. */
  #renewals = 0;
  /**
   * Ends the lease locally when no keep-alive was acknowledged within the TTL. Not set while the
   * lease waits for a lock, so that the waiter keeps its place in the queue during an outage.
   */
  #deadlineTimer: Timer | undefined;
  /** The timer of the next keep-alive. */
  #renewalTimer: Timer | undefined;
  #removeCloseListener: (() => void) | undefined;
  #revocation: Promise<void> | undefined;

  private constructor(host: Host, subject: string, id: number, ttlMs: number, sentAt: number) {
    this.id = id;
    this.signal = this.#controller.signal;
    this.#host = host;
    this.#subject = subject;
    this.#ttlMs = ttlMs;
    this.#sentAt = sentAt;
    this.#latencyMs = host.clock.now() - sentAt;
  }

  /**
   * Creates a lease on the cluster. Call `keepAlive()` to start renewing it.
   * @param subject - Starts an error message, such as `Lock "jobs"`.
   */
  static async grant(
    host: Host,
    subject: string,
    ttlMs: number,
    options: CallOptions,
  ): Promise<LeaseKeeper> {
    const sentAt = host.clock.now();
    const id = await host.store.commands.leaseGrant(ttlMs, options);
    return new LeaseKeeper(host, subject, id, ttlMs, sentAt);
  }

  /** Whether at least a third of the TTL remains. */
  get isFresh(): boolean {
    return this.#getRemainingMs() >= this.#ttlMs / 3;
  }

  /** Renews the lease until it ends, and revokes it when the coordinator is closed. */
  keepAlive(): void {
    const { closed } = this.#host;
    this.#removeCloseListener = onAbort(closed, () => void this.release());
    if (closed.aborted) void this.release();
    else this.resume();
  }

  /** Stops the keep-alives, while a session keeps the lease alive. */
  pause(): void {
    this.#renewalTimer?.cancel();
    this.#renewals++;
  }

  /** Starts the keep-alives. The first is sent at once if it is overdue. */
  resume(): void {
    this.#scheduleRenewal(this.#sentAt);
  }

  /** From now on, aborts `signal` if the TTL passes without an acknowledged keep-alive. */
  enforceDeadline(): void {
    if (this.signal.aborted) return;
    this.#deadlineTimer = this.#host.scheduler.setTimer(this.#getRemainingMs(), () => {
      this.#checkDeadline();
      this.enforceDeadline();
    });
  }

  assertHeld(): void {
    this.#checkDeadline();
    this.signal.throwIfAborted();
  }

  /** Stops all timers and aborts `signal`. The lease stays on the cluster until it expires. */
  end(reason: keyof typeof reasons, cause?: unknown): void {
    if (this.signal.aborted) return;
    this.#deadlineTimer?.cancel();
    this.#renewalTimer?.cancel();
    this.#removeCloseListener?.();
    const detail = cause === undefined ? "" : ` (${describeCause(cause)})`;
    const message = `${this.#subject} is no longer held: ${reasons[reason]}${detail}. Stop the work that depends on it, and acquire it again.`;
    const options = { cause, details: { reason } };
    this.#controller.abort(
      new CoordinationError("OCTOPII_COORDINATION_NOT_HELD", message, options),
    );
  }

  /**
   * Revokes the lease on the cluster. Aborts `signal` first, so that this holder is notified before
   * the next one can get the lock. After a rejection, another call tries again.
   */
  revoke(): Promise<void> {
    this.end("released");
    this.#revocation ??= this.#queueRevocation().catch((error: unknown) => {
      this.#revocation = undefined;
      throw error;
    });
    return this.#revocation;
  }

  /** Like `revoke()`, but never rejects. A lease that cannot be revoked expires after its TTL. */
  async release(): Promise<void> {
    const { revocations } = this.#host;
    const done = this.revoke().catch(() => undefined);
    revocations.add(done);
    await done;
    revocations.delete(done);
  }

  #getRemainingMs(): number {
    return this.#sentAt + this.#ttlMs * trustedFraction - this.#host.clock.now();
  }

  #checkDeadline(): void {
    if (this.#deadlineTimer !== undefined && this.#getRemainingMs() <= 0) this.end("expired");
  }

  /**
   * Sends keep-alives without waiting for a slow one, because the next would then be too late. Each
   * must be acknowledged within the TTL, so they are sent earlier if calls or timers are slow.
   */
  #scheduleRenewal(sentAt: number): void {
    if (this.signal.aborted) return;
    const { clock, scheduler } = this.#host;
    const stepMs = this.#ttlMs / 10;
    const dueAt = sentAt + Math.floor(Math.max(this.#ttlMs / 3 - this.#latencyMs / 2, stepMs));
    const startedAt = clock.now();
    const delayMs = Math.max(0, Math.min(dueAt - startedAt, stepMs));
    this.#renewalTimer = scheduler.setTimer(delayMs, () => {
      this.#checkDeadline();
      const now = clock.now();
      const isDue = delayMs < stepMs || now - startedAt >= delayMs + busyDelayMs;
      // A lease can outlast the request that took it, whose trace must not grow with each renewal.
      if (isDue) void runDetached(() => this.#renew(++this.#renewals));
      this.#scheduleRenewal(isDue ? now : sentAt);
    });
  }

  /** Sends a keep-alive, and repeats it after a failure until a later one replaces it. */
  async #renew(number: number): Promise<void> {
    const { store, clock, scheduler } = this.#host;
    const { signal } = this;
    while (!signal.aborted && number === this.#renewals) {
      const sentAt = clock.now();
      try {
        const options = { signal, timeoutMs: this.#ttlMs, reserved: true };
        const grant = await store.commands.leaseKeepAlive(this.id, options);
        this.#checkDeadline();
        this.#latencyMs = clock.now() - sentAt;
        this.#sentAt = Math.max(this.#sentAt, sentAt);
        return this.onRenewed?.(grant);
      } catch (error) {
        if (isLeaseNotFound(error)) this.end("revoked");
        else if (!isTransient(error)) this.end("failed", error);
      }
      await sleep(scheduler, sentAt + retryDelayMs - clock.now(), signal);
    }
  }

  /**
   * Sends the revocation once the limit on concurrent revocations allows it. After one TTL it sends
   * regardless, because the revocations ahead of it may have much longer TTLs to retry for.
   */
  async #queueRevocation(): Promise<void> {
    const { clock, scheduler, revocationPermits: permits } = this.#host;
    const deadline = clock.now() + this.#ttlMs;
    const waiting = new AbortController();
    const timer = scheduler.setTimer(this.#ttlMs, () => waiting.abort());
    const permit = permits.acquire(waiting.signal).then(
      () => true,
      () => false,
    );
    // Skip the await if a permit was free. The command is then submitted synchronously, so it is
    // sent even if the application closes the store in its next statement.
    const hasPermit = permits.waiting === 0 || (await permit);
    timer.cancel();
    try {
      await this.#sendRevocation(deadline);
    } finally {
      if (hasPermit) permits.release();
    }
  }

  async #sendRevocation(firstDeadline: number): Promise<void> {
    const { store, clock, scheduler } = this.#host;
    let deadline = firstDeadline;
    for (;;) {
      try {
        const timeoutMs = Math.max(retryDelayMs, Math.floor(deadline - clock.now()));
        const options = { timeoutMs, reserved: true };
        if (!(await store.commands.leaseRevoke(this.id, options)).more) return;
        deadline = clock.now() + this.#ttlMs;
      } catch (error) {
        const isOverdue = clock.now() + retryDelayMs >= deadline;
        const isParked = this.session?.signal.aborted === false;
        if (!isTransient(error) || (isOverdue && !isParked)) throw error;
        if (isOverdue) deadline = clock.now() + this.#ttlMs;
        await sleep(scheduler, retryDelayMs);
      }
    }
  }
}
