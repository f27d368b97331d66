/** An item of a {@link FairQueue}. */
export interface Queued<Item> {
  readonly lane: string;
  next: Item | null;
}

interface Lane<Item> {
  first: Item | null;
  last: Item | null;
  length: number;
  /** The virtual time at which the lane's next item may start. */
  startAt: number;
}

/**
 * A set of FIFO lanes that get equal shares of a resource, by start-time fair queuing (Goyal et
 * al., SIGCOMM 1996). A lane that uses less than its share waits for at most one item of each other
 * lane, and no lane starves. Lanes are never deleted, so their names must come from a small set.
 */
export class FairQueue<Item extends Queued<Item>> {
  readonly #lanes = new Map<string, Lane<Item>>();
  /** The lanes that have items. */
  readonly #active = new Set<Lane<Item>>();
  #virtualTime = 0;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  getLaneLength(name: string): number {
    return this.#lanes.get(name)?.length ?? 0;
  }

  push(item: Item): void {
    const lane = this.#grow(item.lane);
    item.next = null;
    if (lane.last === null) lane.first = item;
    else lane.last.next = item;
    lane.last = item;
  }

  /** Puts an item back at the front of its lane. */
  unshift(item: Item): void {
    const lane = this.#grow(item.lane);
    item.next = lane.first;
    lane.first = item;
    lane.last ??= item;
  }

  /** Removes the first item of the lane that has used the least. */
  shift(): Item | undefined {
    let lane: Lane<Item> | undefined;
    for (const one of this.#active)
      if (lane === undefined || one.startAt < lane.startAt) lane = one;
    if (lane === undefined) return undefined;
    const item = lane.first as Item;
    this.#virtualTime = lane.startAt;
    this.#length--;
    lane.first = item.next;
    if (--lane.length === 0) {
      lane.last = null;
      this.#active.delete(lane);
    }
    return item;
  }

  /** Records how much of the resource an item has used. */
  charge(item: Item, cost: number): void {
    (this.#lanes.get(item.lane) as Lane<Item>).startAt += cost;
  }

  #grow(name: string): Lane<Item> {
    let lane = this.#lanes.get(name);
    if (lane === undefined) {
      lane = { first: null, last: null, length: 0, startAt: 0 };
      this.#lanes.set(name, lane);
    }
    this.#length++;
    if (lane.length++ === 0) {
      // Advance an idle lane to the current virtual time, so that it earns no credit while idle.
      lane.startAt = Math.max(lane.startAt, this.#virtualTime);
      this.#active.add(lane);
    }
    return lane;
  }
}
