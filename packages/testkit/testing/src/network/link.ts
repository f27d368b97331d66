import type { SeededRandom } from "../random/seeded-random.ts";
import { Lifetime } from "../world/simulated-event.ts";
import type { LinkConfig } from "./options.ts";

const million = 1_000_000;

/**
 * One direction between two hosts. Each kind of fault has its own random stream, so disabling one
 * does not affect the others.
 */
export class Link {
  readonly from: string;
  readonly to: string;
  /**
   * Owns the arrival events, so that the trace attributes them to the receiver. It never dies,
   * because the network outlives processes.
   */
  readonly arrivals: Lifetime;
  config: LinkConfig;
  /** The number of active faults that cut this link. */
  cuts = 0;
  /** The number of active faults that clog this link. */
  clogs = 0;
  /** The number of active faults that refuse dials over this link. */
  refusals = 0;
  /** Messages held until the link is unclogged. */
  held: (() => void)[] = [];
  /** The time at which the link has sent all queued messages. */
  #idleAtUs = 0;
  readonly #delays: SeededRandom;
  readonly #losses: SeededRandom;
  readonly #duplicates: SeededRandom;
  readonly #extraDelays: SeededRandom;

  constructor(from: string, to: string, config: LinkConfig, random: SeededRandom) {
    this.from = from;
    this.to = to;
    this.arrivals = new Lifetime(to, 0);
    this.config = config;
    this.#delays = random.fork("delay");
    this.#losses = random.fork("loss");
    this.#duplicates = random.fork("duplicate");
    this.#extraDelays = random.fork("extra-delay");
  }

  /** Queues a message and returns the time until the link has sent it. */
  enqueue(bytes: number, nowUs: number): number {
    const { bytesPerSecond } = this.config;
    if (bytesPerSecond === 0) return 0;
    this.#idleAtUs =
      Math.max(this.#idleAtUs, nowUs) + Math.ceil((bytes * million) / bytesPerSecond);
    return this.#idleAtUs - nowUs;
  }

  drawDelayUs(): number {
    return this.#delayUs(this.#delays);
  }

  /** Draws the delay of a duplicate, or of a message released from a clog. */
  drawExtraDelayUs(): number {
    return this.#delayUs(this.#extraDelays);
  }

  drawLoss(): boolean {
    return this.#losses.chance(this.config.lossPerMillion, million);
  }

  drawDuplicate(): boolean {
    return this.#duplicates.chance(this.config.duplicatePerMillion, million);
  }

  #delayUs(random: SeededRandom): number {
    return Math.round(
      (this.config.minDelayMs + random.exponential(this.config.meanDelayMs)) * 1000,
    );
  }
}
