import type { Client } from "@octopii/core/client";
import type { Clock } from "@octopii/interfaces";
import { inputLimitMethod } from "../rpc/protocol.js";

const probeIntervalMs = 10_000;

/**
 * A second client that sends queries over TCP, opened after the first large response. QUIC is
 * costly for those: it needs a system call per 1,200 bytes, on the event loop that also serves the
 * node's writes. The route connects in the background, and queries use the main client until it is
 * ready, so a blocked TCP port does no harm.
 */
export class BulkRoute {
  readonly client: Client;
  readonly #clock: Clock;
  #isReady = false;
  #probeAt = Number.NEGATIVE_INFINITY;

  constructor(client: Client, clock: Clock) {
    this.client = client;
    this.#clock = clock;
  }

  /** Opens the route in the background, unless it is open or was probed recently. */
  open(): void {
    if (this.#isReady || this.#clock.now() < this.#probeAt) return;
    this.#probeAt = this.#clock.now() + probeIntervalMs;
    this.client.call(inputLimitMethod, null, { timeoutMs: probeIntervalMs, retry: false }).then(
      () => (this.#isReady = true),
      () => undefined,
    );
  }

  /** Makes an attempt on this route, or returns null if it is not open. A failure closes it. */
  send<Result>(attempt: (client: Client) => Promise<Result>): Promise<Result> | null {
    if (!this.#isReady) return null;
    return attempt(this.client).catch((error: unknown) => {
      this.#isReady = false;
      throw error;
    });
  }
}
