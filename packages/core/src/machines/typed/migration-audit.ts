import { isObject } from "@octopii/common";
import {
  absent,
  type Delta,
  forEachChild,
  getChild,
  hashState,
  isCollection,
} from "@octopii/typed-state";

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

const contains = (delta: Delta, value: unknown): boolean =>
  Array.isArray(delta) ? delta.some((part) => contains(part, value)) : Object.is(delta, value);

/** Equal stored values have the same summary, also if one is a copy. */
const summarize = (value: unknown): unknown => (isObject(value) ? hashState(value) : value);

/**
 * Detects a migration that was written for another shape than the stored one. JavaScript reads a
 * misspelled property as `undefined`, so such a migration would succeed, and cannot be undone.
 *
 * A missing property alone proves nothing, because it may be optional. The audit therefore also
 * requires a loss: a value beside it that is gone without being read, or a stored `undefined`.
 */
export class MigrationAudit {
  /** The names that some object had when they were read. */
  readonly #found = new Set<unknown>();
  /** For each other name, the stored objects that lacked it, with their views. */
  readonly #missed = new Map<string, Map<object, object>>();

  readonly recordRead = (stored: object, name: string, view: object): void => {
    if (this.#found.has(name)) return;
    if (getChild(stored, name) !== absent) {
      this.#found.add(name);
      this.#missed.delete(name);
    } else if (!isProbe(name)) {
      const objects = this.#missed.get(name) ?? new Map<object, object>();
      this.#missed.set(name, objects.set(stored, view));
    }
  };

  /** Call it when the migration returns. `row.note ??= ""` adds a property, and expects none. */
  ignoreAssigned(): void {
    for (const [name, objects] of this.#missed) {
      for (const [stored, view] of objects) if (Object.hasOwn(view, name)) objects.delete(stored);
      if (objects.size === 0) this.#missed.delete(name);
    }
  }

  /** Returns what the migration from `before` to `after` did wrong, and the remedy; or null. */
  findProblem(before: object, after: object, delta: Delta): string | null {
    const loss = this.#findUnreadLoss(before, after) ?? this.#findUndefined(before, after, delta);
    if (loss !== null) {
      const name = JSON.stringify(loss.name.slice(0, 64));
      return `reads ${name} only from objects that lack it, and ${loss.effect}. Correct the name. If the property is optional, test for it first: ${name} in row ? row[${name}] : fallback.`;
    }
    const path = findNewNaN(before, after, delta);
    if (path === null) return null;
    return `stores NaN at ${path}. Correct the names that it reads, and give an optional number a default with ??.`;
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
      if (name === undefined || this.#found.has(key) || value === undefined) return;
      const values = unread.get(key) ?? new Map<unknown, string>();
      unread.set(key, values.set(summarize(value), name));
    });
    if (unread.size === 0) return null;
    forEachChange(after, before, ({ key, value }) => unread.get(key)?.delete(summarize(value)));
    for (const [key, values] of unread)
      for (const name of values.values())
        return { name, effect: `loses "${String(key)}" without reading it` };
    return null;
  }

  #findUndefined(
    before: object,
    after: object,
    delta: Delta,
  ): { name: string; effect: string } | null {
    const [name] = this.#missed.keys();
    if (name === undefined || !contains(delta, undefined)) return null;
    // `{ note: row.note }` only carries an optional property over.
    const path = findIncrease(
      before,
      after,
      ({ key, value }) => value === undefined && !this.#missed.has(key as string),
    );
    return path === null ? null : { name, effect: `stores undefined at ${path}` };
  }
}

function findNewNaN(before: object, after: object, delta: Delta): string | null {
  if (!contains(delta, Number.NaN)) return null;
  return findIncrease(before, after, ({ key, value }) => Number.isNaN(value) || Number.isNaN(key));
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
