import type { Clock } from "@octopii/interfaces";
import type { NodeEvent } from "../types/events.js";
import type { CommitLatency } from "../types/status.js";

/** While this many batches are uncommitted, further ones are not timed. */
const maxBatches = 1024;

/** Times each batch of entries on the leader, from its append to its commit. */
export class CommitTimer {
  readonly #clock: Clock;
  readonly #onCommit: (latencyMs: number) => void;
  readonly #batches: { readonly lastIndex: number; readonly appendedAt: number }[] = [];
  #isLeader = false;
  #count = 0;
  #totalMs = 0;

  constructor(clock: Clock, onCommit: (latencyMs: number) => void) {
    this.#onCommit = onCommit;
    this.#clock = clock;
  }

  get latency(): CommitLatency {
    return { count: this.#count, totalMs: this.#totalMs };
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
        const latencyMs = this.#clock.now() - batch.appendedAt;
        batches.shift();
        this.#count++;
        this.#totalMs += latencyMs;
        this.#onCommit(latencyMs);
      }
    }
  }
}
