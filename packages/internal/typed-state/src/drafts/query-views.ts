// All queries share one read-only view of each stored collection. The collection keeps it, so `===`
// holds for two reads, a repeated scan creates nothing, and the view is freed with its row.

import { TemporalText } from "@octopii/common";
import type { List } from "../state/list.ts";
import { refuseChange } from "../state/refuse-change.ts";
import { StoredBytes } from "../state/stored-bytes.ts";
import { StoredDate } from "../state/stored-date.ts";
import { getKind, type Kind, kinds, Tree } from "../state/stored-value.ts";
import type { DraftOwner } from "./draft.ts";
import { KeptView } from "./kept-view.ts";
import { createKeyedView, findLostWrite } from "./keyed-views.ts";
import { ListDraft } from "./list-draft.ts";
import { checkLoans, DateLoan, Loan, openLoan } from "./loan.ts";
import { openTemporal } from "./open-temporal.ts";
import { createArrayView, createObjectView } from "./proxy-views.ts";
import { createRowViews } from "./row-views.ts";
import { TableDraft } from "./table-draft.ts";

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
  constructor(base: object, kind: Kind) {
    super(owner, base, kind, null, undefined);
  }

  protected override openChild(key: unknown, stored: object): unknown {
    return openChild(stored, this.base, key);
  }
}

class QueriedList extends ListDraft {
  constructor(base: List) {
    super(owner, base, kinds.array, null, undefined);
  }

  override get(index: number): unknown {
    const item = (this.base as List).get(index);
    return typeof item === "object" && item !== null ? openChild(item, this.base, index) : item;
  }
}

class KeyedLoan extends Loan {
  protected create(): object {
    return createKeyedView(new QueriedTable(this.stored, getKind(this.stored) as Kind));
  }

  protected isIntact(view: object): boolean {
    return findLostWrite(view) === null;
  }
}

/**
 * The running query's byte arrays, by their parents and keys. One stored byte array may be in
 * several places, each of which needs its own copy. A kept copy would also double their memory.
 */
const byteCopies = new Map<object, Map<unknown, Uint8Array>>();

function openBytes(stored: StoredBytes, parent: object, key: unknown): Uint8Array {
  const siblings = byteCopies.getOrInsertComputed(parent, () => new Map());
  return siblings.getOrInsertComputed(key, () => stored.copy());
}

const createRowView = createRowViews(openChild);

/** Returns a view, or the handle of a {@link Loan}. */
function createView(stored: object): object {
  if (stored instanceof StoredDate) return new DateLoan(stored).toHandle();
  if (stored instanceof TemporalText) return openTemporal(stored);
  const kind = getKind(stored) as Kind;
  if (kind === kinds.map || kind === kinds.set) return new KeyedLoan(stored).toHandle();
  if (!(stored instanceof Tree)) return createRowView(stored);
  if (kind === kinds.array) return createArrayView(new QueriedList(stored as List));
  return createObjectView(new QueriedTable(stored, kind));
}

function openChild(stored: object, parent: object, key: unknown): unknown {
  let view = KeptView.find(stored);
  if (view === undefined) {
    if (stored instanceof StoredBytes) return openBytes(stored, parent, key);
    view = createView(stored);
    new KeptView(stored, view);
  }
  return openLoan(view);
}

/**
 * Calls `read` with a read-only view of a stored state.
 * @throws {TypeError} if `read` writes to the view, except to its copy of a date or of bytes.
 */
export function readState<Result>(state: object, read: (view: object) => Result): Result {
  try {
    return checkLoans(() => read(openChild(state, state, undefined) as object));
  } finally {
    if (byteCopies.size > 0) byteCopies.clear();
  }
}
