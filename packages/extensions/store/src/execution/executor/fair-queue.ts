/** An item of a {@link FairQueue}. */
export interface Queued<Item> {
  readonly flow: string;
  next: Item | null;
}

interface Flow<Item> {
  readonly name: string;
  first: Item | null;
  last: Item | null;
  length: number;
  /** The cost charged to the flow, in quanta. The end of each of its turns subtracts 1. */
  debt: number;
}

const canRun = ({ length, debt }: Flow<unknown>): boolean => length > 0 && debt < 1;

/**
 * A set of FIFO flows that take turns, and so get equal shares of a resource: deficit round robin
 * (Shreedhar and Varghese, SIGCOMM 1995). A flow that overruns its turn skips later ones. It is
 * deleted once it has neither items nor debt.
 *
 * As in FQ-CoDel (RFC 8290), a flow that was empty does not wait for its turn, until it has used a
 * quantum. Such sparse flows get half of the resource at most, so they cannot starve the others.
 */
export class FairQueue<Item extends Queued<Item>> {
  /** In the order of their turns. */
  readonly #flows = new Map<string, Flow<Item>>();
  /** Never ends, because a Map iterator also visits each flow that is reinserted after its turn. */
  readonly #turns = this.#flows.values();
  #current: Flow<Item> | undefined;
  /** The flows that got an item while they were empty. */
  readonly #sparse = new Set<Flow<Item>>();
  /** The cost charged out of turn minus that charged in turn, but at least 0. */
  #sparseLead = 0;
  /** The flow of the item that was last removed, if that was out of turn. */
  #early: Flow<Item> | undefined;
  /** The number of items in all flows. Only the queue may change it. */
  length = 0;

  getFlowLength(name: string): number {
    return this.#flows.get(name)?.length ?? 0;
  }

  push(item: Item): void {
    const flow = this.#grow(item.flow);
    item.next = null;
    if (flow.last === null) flow.first = item;
    else flow.last.next = item;
    flow.last = item;
  }

  /** Puts an item at the front of its flow. */
  unshift(item: Item): void {
    const flow = this.#grow(item.flow);
    item.next = flow.first;
    flow.first = item;
    flow.last ??= item;
  }

  /** Removes the first item of a sparse flow, or else of the flow whose turn it is. */
  shift(): Item | undefined {
    if (this.length === 0) return undefined;
    this.#early = this.#findSparse();
    const flow = this.#early ?? this.#findCurrent();
    const item = flow.first as Item;
    this.length--;
    flow.first = item.next;
    if (--flow.length === 0) flow.last = null;
    return item;
  }

  /** Charges the flow of the last removed item. A cost of 1 is the quantum of one turn. */
  charge(cost: number): void {
    ((this.#early ?? this.#current) as Flow<Item>).debt += cost;
    this.#sparseLead = Math.max(0, this.#sparseLead + (this.#early ? cost : -cost));
  }

  #findSparse(): Flow<Item> | undefined {
    for (const flow of this.#sparse) {
      if (canRun(flow)) return this.#sparseLead < 1 ? flow : undefined;
      this.#sparse.delete(flow);
    }
    return undefined;
  }

  #findCurrent(): Flow<Item> {
    while (this.#current === undefined || !canRun(this.#current)) {
      if (this.#current !== undefined) this.#endTurn(this.#current);
      this.#current = this.#turns.next().value;
    }
    return this.#current;
  }

  #endTurn(flow: Flow<Item>): void {
    this.#flows.delete(flow.name);
    flow.debt = Math.max(0, flow.debt - 1);
    if (flow.length > 0 || flow.debt > 0) this.#flows.set(flow.name, flow);
  }

  #grow(name: string): Flow<Item> {
    let flow = this.#flows.get(name);
    if (flow === undefined) {
      flow = { name, first: null, last: null, length: 0, debt: 0 };
      this.#flows.set(name, flow);
    }
    if (flow.length === 0 && this.length > 0) this.#sparse.add(flow);
    this.length++;
    flow.length++;
    return flow;
  }
}
