import type { Lifetime, SimulatedEvent } from "./simulated-event.ts";

const compactionMinimum = 1024;

/** An event and its place in the order. */
interface QueuedEvent {
  readonly time: number;
  readonly rank: number;
  readonly event: SimulatedEvent;
}

const isBefore = (a: QueuedEvent, b: QueuedEvent): boolean =>
  a.time < b.time || (a.time === b.time && a.rank < b.rank);

/** A binary heap of events, ordered by time and then by rank. */
export class EventHeap {
  #entries: QueuedEvent[] = [];
  #cancelled = 0;

  get size(): number {
    return this.#entries.length;
  }

  /** Counts the pending events by owner name, excluding cancelled events and dead owners. */
  countByOwner(): Map<string, number> {
    const counts = new Map<string, number>();
    for (const { event } of this.#entries) {
      const { callback, lifetime } = event;
      if (callback !== null && lifetime.state !== "dead")
        counts.set(lifetime.name, (counts.get(lifetime.name) ?? 0) + 1);
    }
    return counts;
  }

  get first(): QueuedEvent | undefined {
    return this.#entries[0];
  }

  push(time: number, rank: number, event: SimulatedEvent): void {
    const entries = this.#entries;
    const entry = { time, rank, event };
    let index = entries.length;
    while (index > 0) {
      const parentIndex = (index - 1) >>> 1;
      const parent = entries[parentIndex] as QueuedEvent;
      if (!isBefore(entry, parent)) break;
      entries[index] = parent;
      index = parentIndex;
    }
    entries[index] = entry;
  }

  /** Removes and returns the first event, or returns null if the heap is empty. */
  pop(): SimulatedEvent | null {
    const first = this.first?.event;
    const last = this.#entries.pop();
    if (first === undefined || last === undefined) return null;
    if (this.size > 0) this.#siftDown(0, last);
    if (first.callback === null) this.#cancelled -= 1;
    return first;
  }

  /**
   * Records a cancellation. Compacts the heap when most events are cancelled, so that frequently
   * reset timers do not accumulate.
   */
  noteCancelled(): void {
    this.#cancelled += 1;
    if (this.#cancelled > compactionMinimum && this.#cancelled * 2 > this.size) this.#compact(null);
  }

  /** Removes and returns the pending events of `lifetime`, each with its due time. */
  removeByOwner(lifetime: Lifetime): QueuedEvent[] {
    const all = this.#entries;
    this.#compact(lifetime);
    return all.filter(({ event }) => event.lifetime === lifetime && event.callback !== null);
  }

  /** Removes all cancelled events and all events of `without`. */
  #compact(without: Lifetime | null): void {
    this.#entries = this.#entries.filter(
      ({ event }) => event.callback !== null && event.lifetime !== without,
    );
    this.#cancelled = 0;
    for (let index = (this.size >>> 1) - 1; index >= 0; index -= 1)
      this.#siftDown(index, this.#entries[index] as QueuedEvent);
  }

  #siftDown(start: number, entry: QueuedEvent): void {
    const entries = this.#entries;
    let index = start;
    for (;;) {
      const left = entries[2 * index + 1];
      const right = entries[2 * index + 2];
      const child = left && right && isBefore(right, left) ? right : left;
      if (child === undefined || !isBefore(child, entry)) break;
      entries[index] = child;
      index = 2 * index + (child === left ? 1 : 2);
    }
    entries[index] = entry;
  }
}
