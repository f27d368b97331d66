import type { Root } from "./stored-format.js";

/** Bounds the copies of collections that the leader keeps for entries that it has yet to apply. */
const maxPendingItems = 500_000;

/** The state after a command, and the command's encoded result. */
export interface Step {
  readonly root: Root;
  readonly result: Uint8Array;
}

/** The entries that the leader has screened but not applied yet, in order. */
export class PendingEntries {
  /** The state after all of them, or null if they change nothing. */
  root: Root | null = null;
  #queue: { entry: Uint8Array; step: Step | undefined; items: number }[] = [];
  #items = 0;

  get length(): number {
    return this.#queue.length;
  }

  /** @param items - The size of the largest collection that `step` has copied. */
  push(entry: Uint8Array, step?: Step, items = 0): void {
    this.root = step?.root ?? this.root;
    // Beyond the limit, the step is not kept, and the leader decodes the entry as a follower does.
    if (this.#queue.length === 0 || this.#items + items <= maxPendingItems) {
      this.#queue.push({ entry, step, items });
      this.#items += items;
    } else this.#queue.push({ entry, step: undefined, items: 0 });
  }

  /** Returns the step of `entry`, if it is the expected one and its step was kept. */
  take(entry: Uint8Array): Step | undefined {
    const expected = this.#queue.shift();
    const isExpected = expected !== undefined && Buffer.compare(expected.entry, entry) === 0;
    if (isExpected && this.#queue.length > 0) this.#items -= expected.items;
    else this.clear();
    return isExpected ? expected.step : undefined;
  }

  clear(): void {
    this.root = null;
    this.#queue = [];
    this.#items = 0;
  }
}
