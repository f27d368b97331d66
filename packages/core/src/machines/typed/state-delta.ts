import { types } from "node:util";
import { isObject } from "@octopii/common";
import { freeze } from "immer";
import { decodeState, type EncodedState, encodeState, isRecord } from "./state-codec.js";

const kinds = { same: 0, replace: 1, keys: 2, items: 3 } as const;

/**
 * Turns one frozen value into another, with the same order of keys. A primitive stands for itself.
 *
 * immer's own patches cannot be used. They lose the order of a key that is deleted and set again,
 * and they repeat every item that has moved in an array.
 */
export type Delta =
  | string
  | number
  | bigint
  | boolean
  | null
  | undefined
  | [kind: typeof kinds.same]
  | [kind: typeof kinds.replace, ...value: EncodedState]
  | KeysDelta
  | ItemsDelta;

type KeysDelta = [kind: typeof kinds.keys, removed: unknown[], ...changes: KeyChange[]];
type ItemsDelta = [kind: typeof kinds.items, ...runs: Run[]];

/** Sets a key of an object, a Map or a Set. `delta` applies to the old value of `from` or `key`. */
type KeyChange = [key: unknown, delta: Delta] | [key: unknown, delta: Delta, from: unknown];

/** Appends `count` old items from the position `from`, or the result of `delta` on that item. */
type Run = [from: number, count: number] | [from: number, count: 1, delta: Delta];

/**
 * Compares two values. An object that both share is unchanged, because it is frozen, so this visits
 * only the collections that a command has copied.
 * @throws {TypeError} if a new object is not plain data.
 */
export function findDelta(before: unknown, after: unknown): Delta {
  if (Object.is(before, after)) return [kinds.same];
  if (typeof after !== "object" || after === null) return after as Delta;
  if (!isObject(before) || Object.getPrototypeOf(before) !== Object.getPrototypeOf(after))
    return [kinds.replace, ...encodeState(after)];
  if (Array.isArray(before) && Array.isArray(after)) return findItemsDelta(before, after);
  return findKeysDelta(before, after);
}

/**
 * Applies deltas in order. Returns a deeply frozen value that shares its unchanged parts with
 * `before`. Copying a collection is the main cost, so the changes of its keys share one copy.
 */
export function applyDeltas(before: unknown, deltas: readonly Delta[]): unknown {
  let value = before;
  let batch: KeysDelta[] = [];
  for (const delta of deltas) {
    if (!Array.isArray(delta)) value = delta;
    else if (delta[0] === kinds.replace) value = freeze(decodeState([delta[1], delta[2]]), true);
    else if (delta[0] === kinds.items) value = freeze(applyRuns(value as unknown[], delta));
    else {
      if (delta[0] === kinds.keys) batch.push(delta);
      continue;
    }
    // The value has been replaced, so the earlier changes of its keys no longer matter.
    batch = [];
  }
  if (batch.length === 0) return value;
  return freeze(
    types.isSet(value) ? applyToSet(value, batch) : applyToKeys(value as object, batch),
  );
}

/**
 * Walks the keys of both collections together. Setting a new key puts it last, so an old key that
 * is out of order is removed and then set again. Its value is not repeated.
 */
function findKeysDelta(before: object, after: object): Delta {
  const removed: unknown[] = [];
  const changes: KeyChange[] = [];
  const added: [key: unknown, value: unknown][] = [];
  const rest = listEntries(after);
  let next = rest.next();
  for (const [key, value] of listEntries(before)) {
    // An object sorts its integer keys itself, so a new one displaces no other key.
    while (!next.done && next.value[0] !== key && isNewIndex(before, next.value[0])) {
      added.push(next.value);
      next = rest.next();
    }
    if (next.done || !Object.is(next.value[0], key)) {
      removed.push(key);
      continue;
    }
    if (!Object.is(value, next.value[1])) changes.push([key, findDelta(value, next.value[1])]);
    next = rest.next();
  }
  for (; !next.done; next = rest.next()) added.push(next.value);
  // A migration may rename a collection that is larger than an entry, so refer to its old key.
  const oldKeys = new Map(removed.map((key) => [getValue(before, key), key]));
  for (const [key, value] of added) {
    if (isObject(value) && oldKeys.has(value))
      changes.push([key, [kinds.same], oldKeys.get(value)]);
    else changes.push([key, findDelta(getValue(before, key), value)]);
  }
  return [kinds.keys, removed, ...changes];
}

function applyToSet(before: ReadonlySet<unknown>, batch: KeysDelta[]): object {
  const items = new Set(before);
  for (const [, removed, ...changes] of batch) {
    for (const key of removed) items.delete(key);
    for (const [key] of changes) items.add(key);
  }
  return items;
}

function applyToKeys(before: object, batch: KeysDelta[]): object {
  const entries = new Map(listEntries(before));
  /** The deltas that each value in `entries` still lacks. They too are applied together. */
  const deferred = new Map<unknown, Delta[]>();
  for (const [, removed, ...changes] of batch) {
    // A change may refer to a key that the same delta removes or sets, so read before writing.
    const writes = changes.map((change) => {
      const [key, delta] = change;
      const from = change.length === 3 ? change[2] : key;
      return { key, value: entries.get(from), deltas: [...(deferred.get(from) ?? []), delta] };
    });
    for (const key of removed) {
      entries.delete(key);
      deferred.delete(key);
    }
    for (const { key, value, deltas } of writes) {
      entries.set(key, value);
      deferred.set(key, deltas);
    }
  }
  for (const [key, deltas] of deferred) entries.set(key, applyDeltas(entries.get(key), deltas));
  if (types.isMap(before)) return entries;
  return Object.setPrototypeOf(Object.fromEntries(entries), Object.getPrototypeOf(before));
}

/** The items of a Set are keys whose values are the items themselves. */
const listEntries = (value: object): IterableIterator<[unknown, unknown]> =>
  isRecord(value) ? Object.entries(value).values() : (value as Map<unknown, unknown>).entries();

function getValue(collection: object, key: unknown): unknown {
  if (types.isSet(collection)) return key;
  if (types.isMap(collection)) return collection.get(key);
  return Object.getOwnPropertyDescriptor(collection, key as string)?.value;
}

/** Whether `key` is an array index (ECMAScript §6.1.7) that the plain object `before` lacks. */
function isNewIndex(before: object, key: unknown): boolean {
  if (!isRecord(before) || Object.hasOwn(before, key as string)) return false;
  const index = Number(key) >>> 0;
  return String(index) === key && index < 2 ** 32 - 1;
}

function findItemsDelta(before: unknown[], after: unknown[]): Delta {
  // Most commands change one place, so only the items between the equal ends need an index.
  const shortest = Math.min(before.length, after.length);
  let head = 0;
  while (head < shortest && Object.is(before[head], after[head])) head++;
  let tail = 0;
  while (head + tail < shortest && Object.is(before.at(-1 - tail), after.at(-1 - tail))) tail++;
  const middle = after.slice(head, after.length - tail);
  const kept = new Set(middle);
  const positions = new Map<unknown, number>();
  const vanished: number[] = [];
  for (let at = before.length - tail - 1; at >= head; at--) {
    if (kept.has(before[at])) positions.set(before[at], at);
    else vanished.push(at);
  }
  const runs: Run[] = head > 0 ? [[0, head]] : [];
  for (const item of middle) {
    const last = runs.at(-1);
    const position = positions.get(item);
    if (last !== undefined && continuesRun(before, last, item)) last[1]++;
    else if (position !== undefined) runs.push([position, 1]);
    else {
      const from = takeOriginal(before, vanished, item);
      runs.push([from, 1, findDelta(before[from], item)]);
    }
  }
  if (tail > 0) runs.push([before.length - tail, tail]);
  return [kinds.items, ...runs];
}

function continuesRun(before: unknown[], run: Run, item: unknown): boolean {
  const end = run[0] + run[1];
  return run.length === 2 && end < before.length && Object.is(before[end], item);
}

/** Keeps the search for the original of each changed item from becoming quadratic. */
const maxCandidates = 8;

/**
 * A changed item is a copy, which does not say what it was copied from. This chooses the vanished
 * item that shares the most properties with it. A wrong choice only makes the delta larger.
 * @param vanished - The positions of the old items that the new array lacks, last one first.
 * @returns The position, which is removed from `vanished`; `before.length` if none is left.
 */
function takeOriginal(before: unknown[], vanished: number[], item: unknown): number {
  const properties = isRecord(item) && vanished.length > 1 ? Object.entries(item) : [];
  const candidates = vanished.slice(-maxCandidates);
  const scores = candidates.map((position) => {
    const old = before[position];
    return isRecord(old) ? properties.filter(([key, value]) => old[key] === value).length : 0;
  });
  const best = candidates[scores.lastIndexOf(Math.max(...scores))];
  if (best === undefined) return before.length;
  vanished.splice(vanished.lastIndexOf(best), 1);
  return best;
}

function applyRuns(before: unknown[], [, ...runs]: ItemsDelta): unknown[] {
  const after: unknown[] = [];
  for (const run of runs) {
    const [from, count] = run;
    if (run.length === 3) after.push(applyDeltas(before[from], [run[2]]));
    else for (let at = from; at < from + count; at++) after.push(before[at]);
  }
  return after;
}
