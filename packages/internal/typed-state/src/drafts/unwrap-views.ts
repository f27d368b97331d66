import { types } from "node:util";
import { addNativeChild, createNative } from "../state/native-collection.ts";
import { holdsBytes, Tree } from "../state/stored-value.ts";
import { hasChangedDate } from "./loan.ts";
import { findStoredRow } from "./row-views.ts";
import { findDraft } from "./scope.ts";

/** Rows are near the top of a result. This limit also ends the search in a cycle. */
const maxDepth = 8;

/**
 * Returns a query's result with stored values in place of its views, because an encoder reads those
 * several times as fast. A view that remains is still encoded correctly. Only an encoder may get
 * the result, since nothing protects the stored values.
 * @param maxItems - The encoder's limit. A larger result is returned as it is, to be refused there.
 */
export function unwrapViews(result: unknown, maxItems: number): unknown {
  if (typeof result !== "object" || result === null) return result;
  // The stored row would undo the query's change of its date.
  if (hasChangedDate()) return result;
  const unwrapper = new Unwrapper(maxItems);
  const unwrapped = unwrapper.unwrap(result, 0);
  return unwrapper.itemsLeft < 0 ? result : unwrapped;
}

/**
 * The view of a command, which the application may have kept, and a wrapper both differ from it.
 */
function findQueriedBase(value: object): object | undefined {
  const draft = findDraft(value);
  return draft?.owner.isQuery && draft.view === value ? draft.base : undefined;
}

class Unwrapper {
  itemsLeft: number;

  constructor(maxItems: number) {
    this.itemsLeft = maxItems;
  }

  unwrap(value: unknown, depth: number): unknown {
    if (typeof value !== "object" || value === null || depth > maxDepth) return value;
    if (!types.isProxy(value)) {
      const prototype: unknown = Object.getPrototypeOf(value);
      if (prototype === Array.prototype) return this.#unwrapItems(value as unknown[], depth + 1);
      if (prototype === Object.prototype)
        return this.#unwrapFields(value as Record<string, unknown>, depth + 1);
    }
    const stored = findStoredRow(value) ?? findQueriedBase(value);
    return stored === undefined || holdsBytes(stored) ? value : this.#toNative(stored);
  }

  #unwrapItems(items: unknown[], depth: number): unknown[] {
    if (!this.#take(items.length)) return items;
    return items.map((item) => this.unwrap(item, depth));
  }

  #unwrapFields(fields: Record<string, unknown>, depth: number): object {
    let copy = fields;
    for (const key in fields) {
      if (!this.#take(1)) break;
      const field = fields[key];
      const unwrapped = this.unwrap(field, depth);
      if (Object.is(unwrapped, field) || !Object.hasOwn(fields, key)) continue;
      if (copy === fields) copy = { ...fields };
      copy[key] = unwrapped;
    }
    return copy;
  }

  #toNative(stored: unknown): unknown {
    if (!(stored instanceof Tree) || !this.#take(stored.size)) return stored;
    const native = createNative(stored.kind);
    stored.forEach((child, key) => {
      addNativeChild(native, stored.kind, key, this.#toNative(child));
    });
    return native;
  }

  #take(count: number): boolean {
    this.itemsLeft -= count;
    return this.itemsLeft >= 0;
  }
}
