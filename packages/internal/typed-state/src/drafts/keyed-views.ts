// The views of a Map and of a Set. They are subclasses, because libraries recognize these types
// with `util.types`, which a proxy does not satisfy.
import { inspect, isDeepStrictEqual } from "node:util";
import { createKeyTree, type KeyTree } from "../state/key-tree.js";
import { upsertMethods } from "../state/native-collection.js";
import { absent, kinds } from "../state/stored-value.js";
import { type Selection, type TableDraft, TableIterator } from "./table-draft.js";

/**
 * `structuredClone` and `v8.serialize` bypass a view's methods and read its native items, so they
 * would return an empty copy. Each view therefore has this one native item, which makes them throw.
 */
const uncloneable = Symbol("view of the state");

type Visit = (value: unknown, key: unknown, collection: never) => void;

const iterate = (draft: TableDraft, selection: Selection): never =>
  new TableIterator(draft, selection) as never;

class MapView extends Map<unknown, unknown> {
  readonly #draft: TableDraft;

  constructor(draft: TableDraft) {
    super();
    Map.prototype.set.call(this, uncloneable, null);
    this.#draft = draft;
  }
  static findDraft(value: object): TableDraft | undefined {
    return #draft in value ? value.#draft : undefined;
  }
  override get size(): number {
    return this.#draft.size;
  }
  override has(key: unknown): boolean {
    return this.#draft.has(key);
  }
  override get(key: unknown): unknown {
    const value = this.#draft.get(key);
    return value === absent ? undefined : value;
  }
  override set(key: unknown, value: unknown): this {
    this.#draft.set(key, value);
    return this;
  }
  override delete(key: unknown): boolean {
    return this.#draft.delete(key);
  }
  override clear(): void {
    this.#draft.clear();
  }
  override keys(): MapIterator<unknown> {
    return iterate(this.#draft, "keys");
  }
  override values(): MapIterator<unknown> {
    return iterate(this.#draft, "values");
  }
  override entries(): MapIterator<[unknown, unknown]> {
    return iterate(this.#draft, "entries");
  }
  override [Symbol.iterator](): MapIterator<[unknown, unknown]> {
    return this.entries();
  }
  override forEach(visit: Visit, thisArg?: unknown): void {
    for (const [key, value] of this) visit.call(thisArg, value, key, this as never);
  }
  [inspect.custom](): object {
    return new Map(this);
  }
}

class SetView extends Set<unknown> {
  readonly #draft: TableDraft;

  constructor(draft: TableDraft) {
    super();
    Set.prototype.add.call(this, uncloneable);
    this.#draft = draft;
  }
  static findDraft(value: object): TableDraft | undefined {
    return #draft in value ? value.#draft : undefined;
  }
  override get size(): number {
    return this.#draft.size;
  }
  override has(key: unknown): boolean {
    return this.#draft.has(key);
  }
  override add(key: unknown): this {
    this.#draft.set(key, true);
    return this;
  }
  override delete(key: unknown): boolean {
    return this.#draft.delete(key);
  }
  override clear(): void {
    this.#draft.clear();
  }
  override keys(): SetIterator<unknown> {
    return iterate(this.#draft, "keys");
  }
  override values(): SetIterator<unknown> {
    return this.keys();
  }
  override entries(): SetIterator<[unknown, unknown]> {
    return iterate(this.#draft, "keyPairs");
  }
  override [Symbol.iterator](): SetIterator<unknown> {
    return this.keys();
  }
  override forEach(visit: Visit, thisArg?: unknown): void {
    for (const key of this) visit.call(thisArg, key, key, this as never);
  }
  [inspect.custom](): object {
    return new Set(this);
  }
}

Object.defineProperties(MapView.prototype, upsertMethods);
const readsCommonItems = new Set(["intersection", "isDisjointFrom", "isSupersetOf"]);
// `union` and the other methods that Node.js 22 adds read the native items, so they run on a copy.
for (const name of Object.getOwnPropertyNames(Set.prototype)) {
  if (Object.hasOwn(SetView.prototype, name)) continue;
  Object.defineProperty(SetView.prototype, name, {
    value(this: SetView, other: ReadonlySet<unknown>): unknown {
      const needsOnlyCommon =
        readsCommonItems.has(name) && other instanceof Set && other.size < this.size;
      const items = needsOnlyCommon ? [...other].filter((item) => this.has(item)) : this;
      return Reflect.apply(Reflect.get(Set.prototype, name), new Set(items), [other]);
    },
  });
}
function refuseProperty(_: object, key: string | symbol): never {
  throw new TypeError(
    `A Map or Set of the state cannot store the property "${String(key)}". Use its methods, such as set() or add().`,
  );
}
for (const { prototype } of [MapView, SetView]) {
  // A view is not extensible, but code outside strict mode, such as lodash, then ignores
  // `map[key] = value`. An assignment of a new key searches the prototypes, and reaches this trap.
  const base = Object.freeze(Object.create(Object.getPrototypeOf(prototype)));
  Object.setPrototypeOf(prototype, new Proxy(base, { set: refuseProperty }));
  // Libraries copy a collection with `new value.constructor()`, which must make a native one.
  Reflect.deleteProperty(prototype, "constructor");
  Object.freeze(prototype);
}

const mapMembers = Object.getOwnPropertyDescriptors<object>(MapView.prototype);
const setMembers = Object.getOwnPropertyDescriptors<object>(SetView.prototype);

/** On Node.js 20, `isDeepStrictEqual` compares prototypes. Later versions compare constructors. */
const comparesPrototypes = !isDeepStrictEqual(
  new Set(),
  Object.setPrototypeOf(new Set(), Object.create(Set.prototype)),
);

export function createKeyedView(draft: TableDraft, isQuery: boolean): object {
  const isMap = draft.kind === kinds.map;
  const view = isMap ? new MapView(draft) : new SetView(draft);
  // A query sees native data until a collection grows, and its comparisons must not change then.
  // This takes about 10 µs, which is too much for a command, where each row's Set is a view.
  if (isQuery && comparesPrototypes) {
    Object.setPrototypeOf(view, isMap ? Map.prototype : Set.prototype);
    Object.defineProperties(view, isMap ? mapMembers : setMembers);
  }
  // A named property, as from `map[key] = value`, would not be stored.
  return Object.preventExtensions(view);
}

export const findKeyedDraft = (value: object): TableDraft | undefined =>
  MapView.findDraft(value) ?? SetView.findDraft(value);

export const sortKeys = (collection: { keys(): Iterable<unknown> }): KeyTree =>
  findKeyedDraft(collection)?.sortKeys() ?? createKeyTree(collection.keys());
