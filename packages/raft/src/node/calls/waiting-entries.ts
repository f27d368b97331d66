import type { Index } from "../../types.js";
import type { Waiter } from "./waiter.js";

/**
 * Taken slots leave holes at the front of the array. It is compacted when they exceed this count
 * and half its length.
 */
const compactAt = 1024;

/** More than a leader can have uncommitted. Waiters beyond this range go into a map. */
const maxSlots = 1 << 20;

/**
 * Waiters by log index. Uses an array, because a leader's entries are added and removed in order.
 */
export class WaitingEntries<Value> {
  #slots: (Waiter<Value> | undefined)[] = [];
  #head = 0;
  /** The log index of the slot at `#head`. */
  #firstIndex: Index = 0;
  #count = 0;
  /**
   * Waiters with distant indexes. The index comes from a peer, which must not control the array's
   * size.
   */
  readonly #far = new Map<Index, Waiter<Value>>();

  get count(): number {
    return this.#count + this.#far.size;
  }

  /** The number of allocated slots, including empty ones. */
  get slots(): number {
    return this.#slots.length;
  }

  /** @returns the previous waiter at `index`, if any. */
  place(index: Index, waiter: Waiter<Value>): Waiter<Value> | undefined {
    const far = this.#takeFar(index);
    if (this.#count === 0) this.#clear(index);
    if (index < this.#firstIndex) this.#makeRoomBefore(index);
    if (index < this.#firstIndex || index - this.#firstIndex >= maxSlots) {
      this.#far.set(index, waiter);
      return far;
    }
    const slot = this.#head + index - this.#firstIndex;
    while (this.#slots.length <= slot) this.#slots.push(undefined);
    const before = this.#slots[slot];
    this.#slots[slot] = waiter;
    if (before === undefined) this.#count++;
    return before ?? far;
  }

  /** Removes and returns the waiter at `index`. */
  take(index: Index): Waiter<Value> | undefined {
    const far = this.#takeFar(index);
    if (far !== undefined) return far;
    const slot = this.#head + index - this.#firstIndex;
    if (this.#count === 0 || slot < this.#head || slot >= this.#slots.length) return undefined;
    const waiter = this.#slots[slot];
    if (waiter !== undefined) {
      this.#slots[slot] = undefined;
      this.#count--;
    }
    // Skip holes left by waiters that were aborted or timed out.
    if (this.#slots[this.#head] === undefined) this.#advance();
    return waiter;
  }

  /**
   * Visits every waiter in index order, distant ones last. Removes those for which `visit` returns
   * true.
   */
  sweep(visit: (waiter: Waiter<Value>) => boolean): void {
    for (let slot = this.#head; slot < this.#slots.length; slot++) {
      const waiter = this.#slots[slot];
      if (waiter === undefined || !visit(waiter)) continue;
      this.#slots[slot] = undefined;
      this.#count--;
    }
    for (const [index, waiter] of this.#far) if (visit(waiter)) this.#far.delete(index);
  }

  /** Removes the waiters from `index` on and passes them to `callback`. */
  takeFrom(index: Index, callback: (index: Index, waiter: Waiter<Value>) => void): void {
    for (
      let slot = Math.max(this.#head, this.#head + index - this.#firstIndex);
      slot < this.#slots.length;
      slot++
    ) {
      const waiter = this.#slots[slot];
      if (waiter === undefined) continue;
      this.#slots[slot] = undefined;
      this.#count--;
      callback(this.#firstIndex + slot - this.#head, waiter);
    }
    for (const [at, waiter] of this.#far) {
      if (at < index) continue;
      this.#far.delete(at);
      callback(at, waiter);
    }
  }

  /** Removes the waiters up to `index`, which may be arbitrarily far ahead. */
  dropThrough(index: Index, drop: (waiter: Waiter<Value>) => void): void {
    const end = Math.min(this.#slots.length, this.#head + index - this.#firstIndex + 1);
    for (let slot = this.#head; slot < end; slot++) {
      const waiter = this.#slots[slot];
      if (waiter === undefined) continue;
      this.#slots[slot] = undefined;
      this.#count--;
      drop(waiter);
    }
    this.#advance();
    for (const [at, waiter] of this.#far) {
      if (at > index) continue;
      this.#far.delete(at);
      drop(waiter);
    }
  }

  #takeFar(index: Index): Waiter<Value> | undefined {
    if (this.#far.size === 0) return undefined;
    const waiter = this.#far.get(index);
    if (waiter !== undefined) this.#far.delete(index);
    return waiter;
  }

  #advance(): void {
    while (this.#head < this.#slots.length && this.#slots[this.#head] === undefined) {
      this.#head++;
      this.#firstIndex++;
    }
    if (this.#head > compactAt && this.#head * 2 > this.#slots.length) {
      this.#slots = this.#slots.slice(this.#head);
      this.#head = 0;
    }
  }

  /** Extends the array downwards after another leader truncated the log. */
  #makeRoomBefore(index: Index): void {
    const room = this.#firstIndex - index;
    if (room + this.#slots.length - this.#head > maxSlots) return;
    this.#slots = [...new Array<undefined>(room).fill(undefined), ...this.#slots.slice(this.#head)];
    this.#head = 0;
    this.#firstIndex = index;
  }

  #clear(firstIndex: Index): void {
    this.#slots.length = 0;
    this.#head = 0;
    this.#firstIndex = firstIndex;
  }
}
