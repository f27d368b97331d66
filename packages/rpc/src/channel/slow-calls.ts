import type { Clock, Scheduler, Timer } from "@octopii/interfaces";
import type { ConnectionPool, Link } from "./connection-pool.js";
import type { ChannelPolicy } from "./policy.js";

/** When a call counts as slow, and how often it is reported. */
const slowMs = 100;
/**
 * A server that sends this much between two checks is transferring data, and is not reported.
 * Keep-alives and acknowledgements alone add up to less.
 */
const minTransferBytes = 2 * 1024;

/**
 * Reports the connections with slow calls to `policy.onSlow`. One timer inspects the oldest call of
 * each connection, so a call pays only for {@link SlowCalls.watch}.
 */
export class SlowCalls {
  readonly #pool: ConnectionPool;
  readonly #policy: ChannelPolicy;
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #bytesReceived = new WeakMap<Link, number>();
  /** The client's `bytesReceived` at the last report, while the connection stays slow. */
  readonly #reportedBytes = new WeakMap<Link, number>();
  #timer: Timer | null = null;

  constructor(pool: ConnectionPool, policy: ChannelPolicy, clock: Clock, scheduler: Scheduler) {
    this.#pool = pool;
    this.#policy = policy;
    this.#clock = clock;
    this.#scheduler = scheduler;
  }

  /** Starts the timer. It stops by itself when no call is pending. */
  watch(delayMs: number = slowMs): void {
    if (this.#timer === null && this.#policy.onSlow !== undefined)
      this.#timer = this.#scheduler.setTimer(delayMs, () => this.#check());
  }

  close(): void {
    this.#timer?.cancel();
  }

  #check(): void {
    this.#timer = null;
    let ageMs = -1;
    for (const link of this.#pool.links) ageMs = Math.max(ageMs, this.#checkLink(link));
    if (ageMs >= 0) this.watch(ageMs >= slowMs ? slowMs : Math.ceil(slowMs - ageMs));
  }

  /** Returns the age of the oldest call, or -1 if there is none. */
  #checkLink(link: Link): number {
    const now = this.#clock.now();
    let ageMs = -1;
    let requestBytes = 0;
    for (const call of link.client.pendingCalls) {
      // These calls keep waiting even if the policy abandons the server, so they are not reported.
      if (link.keptCalls.has(call.response)) continue;
      // The first call is the oldest, and started at its deadline minus its timeout. A stream,
      // which has a `duplex`, may have no deadline, and always counts as slow.
      if (ageMs < 0)
        ageMs = call.duplex === null ? Math.max(0, now - call.deadline + call.timeoutMs) : slowMs;
      if (ageMs < slowMs) break;
      requestBytes += call.requestBytes;
    }
    if (ageMs < slowMs) {
      this.#reportedBytes.delete(link);
      return ageMs;
    }
    const { bytesReceived } = link.client.connection.stats();
    const before = this.#bytesReceived.get(link) ?? bytesReceived;
    this.#bytesReceived.set(link, bytesReceived);
    if (bytesReceived - before < minTransferBytes) this.#report(link, requestBytes);
    return ageMs;
  }

  #report(link: Link, requestBytes: number): void {
    const { bytesReceived } = link.client;
    const before = this.#reportedBytes.get(link) ?? bytesReceived;
    this.#reportedBytes.set(link, bytesReceived);
    this.#policy.onSlow?.(link.address, requestBytes, bytesReceived !== before);
  }
}
