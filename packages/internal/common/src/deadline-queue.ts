import type { Clock, Scheduler, Timer } from "@octopii/interfaces";
import { maxTimerMs } from "./options.ts";

/** An item with a deadline. It stores its own heap index, so adding it allocates nothing. */
export interface DeadlineEntry {
  /** In milliseconds on the queue's clock. Must not change while the entry is queued. */
  readonly deadline: number;
  /** The entry's index in the heap, or -1 if it is not queued. Only the queue may write it. */
  heapIndex: number;
  /** Called once after the deadline, when the entry has been removed. Must not throw. */
  expire(): void;
}

/**
 * Serves many deadlines with one timer. It is a binary heap whose entries know their
 * index, so removing a completed call is cheap.
 *
 * Removing an entry does not reset the timer, which may therefore fire with nothing due. Steady
 * traffic with a constant timeout sets one timer per timeout period instead of one per call.
 */
export class DeadlineQueue {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #heap: DeadlineEntry[] = [];
  #timer: Timer | null = null;
  #firesAt = 0;

  constructor(clock: Clock, scheduler: Scheduler) {
    this.#clock = clock;
    this.#scheduler = scheduler;
  }

  get size(): number {
    return this.#heap.length;
  }

  add(entry: DeadlineEntry): void {
    this.#heap.push(entry);
    this.#siftUp(entry, this.#heap.length - 1);
    if (entry.heapIndex === 0) this.#arm(entry.deadline);
  }

  /** Removes an entry. Does nothing if it is not queued. */
  remove(entry: DeadlineEntry): void {
    const index = entry.heapIndex;
    if (index < 0) return;
    entry.heapIndex = -1;
    const last = this.#heap.pop();
    if (last === undefined || last === entry) return;
    const parent = this.#heap[(index - 1) >> 1];
    if (index > 0 && parent !== undefined && parent.deadline > last.deadline)
      this.#siftUp(last, index);
    else this.#siftDown(last, index);
  }

  /**
   * Cancels the timer if the queue is empty, so that an idle owner does not keep the process
   * alive.
   */
  release(): void {
    if (this.#heap.length > 0 || this.#timer === null) return;
    this.#timer.cancel();
    this.#timer = null;
  }

  #arm(deadline: number): void {
    if (this.#timer !== null) {
      if (this.#firesAt <= deadline) return;
      this.#timer.cancel();
    }
    const now = this.#clock.now();
    const delayMs = Math.min(maxTimerMs, Math.max(1, Math.ceil(deadline - now)));
    this.#firesAt = now + delayMs;
    this.#timer = this.#scheduler.setTimer(delayMs, () => this.#fire());
  }

  #fire(): void {
    this.#timer = null;
    const now = this.#clock.now();
    for (
      let first = this.#heap[0];
      first !== undefined && first.deadline <= now;
      first = this.#heap[0]
    ) {
      this.remove(first);
      first.expire();
    }
    const next = this.#heap[0];
    if (next !== undefined) this.#arm(next.deadline);
  }

  #siftUp(entry: DeadlineEntry, from: number): void {
    const heap = this.#heap;
    let index = from;
    while (index > 0) {
      const parentIndex = (index - 1) >> 1;
      const parent = heap[parentIndex];
      if (parent === undefined || parent.deadline <= entry.deadline) break;
      heap[index] = parent;
      parent.heapIndex = index;
      index = parentIndex;
    }
    heap[index] = entry;
    entry.heapIndex = index;
  }

  #siftDown(entry: DeadlineEntry, from: number): void {
    const heap = this.#heap;
    let index = from;
    for (;;) {
      let childIndex = 2 * index + 1;
      let child = heap[childIndex];
      if (child === undefined) break;
      const right = heap[childIndex + 1];
      if (right !== undefined && right.deadline < child.deadline) {
        child = right;
        childIndex += 1;
      }
      if (entry.deadline <= child.deadline) break;
      heap[index] = child;
      child.heapIndex = index;
      index = childIndex;
    }
    heap[index] = entry;
    entry.heapIndex = index;
  }
}
