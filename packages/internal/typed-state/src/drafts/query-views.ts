// All queries share one read-only view of each stored collection. Its parent keeps it, so `===`
// holds for two reads, a repeated scan creates nothing, and the view is freed with its row.
import { isObject } from "@octopii/common";
import type { List } from "../state/list.js";
import { refuseChange } from "../state/refuse-change.js";
import { StoredBytes } from "../state/stored-bytes.js";
import { copyDate, StoredDate } from "../state/stored-date.js";
import { absent, getKind, type Kind, kinds, Tree } from "../state/stored-value.js";
import { type PlacedItem, Table } from "../state/table.js";
import type { DraftOwner } from "./draft.js";
import { createKeyedView, findNamedProperty } from "./keyed-views.js";
import { ListDraft } from "./list-draft.js";
import { checkLoans, Loan } from "./loan.js";
import { createArrayView, createObjectView } from "./proxy-views.js";
import { createRowView } from "./row-views.js";
import { TableDraft } from "./table-draft.js";

/** The drafts of queries open their children themselves, so only a write reaches their owner. */
const owner: DraftOwner = {
  isQuery: true,
  beginWrite: refuseChange,
  noteAssigned: refuseChange,
  openChild: refuseChange,
  openWithoutDraft: refuseChange,
};

/** It has no parent, which would keep an old state alive. */
class QueriedTable extends TableDraft {
  /** The items of a small `base`, or of a large row, whose tree is slow to search. */
  #items: Map<unknown, PlacedItem> | null = null;

  constructor(base: object, kind: Kind) {
    super(owner, base, kind, null, undefined);
  }

  override get(key: unknown): unknown {
    const item = this.#findItem(key);
    return item === undefined ? absent : this.open(item);
  }

  override open(item: PlacedItem): unknown {
    const { value } = item;
    if (typeof value !== "object" || value === null) return value;
    item.queried ??= createView(value);
    return Loan.open(item.queried);
  }

  override listItems(): readonly PlacedItem[] {
    // A Set has no children whose views its items would have to keep.
    return this.kind === kinds.set ? super.listItems() : [...this.#indexItems().values()];
  }

  #indexItems(): Map<unknown, PlacedItem> {
    this.#items ??= new Map(super.listItems().map((item) => [item.key, item]));
    return this.#items;
  }

  #findItem(key: unknown): PlacedItem | undefined {
    if (!(this.base instanceof Table)) return this.#indexItems().get(key);
    if (this.kind === kinds.map) return this.base.findItem(key);
    const cached = this.#items?.get(key);
    if (cached !== undefined) return cached;
    const item = this.base.findItem(key);
    this.#items ??= new Map();
    if (item !== undefined && this.#items.size < maxCachedFields) this.#items.set(key, item);
    return item;
  }
}

/** Queries read the same few fields of a wide row. */
const maxCachedFields = 16;

class QueriedList extends ListDraft {
  /** The leaf that was read last, which spares a scan the search for each index. */
  #leaf: { readonly items: readonly unknown[]; readonly start: number } = { items: [], start: 0 };

  constructor(base: List) {
    super(owner, base, kinds.array, null, undefined);
  }

  override get(index: number): unknown {
    if (index >= this.length) return absent;
    const offset = index - this.#leaf.start;
    if (offset < 0 || offset >= this.#leaf.items.length) {
      const { leaf, start } = (this.base as List).findLeaf(index);
      leaf.queried ??= leaf.items.some(isObject) ? leaf.items.map(openItem) : leaf.items;
      this.#leaf = { items: leaf.queried, start };
    }
    return Loan.open(this.#leaf.items[index - this.#leaf.start]);
  }
}

const openItem = (item: unknown): unknown => (isObject(item) ? createView(item) : item);

class DateLoan extends Loan {
  readonly #stored: Date;

  constructor(stored: Date) {
    super();
    this.#stored = stored;
  }

  protected create(): object {
    return copyDate(this.#stored);
  }

  protected isIntact(date: Date): boolean {
    return date.getTime() === this.#stored.getTime() && findNamedProperty(date) === undefined;
  }
}

class BytesLoan extends Loan {
  readonly #stored: StoredBytes;

  constructor(stored: StoredBytes) {
    super();
    this.#stored = stored;
  }

  protected create(): object {
    return this.#stored.copy();
  }

  protected isIntact(bytes: Uint8Array): boolean {
    return this.#stored.matches(bytes);
  }

  /** Drops the copy, which would double the memory of the bytes. */
  override settle(): boolean {
    const isIntact = super.settle();
    this.value = null;
    return isIntact;
  }
}

class KeyedLoan extends Loan {
  readonly #stored: object;

  constructor(stored: object) {
    super();
    this.#stored = stored;
  }

  protected create(): object {
    return createKeyedView(new QueriedTable(this.#stored, getKind(this.#stored) as Kind));
  }

  protected isIntact(view: object): boolean {
    return findNamedProperty(view) === undefined;
  }
}

/** Returns a view or a {@link Loan}. */
function createView(stored: object): object {
  if (stored instanceof StoredDate) return new DateLoan(stored);
  if (stored instanceof StoredBytes) return new BytesLoan(stored);
  const kind = getKind(stored) as Kind;
  if (kind === kinds.map || kind === kinds.set) return new KeyedLoan(stored);
  if (!(stored instanceof Tree)) return createRowView(stored, createView);
  if (kind === kinds.array) return createArrayView(new QueriedList(stored as List));
  return createObjectView(new QueriedTable(stored, kind));
}

const stateViews = new WeakMap<object, object>();

/**
 * Calls `read` with a read-only view of a stored state.
 * @throws {TypeError} if `read` writes to any part of the view.
 */
export function readState<Result>(state: object, read: (view: object) => Result): Result {
  const view = stateViews.get(state) ?? createView(state);
  stateViews.set(state, view);
  return checkLoans(() => read(Loan.open(view) as object));
}
