import type { Clock } from "@octopii/interfaces";
import type { NodeEvent } from "../types/events.js";
import type { CommitLatency } from "../types/status.js";

/** Times a leader's appends until they commit, one at a time, so that it needs no queue. */
export class CommitTimer {
  readonly #clock: Clock;
  #isLeader = false;
  /** The entry being timed; 0 for none. */
  #index = 0;
  #startedAt = 0;
  #count = 0;
  #totalMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get latency(): CommitLatency {
    return { count: this.#count, totalMs: this.#totalMs };
  }

  observe(event: NodeEvent): void {
    if (event.type === "role") {
      this.#isLeader = event.role === "leader";
      this.#index = 0;
    } else if (event.type === "append" && this.#isLeader && this.#index === 0) {
      this.#index = event.entries.at(-1)?.index ?? 0;
      this.#startedAt = this.#clock.now();
    } else if (event.type === "commit" && this.#index !== 0 && event.index >= this.#index) {
      this.#index = 0;
      this.#count++;
      this.#totalMs += this.#clock.now() - this.#startedAt;
    }
  }
}
