// The views of a Map and of a Set. Libraries recognize these types with `util.types`, which a proxy
// does not satisfy, and deep comparisons require the native prototype, which a subclass lacks. A
// view is therefore a native collection with hidden methods of its own.
import { inspect } from "node:util";
import { Adopter } from "../state/adopter.ts";
import { createKeyTree, type KeyTree } from "../state/key-tree.ts";
import { upsertMethods } from "../state/native-collection.ts";
import { absent, kinds } from "../state/stored-value.ts";
import { type TableDraft, TableIterator } from "./table-draft.ts";

/**
 * `structuredClone` and `v8.serialize` bypass a view's methods and read its native items, so they
 * would return an empty copy. Each view therefore has this one native item, which makes them throw.
 */
const uncloneable = Symbol("view of the state");

type Visit = (value: unknown, key: unknown, collection: object) => void;

class KeyedView extends Adopter {
  readonly #draft: TableDraft;

  constructor(native: object, draft: TableDraft) {
    super(native);
    this.#draft = draft;
  }

  static findDraft(value: object): TableDraft | undefined {
    return #draft in value ? value.#draft : undefined;
  }

  static getDraft(view: object): TableDraft {
    return (view as KeyedView).#draft;
  }
}
const { getDraft } = KeyedView;

const commonMembers = {
  get size(): number {
    return getDraft(this).size;
  },
  has(key: unknown): boolean {
    return getDraft(this).has(key);
  },
  delete(key: unknown): boolean {
    return getDraft(this).delete(key);
  },
  clear(): void {
    getDraft(this).clear();
  },
  keys(): Iterator<unknown> {
    return new TableIterator(getDraft(this), "keys");
  },
  forEach(this: Map<unknown, unknown>, visit: Visit, thisArg?: unknown): void {
    for (const [key, value] of this.entries()) visit.call(thisArg, value, key, this);
  },
};

function iterateEntries(this: object): Iterator<unknown> {
  return new TableIterator(getDraft(this), "entries");
}

const mapMembers = {
  get(key: unknown): unknown {
    const value = getDraft(this).get(key);
    return value === absent ? undefined : value;
  },
  set(key: unknown, value: unknown): object {
    getDraft(this).set(key, value);
    return this;
  },
  values(): Iterator<unknown> {
    return new TableIterator(getDraft(this), "values");
  },
  entries: iterateEntries,
  [Symbol.iterator]: iterateEntries,
  [inspect.custom](this: Map<unknown, unknown>): object {
    return new Map(this);
  },
};

const setMembers = {
  add(key: unknown): object {
    getDraft(this).set(key, true);
    return this;
  },
  values: commonMembers.keys,
  entries(): Iterator<unknown> {
    return new TableIterator(getDraft(this), "keyPairs");
  },
  [Symbol.iterator]: commonMembers.keys,
  [inspect.custom](this: Set<unknown>): object {
    return new Set(this);
  },
};

// These count as writes even if the key exists, so that they fail in a query with any data.
for (const [name, { value: upsert }] of Object.entries(upsertMethods))
  Reflect.set(mapMembers, name, function (this: object, key: unknown, value: unknown): unknown {
    getDraft(this).owner.beginWrite();
    return Reflect.apply(upsert, this, [key, value]);
  });

const readsCommonItems = new Set(["intersection", "isDisjointFrom", "isSupersetOf"]);
// `union` and the other set operations read the native items, so they run on a copy.
for (const name of Object.getOwnPropertyNames(Set.prototype)) {
  if (name in commonMembers || name in setMembers) continue;
  Reflect.set(setMembers, name, function (this: Set<unknown>, other: Set<unknown>): unknown {
    const needsOnlyCommon =
      readsCommonItems.has(name) && other instanceof Set && other.size < this.size;
    const items = needsOnlyCommon ? [...other].filter((item) => this.has(item)) : this;
    return Reflect.apply(Reflect.get(Set.prototype, name), new Set(items), [other]);
  });
}

/**
 * The methods are frozen, so that `rows[name][field] = value` cannot change a shared function. Each
 * command defines them on its views, which V8 does faster for a getter than for a value.
 */
function listProperties(members: object): [string | symbol, PropertyDescriptor][] {
  return [commonMembers, members].flatMap((source) =>
    Reflect.ownKeys(source).map((name): [string | symbol, PropertyDescriptor] => {
      const property = Reflect.getOwnPropertyDescriptor(source, name) as { get?: () => unknown };
      if (property.get !== undefined) return [name, { get: property.get }];
      const method: unknown = Object.freeze(Reflect.get(source, name));
      return [name, { get: () => method }];
    }),
  );
}
const mapProperties = listProperties(mapMembers);
const setProperties = listProperties(setMembers);

/** The view cannot refuse every write, so its owner must call {@link findLostWrite} later. */
export function createKeyedView(draft: TableDraft): object {
  const isMap = draft.kind === kinds.map;
  const native = isMap ? new Map().set(uncloneable, null) : new Set().add(uncloneable);
  const view = new KeyedView(native, draft);
  for (const [name, property] of isMap ? mapProperties : setProperties)
    Object.defineProperty(view, name, property);
  return view;
}

/**
 * Returns a property that has been assigned to a Map, a Set or a date, as by `map[key] = value`.
 */
export function findNamedProperty(native: object): string | undefined {
  for (const name in native) if (Object.hasOwn(native, name)) return name;
  return undefined;
}

/** Describes a write to the view of a Map or a Set that bypassed its draft, or returns null. */
export function findLostWrite(view: object): string | null {
  const name = findNamedProperty(view);
  if (name !== undefined) return `the property "${name}"`;
  const { prototype } = getDraft(view).kind === kinds.map ? Map : Set;
  const isIntact = Reflect.get(prototype, "size", view) === 1;
  return isIntact ? null : "a change by a call such as Map.prototype.set.call()";
}

export const findKeyedDraft: (value: object) => TableDraft | undefined = KeyedView.findDraft;

export const sortKeys = (collection: { keys(): Iterable<unknown> }): KeyTree =>
  findKeyedDraft(collection)?.sortKeys() ?? createKeyTree(collection.keys());
