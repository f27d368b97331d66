import { FieldCensus, isObject, showsUndefined } from "@octopii/common";
import {
  absent,
  type Delta,
  forEachChild,
  getChild,
  getKind,
  hashState,
  isCollection,
  isRecordKind,
} from "@octopii/typed-state";
import type { Fields } from "./stored-format.ts";

/** Promises, `JSON.stringify` and helpers such as those of lodash test any object for these. */
const isProbe = (name: string): boolean =>
  name === "then" || name === "toJSON" || name === "length" || name in Object.prototype;

interface Child {
  readonly parent: object;
  readonly key: unknown;
  readonly value: unknown;
  /** The keys that lead to `parent`. The next child changes this array. */
  readonly path: readonly unknown[];
}

/** Visits the children of `stored`, at any depth, that `other` does not have in the same place. */
function forEachChange(
  stored: object,
  other: unknown,
  visit: (child: Child) => void,
  path: unknown[] = ["state"],
): void {
  forEachChild(stored, (value, key) => {
    const otherValue = getChild(other, key);
    if (Object.is(value, otherValue)) return;
    visit({ parent: stored, key, value, path });
    if (!isCollection(value)) return;
    path.push(key);
    forEachChange(value, otherValue, visit, path);
    path.pop();
  });
}

const formatPath = ({ path, key }: Child): string => [...path, key].map(String).join(".");

const contains = (delta: Delta, matches: (value: unknown) => boolean): boolean =>
  Array.isArray(delta) ? delta.some((part) => contains(part, matches)) : matches(delta);

function listNames(stored: object): string[] {
  const names: string[] = [];
  forEachChild(stored, (_value, key) => names.push(key as string));
  return names;
}

/** Equal stored values have the same summary, also if one is a copy. */
const summarize = (value: unknown): unknown => (isObject(value) ? hashState(value) : value);

/**
 * Detects a migration that was written for another shape than the stored one. JavaScript reads a
 * misspelled property as `undefined`, so such a migration would succeed, and cannot be undone.
 *
 * A missing property alone proves nothing, because it may be optional. The audit therefore also
 * requires a loss: a value beside it that is gone without being read, or a stored `undefined`.
 * It cannot see the reads of a copy, so it also checks the result with a {@link FieldCensus}.
 */
export class MigrationAudit {
  /** The names that some object had when they were read. */
  readonly #found = new Set<unknown>();
  /** Those that were read by name. `{ ...row, credits: 0 }` only copies the value that it loses. */
  readonly #used = new Set<unknown>();
  /** For each other name, the stored objects that lacked it, with their views. */
  readonly #missed = new Map<string, Map<object, object>>();

  /** The object that is being copied, and the key that the copy reads next. */
  #copied: object | null = null;
  #copiedKey: unknown = null;

  /** A spread lists the keys, and then reads the descriptor and the value of each in turn. */
  onOwnKeys(stored: object): void {
    this.#copied = stored;
    this.#copiedKey = null;
  }

  onDescriptor(stored: object, key: unknown): void {
    if (stored !== this.#copied || this.#copiedKey !== null) this.#copied = null;
    this.#copiedKey = key;
  }

  onGet(stored: object, name: string, view: object): void {
    if (stored !== this.#copied || name !== this.#copiedKey) this.#copied = null;
    this.#copiedKey = null;
    if (this.#used.has(name)) return;
    if (getChild(stored, name) !== absent) {
      this.#found.add(name);
      if (this.#copied === null) this.#used.add(name);
      this.#missed.delete(name);
    } else if (!this.#found.has(name) && !isProbe(name)) {
      this.#missed.getOrInsertComputed(name, () => new Map()).set(stored, view);
    }
  }

  /** Call it when the migration returns. `row.note ??= ""` adds a property, and expects none. */
  ignoreAssigned(): void {
    for (const [name, objects] of this.#missed) {
      for (const [stored, view] of objects) if (Object.hasOwn(view, name)) objects.delete(stored);
      if (objects.size === 0) this.#missed.delete(name);
    }
  }

  /**
   * Returns what the migration from `before` to `after` did wrong, and the remedy; or null.
   * @param declared - The fields of the definition that stored the state, and of the new one.
   */
  findProblem(
    before: object,
    after: object,
    delta: Delta,
    declared: readonly Fields[],
  ): string | null {
    const findLoss = () =>
      this.#findUnreadLoss(before, after) ?? this.#findUndefined(before, after, delta);
    let loss = findLoss();
    if (loss !== null && this.#ignoreLookups(before)) loss = findLoss();
    if (loss !== null) {
      const name = JSON.stringify(loss.name.slice(0, 64));
      return `reads ${name} only from objects that lack it, and ${loss.effect}. Correct the name. If the property is optional, test for it first: ${name} in row ? row[${name}] : fallback.`;
    }
    // The rest visits the whole state, which a migration that only moves a large map must not pay.
    if (!contains(delta, (value) => Number.isNaN(value) || showsUndefined(value))) return null;
    const hasTables = declared.some(({ size }) => size > 0);
    const problem = takeCensus(after, hasTables).findProblem(takeCensus(before, hasTables), {
      // `checkMigratedFields` compares a declared field with its initial value.
      mayBeBlank: (_key, name) => declared.some((fields) => declares(fields, name)),
      wasRead: (name) => this.#used.has(name),
    });
    return problem?.message ?? null;
  }

  /**
   * `roles[user.id]` may find nothing, and is no misspelling. Such a name is also a value or a
   * Map's key in the state. A misspelled one can be too, so the same must hold for a name that the
   * object has, unless it is empty. This visits the whole state, and returns whether it ignored a
   * read.
   */
  #ignoreLookups(state: object): boolean {
    const names = new Set(this.#missed.keys());
    const missedObjects = new Set([...this.#missed.values()].flatMap((one) => [...one.keys()]));
    for (const stored of missedObjects) for (const name of listNames(stored)) names.add(name);
    const ids = new Set<string>();
    forEachChange(state, absent, ({ parent, key, value }) => {
      const id = isRecordKind(getKind(parent)) ? value : key;
      for (const one of [id, value]) if (!isObject(one) && names.has(`${one}`)) ids.add(`${one}`);
    });
    const tables = new Set(
      [...missedObjects].filter((stored) => {
        const own = listNames(stored);
        return own.length === 0 || own.some((name) => ids.has(name));
      }),
    );
    const { size } = this.#missed;
    for (const [name, objects] of this.#missed)
      if (ids.has(name) && objects.keys().every((stored) => tables.has(stored)))
        this.#missed.delete(name);
    return this.#missed.size < size;
  }

  #findUnreadLoss(before: object, after: object): { name: string; effect: string } | null {
    if (this.#missed.size === 0) return null;
    const missedNames = new Map<object, string>();
    for (const [name, objects] of this.#missed)
      for (const stored of objects.keys()) missedNames.set(stored, name);
    // A row may have moved, so a value is kept if any changed object has it under the same name.
    const unread = new Map<unknown, Map<unknown, string>>();
    forEachChange(before, after, ({ parent, key, value }) => {
      const name = missedNames.get(parent);
      if (name === undefined || this.#used.has(key) || value === undefined) return;
      unread.getOrInsertComputed(key, () => new Map()).set(summarize(value), name);
    });
    if (unread.size === 0) return null;
    const overwritten = new Set<unknown>();
    forEachChange(after, before, ({ key, value }) => {
      if (unread.get(key)?.delete(summarize(value)) === false) overwritten.add(key);
    });
    for (const [key, values] of unread) {
      // The migration may have renamed a copied property in the copy, whose reads are not seen.
      if (this.#found.has(key) && !overwritten.has(key)) continue;
      for (const name of values.values())
        return { name, effect: `loses "${String(key)}" without reading it` };
    }
    return null;
  }

  #findUndefined(
    before: object,
    after: object,
    delta: Delta,
  ): { name: string; effect: string } | null {
    const [name] = this.#missed.keys();
    if (name === undefined || !contains(delta, showsUndefined)) return null;
    // `{ note: row.note }` only carries an optional property over.
    const path = findIncrease(
      before,
      after,
      ({ key, value }) => showsUndefined(value) && !this.#missed.has(key as string),
    );
    return path === null ? null : { name, effect: `stores undefined at ${path}` };
  }
}

const declares = (fields: Fields, name: string): boolean =>
  fields.has(name) || fields.values().some((children) => declares(children, name));

/** @param hasTables - Whether each property of the state counts as a table, instead of a row. */
function takeCensus(state: object, hasTables: boolean): FieldCensus {
  const census = new FieldCensus();
  const isSplit = hasTables && isRecordKind(getKind(state));
  forEachChange(state, absent, (child) => {
    const { parent, key, value, path } = child;
    const table = isSplit ? String(path[1] ?? key) : "";
    const isField = isRecordKind(getKind(parent)) && !(isSplit && parent === state);
    const getPath = () => formatPath(child);
    census.add(table, isField ? (key as string) : null, value, getPath);
    if (Number.isNaN(key)) census.add(table, null, key, getPath);
  });
  return census;
}

/**
 * Returns the path of a matching child if `after` has more of them than `before`. Commands may have
 * stored such values, and a migration must be able to move them.
 */
function findIncrease(
  before: object,
  after: object,
  matches: (child: Child) => boolean,
): string | null {
  let path: string | null = null;
  let increase = 0;
  forEachChange(after, before, (child) => {
    if (!matches(child)) return;
    increase++;
    path ??= formatPath(child);
  });
  forEachChange(before, after, (child) => {
    if (matches(child)) increase--;
  });
  return increase > 0 ? path : null;
}
