import type { Clock, Histogram } from "@octopii/interfaces";
import type { NodeEvent } from "../../types/events.js";

/** While this many batches are uncommitted, further ones are not timed. */
const maxBatches = 1024;

/** Times each batch of entries on the leader, from its append to its commit. */
export class CommitTimer {
  readonly #clock: Clock;
  readonly #latency: Histogram;
  readonly #batches: { readonly lastIndex: number; readonly appendedAt: number }[] = [];
  #isLeader: boolean;

  constructor(clock: Clock, latency: Histogram, isLeader: boolean) {
    this.#clock = clock;
    this.#latency = latency;
    this.#isLeader = isLeader;
  }

  observe(event: NodeEvent): void {
    const batches = this.#batches;
    if (event.type === "role") {
      this.#isLeader = event.role === "leader";
      batches.length = 0;
    } else if (event.type === "append" && this.#isLeader && batches.length < maxBatches) {
      const lastIndex = event.entries.at(-1)?.index;
      if (lastIndex !== undefined) batches.push({ lastIndex, appendedAt: this.#clock.now() });
    } else if (event.type === "commit") {
      for (let batch = batches[0]; batch && batch.lastIndex <= event.index; batch = batches[0]) {
        this.#latency.record((this.#clock.now() - batch.appendedAt) / 1000);
        batches.shift();
      }
    }
  }
}
