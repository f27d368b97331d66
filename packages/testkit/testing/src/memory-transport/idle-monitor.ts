import type { Scheduler, Timer } from "@octopii/interfaces";

/** The number of liveness checks per idle timeout. */
const checksPerTimeout = 4;

/** Pings an idle peer and detects the idle timeout. Counts checks, so it needs no clock. */
export class IdleMonitor {
  readonly #scheduler: Scheduler;
  readonly #intervalMs: number;
  readonly #ping: () => void;
  readonly #onTimeout: () => void;
  #sawActivity = true;
  #idleChecks = 0;
  #timer: Timer | null = null;

  constructor(
    scheduler: Scheduler,
    idleTimeoutMs: number,
    ping: () => void,
    onTimeout: () => void,
  ) {
    this.#scheduler = scheduler;
    this.#intervalMs = idleTimeoutMs / checksPerTimeout;
    this.#ping = ping;
    this.#onTimeout = onTimeout;
  }

  start(): void {
    this.#timer = this.#scheduler.setTimer(this.#intervalMs, () => this.#check());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Records that a packet arrived from the peer. */
  recordActivity(): void {
    this.#sawActivity = true;
  }

  #check(): void {
    this.#idleChecks = this.#sawActivity ? 0 : this.#idleChecks + 1;
    this.#sawActivity = false;
    if (this.#idleChecks >= checksPerTimeout) {
      this.#timer = null;
      this.#onTimeout();
      return;
    }
    this.start();
    if (this.#idleChecks > 0) this.#ping();
  }
}
