/** An item of a {@link FairQueue}. */
export interface Queued<Item> {
  readonly lane: string;
  next: Item | null;
}

interface Lane<Item> {
  readonly name: string;
  first: Item | null;
  last: Item | null;
  length: number;
  /** The cost charged to the lane, in quanta. The end of each of its turns subtracts 1. */
  debt: number;
}

const canRun = ({ length, debt }: Lane<unknown>): boolean => length > 0 && debt < 1;

/**
 * A set of FIFO lanes that take turns, and so get equal shares of a resource: deficit round robin
 * (Shreedhar and Varghese, SIGCOMM 1995). A lane that overruns its turn skips later ones. It is
 * deleted once it has neither items nor debt.
 *
 * As in FQ-CoDel (RFC 8290), a lane that was empty does not wait for its turn, until it has used a
 * quantum. Such sparse lanes get half of the resource at most, so they cannot starve the others.
 */
export class FairQueue<Item extends Queued<Item>> {
  /** In the order of their turns. */
  readonly #lanes = new Map<string, Lane<Item>>();
  /** Never ends, because a Map iterator also visits each lane that is reinserted after its turn. */
  readonly #turns = this.#lanes.values();
  #current: Lane<Item> | undefined;
  /** The lanes that got an item while they were empty. */
  readonly #sparse = new Set<Lane<Item>>();
  /** The cost charged out of turn minus that charged in turn, but at least 0. */
  #sparseLead = 0;
  /** The lane of the item that was last removed, if that was out of turn. */
  #early: Lane<Item> | undefined;
  /** The number of items in all lanes. Only the queue may change it. */
  length = 0;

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

  /** Puts an item at the front of its lane. */
  unshift(item: Item): void {
    const lane = this.#grow(item.lane);
    item.next = lane.first;
    lane.first = item;
    lane.last ??= item;
  }

  /** Removes the first item of a sparse lane, or else of the lane whose turn it is. */
  shift(): Item | undefined {
    if (this.length === 0) return undefined;
    this.#early = this.#findSparse();
    const lane = this.#early ?? this.#findCurrent();
    const item = lane.first as Item;
    this.length--;
    lane.first = item.next;
    if (--lane.length === 0) lane.last = null;
    return item;
  }

  /** Charges the lane of the last removed item. A cost of 1 is the quantum of one turn. */
  charge(cost: number): void {
    ((this.#early ?? this.#current) as Lane<Item>).debt += cost;
    this.#sparseLead = Math.max(0, this.#sparseLead + (this.#early ? cost : -cost));
  }

  #findSparse(): Lane<Item> | undefined {
    for (const lane of this.#sparse) {
      if (canRun(lane)) return this.#sparseLead < 1 ? lane : undefined;
      this.#sparse.delete(lane);
    }
    return undefined;
  }

  #findCurrent(): Lane<Item> {
    while (this.#current === undefined || !canRun(this.#current)) {
      if (this.#current !== undefined) this.#endTurn(this.#current);
      this.#current = this.#turns.next().value;
    }
    return this.#current;
  }

  #endTurn(lane: Lane<Item>): void {
    this.#lanes.delete(lane.name);
    lane.debt = Math.max(0, lane.debt - 1);
    if (lane.length > 0 || lane.debt > 0) this.#lanes.set(lane.name, lane);
  }

  #grow(name: string): Lane<Item> {
    let lane = this.#lanes.get(name);
    if (lane === undefined) {
      lane = { name, first: null, last: null, length: 0, debt: 0 };
      this.#lanes.set(name, lane);
    }
    if (lane.length === 0 && this.length > 0) this.#sparse.add(lane);
    this.length++;
    lane.length++;
    return lane;
  }
}
