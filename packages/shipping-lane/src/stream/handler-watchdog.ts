import type { Outcome, Timer } from "@octopii/interfaces";
import { LaneError } from "../errors.ts";
import type { LaneContext } from "../lane-context.ts";

/** Short, because the peer's `noProgressTimeoutMs` is unknown and may be far below this side's. */
const maxKeepAliveIntervalMs = 250;

/**
 * Times the steps in which a transfer waits for the application's handler or sink. No bytes flow
 * during such a step, so the peer would take it for a stall. This class therefore calls `keepAlive`
 * until the step ends or exceeds `handlerTimeoutMs`.
 */
export class HandlerWatchdog {
  readonly #lane: LaneContext;
  readonly #keepAlive: () => void;
  readonly #onExpired: () => void;
  #step = 0;
  #deadline = Number.POSITIVE_INFINITY;
  #timer: Timer | null = null;
  #isClosed = false;

  /** @param keepAlive - Keeps the peer and the queued transfers from timing out. */
  constructor(lane: LaneContext, keepAlive: () => void, onExpired: () => void) {
    this.#lane = lane;
    this.#keepAlive = keepAlive;
    this.#onExpired = onExpired;
  }

  /** Starts a step, which ends the previous one. */
  start(): void {
    this.stop();
    if (this.#isClosed) return;
    this.#step += 1;
    this.#deadline = this.#lane.clock.now() + this.#lane.config.handlerTimeoutMs;
    this.#arm();
  }

  /** Times `work` as one step. */
  async watch(work: Promise<void>): Promise<void> {
    this.start();
    const step = this.#step;
    try {
      await work;
    } finally {
      if (step === this.#step) this.stop();
    }
  }

  /** Lets the current step expire within `delayMs`. */
  shorten(delayMs: number): void {
    this.#deadline = Math.min(this.#deadline, this.#lane.clock.now() + delayMs);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Like `stop()`, and ignores later steps. */
  close(): void {
    this.#isClosed = true;
    this.stop();
  }

  #arm(): void {
    const { clock, scheduler, config } = this.#lane;
    const intervalMs = Math.min(maxKeepAliveIntervalMs, config.noProgressTimeoutMs / 4);
    const delayMs = Math.ceil(Math.min(intervalMs, this.#deadline - clock.now()));
    this.#timer = scheduler.setTimer(delayMs, () => {
      if (clock.now() >= this.#deadline) return this.#onExpired();
      this.#arm();
      this.#keepAlive();
    });
  }
}

/** The error for a step that exceeded `handlerTimeoutMs`. The peer gets the same message. */
export function createHandlerTimeoutError(
  subject: string,
  { handlerTimeoutMs }: LaneContext["config"],
  outcome: Outcome,
): LaneError {
  const message = `${subject} did not continue within ${handlerTimeoutMs} ms. If it is only slow, raise handlerTimeoutMs on its lane.`;
  return new LaneError("OCTOPII_LANE_INTERRUPTED", message, { outcome });
}
