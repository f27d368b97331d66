import type { Lifetime, SimulatedEvent } from "./simulated-event.js";

const initialCapacity = 256;
const compactionMinimum = 1024;

/**
 * A binary heap of events, ordered by time and then by rank. The keys are stored in parallel typed
 * arrays, because reading a double from an object field allocates.
 */
export class EventHeap {
  #times = new Float64Array(initialCapacity);
  #ranks = new Float64Array(initialCapacity);
  readonly #events: SimulatedEvent[] = [];
  #cancelled = 0;

  get size(): number {
    return this.#events.length;
  }

  /** Counts the pending events by owner name, excluding cancelled events and dead owners. */
  countByOwner(): Map<string, number> {
    const counts = new Map<string, number>();
    for (const { callback, lifetime } of this.#events) {
      if (callback !== null && lifetime.state !== "dead")
        counts.set(lifetime.name, (counts.get(lifetime.name) ?? 0) + 1);
    }
    return counts;
  }

  /** The time of the first event. The heap must not be empty. */
  get firstTime(): number {
    return this.#times[0] as number;
  }

  /** The rank of the first event. The heap must not be empty. */
  get firstRank(): number {
    return this.#ranks[0] as number;
  }

  push(time: number, rank: number, event: SimulatedEvent): void {
    const index = this.#events.length;
    if (index === this.#times.length) this.#grow();
    this.#events.push(event);
    this.#siftUp(index, time, rank, event);
  }

  /** Removes and returns the first event, or returns null if the heap is empty. */
  pop(): SimulatedEvent | null {
    const events = this.#events;
    const first = events[0];
    const last = events.pop();
    if (first === undefined || last === undefined) return null;
    const size = events.length;
    if (size > 0) this.#siftDown(0, this.#times[size] as number, this.#ranks[size] as number, last);
    if (first.callback === null) this.#cancelled -= 1;
    return first;
  }

  /**
   * Records a cancellation. Compacts the heap when most events are cancelled, so that frequently
   * reset timers do not accumulate.
   */
  noteCancelled(): void {
    this.#cancelled += 1;
    if (this.#cancelled > compactionMinimum && this.#cancelled * 2 > this.#events.length)
      this.#compact(null);
  }

  /** Removes and returns the pending events of `lifetime`, each with its due time. */
  removeByOwner(lifetime: Lifetime): [time: number, event: SimulatedEvent][] {
    const all = this.#events.map((event, index): [number, SimulatedEvent] => [
      this.#times[index] as number,
      event,
    ]);
    this.#compact(lifetime);
    return all.filter(([, event]) => event.lifetime === lifetime && event.callback !== null);
  }

  /** Removes all cancelled events and all events of `without`. */
  #compact(without: Lifetime | null): void {
    const events = this.#events;
    let kept = 0;
    for (let index = 0; index < events.length; index += 1) {
      const event = events[index] as SimulatedEvent;
      if (event.callback === null || event.lifetime === without) continue;
      events[kept] = event;
      this.#times[kept] = this.#times[index] as number;
      this.#ranks[kept] = this.#ranks[index] as number;
      kept += 1;
    }
    events.length = kept;
    this.#cancelled = 0;
    for (let index = (kept >>> 1) - 1; index >= 0; index -= 1) {
      this.#siftDown(
        index,
        this.#times[index] as number,
        this.#ranks[index] as number,
        events[index] as SimulatedEvent,
      );
    }
  }

  #grow(): void {
    const times = new Float64Array(this.#times.length * 2);
    const ranks = new Float64Array(times.length);
    times.set(this.#times);
    ranks.set(this.#ranks);
    this.#times = times;
    this.#ranks = ranks;
  }

  #siftUp(start: number, time: number, rank: number, event: SimulatedEvent): void {
    let index = start;
    while (index > 0) {
      const parent = (index - 1) >>> 1;
      const parentTime = this.#times[parent] as number;
      if (parentTime < time || (parentTime === time && (this.#ranks[parent] as number) <= rank))
        break;
      this.#move(parent, index);
      index = parent;
    }
    this.#place(index, time, rank, event);
  }

  #siftDown(start: number, time: number, rank: number, event: SimulatedEvent): void {
    const size = this.#events.length;
    let index = start;
    for (;;) {
      let child = index * 2 + 1;
      if (child >= size) break;
      if (child + 1 < size && this.#before(child + 1, child)) child += 1;
      const childTime = this.#times[child] as number;
      if (time < childTime || (time === childTime && rank <= (this.#ranks[child] as number))) break;
      this.#move(child, index);
      index = child;
    }
    this.#place(index, time, rank, event);
  }

  #before(left: number, right: number): boolean {
    const difference = (this.#times[left] as number) - (this.#times[right] as number);
    return (
      difference < 0 ||
      (difference === 0 && (this.#ranks[left] as number) < (this.#ranks[right] as number))
    );
  }

  #move(from: number, to: number): void {
    this.#times[to] = this.#times[from] as number;
    this.#ranks[to] = this.#ranks[from] as number;
    this.#events[to] = this.#events[from] as SimulatedEvent;
  }

  #place(index: number, time: number, rank: number, event: SimulatedEvent): void {
    this.#times[index] = time;
    this.#ranks[index] = rank;
    this.#events[index] = event;
  }
}
