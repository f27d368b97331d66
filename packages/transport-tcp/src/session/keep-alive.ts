import type { Timer } from "@octopii/interfaces";
import type { TransportContext } from "@octopii/transport-common";
import { encodePing } from "../wire/frame.ts";

/** The operations that {@link KeepAlive} calls on its connection. */
export interface KeepAliveOwner {
  /** Sends a control frame. */
  push(frame: Uint8Array): void;
  /** Nothing was received for `idleTimeoutMs`. */
  onTimeout(): void;
  /** Called after each interval. May stop the keep-alives. */
  onInterval(): void;
}

/** The weight of a new sample in the smoothed round-trip time (RFC 6298). */
const sampleWeight = 1 / 8;

/**
 * Pings the peer three times per idle timeout, detects the timeout, and measures the round-trip
 * time.
 */
export class KeepAlive {
  roundTripMs: number | null = null;
  /** Set when data arrives, and cleared by the timer. A flag is cheaper than reading the clock. */
  hasActivity = false;
  readonly #context: TransportContext;
  readonly #owner: KeepAliveOwner;
  #lastActivityAt = 0;
  #timer: Timer | null = null;
  #token: Uint8Array | null = null;
  #sentAt = 0;

  constructor(context: TransportContext, owner: KeepAliveOwner) {
    this.#context = context;
    this.#owner = owner;
  }

  /** Sends the first ping and continues until {@link stop}. */
  start(): void {
    this.#lastActivityAt = this.#context.clock.now();
    this.#ping();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Takes a round-trip sample. A pong that does not match the last ping is ignored. */
  onPong(token: Uint8Array): void {
    const expected = this.#token;
    if (expected === null || !expected.every((byte, i) => byte === token[i])) return;
    this.#token = null;
    const sample = this.#context.clock.now() - this.#sentAt;
    this.roundTripMs =
      this.roundTripMs === null
        ? sample
        : this.roundTripMs + (sample - this.roundTripMs) * sampleWeight;
  }

  #ping(): void {
    const { clock, scheduler, random, config } = this.#context;
    // The token is random so that the peer cannot respond to a ping that it has not received.
    this.#token = random.bytes(8);
    this.#sentAt = clock.now();
    this.#owner.push(encodePing(this.#token));
    this.#timer = scheduler.setTimer(config.idleTimeoutMs / 3, () => {
      const now = clock.now();
      if (this.hasActivity) this.#lastActivityAt = now;
      this.hasActivity = false;
      if (now - this.#lastActivityAt >= config.idleTimeoutMs) this.#owner.onTimeout();
      else this.#ping();
      this.#owner.onInterval();
    });
  }
}
