// Every native array method works on a view, through the traps of its proxy. These replace the ones
// that would move every item, and the common scans, for which the traps are about 20 times slower.
import { absent } from "../state/stored-value.ts";
import type { ListDraft } from "./list-draft.ts";

/** `call` has the arguments. */
type Method = (draft: ListDraft, call: unknown[], view: unknown[]) => unknown;
/** The callback of a method such as `filter`, with its `this` and its third argument bound. */
type Callback = (item: unknown, index: number) => unknown;

/** Some of these write nothing to a short array, so a view's traps would not refuse them. */
export const mutatingMethods: ReadonlySet<string | symbol> = new Set([
  "copyWithin",
  "fill",
  "pop",
  "push",
  "reverse",
  "shift",
  "sort",
  "splice",
  "unshift",
]);

const orUndefined = (item: unknown): unknown => (item === absent ? undefined : item);
const toInteger = (value: unknown): number => Math.trunc(value as number) || 0;
const clamp = (value: number, max: number): number => Math.min(Math.max(value, 0), max);

/** Resolves an index that counts from the end if it is negative. */
function toIndex(value: unknown, length: number): number {
  const index = toInteger(value);
  return clamp(index < 0 ? length + index : index, length);
}

function slice(draft: ListDraft, start: number, end: number): unknown[] {
  const items: unknown[] = [];
  for (let index = start; index < end; index++) {
    const item = draft.get(index);
    if (item === absent) items.length++;
    else items.push(item);
  }
  return items;
}

function splice(draft: ListDraft, call: unknown[]): unknown[] {
  const start = toIndex(call[0], draft.length);
  const rest = draft.length - start;
  const count = call.length === 1 ? rest : clamp(toInteger(call[1]), rest);
  const removed = slice(draft, start, start + count);
  draft.splice(start, count, call.slice(2));
  return removed;
}

/** Returns the first index at which `test` holds, or -1. It passes a hole as {@link absent}. */
function search(draft: ListDraft, test: Callback, from: unknown = 0): number {
  const { length } = draft;
  for (let index = toIndex(from, length); index < length; index++)
    if (test(draft.get(index), index)) return index;
  return -1;
}

const some = (draft: ListDraft, test: Callback): boolean =>
  search(draft, (item, index) => item !== absent && test(item, index)) >= 0;

function forEach(draft: ListDraft, visit: Callback): void {
  const { length } = draft;
  for (let index = 0; index < length; index++) {
    const item = draft.get(index);
    if (item !== absent) visit(item, index);
  }
}

class ListIterator implements Iterator<unknown> {
  readonly #draft: ListDraft;
  #index = 0;

  constructor(draft: ListDraft) {
    this.#draft = draft;
  }

  next(): IteratorResult<unknown> {
    const index = this.#index;
    const done = index >= this.#draft.length;
    // A finished iterator stays finished, even if the array grows.
    this.#index = done ? Number.MAX_SAFE_INTEGER : index + 1;
    return { value: done ? undefined : orUndefined(this.#draft.get(index)), done };
  }
}
Object.setPrototypeOf(ListIterator.prototype, Iterator.prototype);

export const arrayMethods: Record<string | symbol, Method> = {
  [Symbol.iterator]: (draft) => new ListIterator(draft),
  values: (draft) => new ListIterator(draft),
  splice,
  shift: (draft) => splice(draft, [0, 1])[0],
  push(draft, items) {
    draft.splice(draft.length, 0, items);
    return draft.length;
  },
  unshift(draft, items) {
    draft.splice(0, 0, items);
    return draft.length;
  },
  slice(draft, [start, end]) {
    const { length } = draft;
    return slice(draft, toIndex(start, length), end === undefined ? length : toIndex(end, length));
  },
  indexOf: (draft, [wanted, from]) => search(draft, (item) => item === wanted, from),
  includes(draft, [wanted, from]) {
    const equals = (item: unknown): boolean => orUndefined(item) === wanted;
    return search(draft, Number.isNaN(wanted) ? Number.isNaN : equals, from) >= 0;
  },
  reduce(draft, call, view) {
    const [combine, initial] = call;
    if (typeof combine !== "function" || call.length < 2)
      return Reflect.apply(Array.prototype.reduce, view, call);
    let total = initial;
    forEach(draft, (item, index) => {
      total = combine(total, item, index, view);
    });
    return total;
  },
};

/** The methods whose arguments are a callback and its `this`. */
const callbackMethods: Record<string, (draft: ListDraft, callback: Callback) => unknown> = {
  forEach,
  some,
  every: (draft, test) => !some(draft, (item, index) => !test(item, index)),
  findIndex: (draft, test) => search(draft, (item, index) => test(orUndefined(item), index)),
  find(draft, test) {
    const { length } = draft;
    for (let index = 0; index < length; index++) {
      const item = orUndefined(draft.get(index));
      if (test(item, index)) return item;
    }
    return undefined;
  },
  filter(draft, test) {
    const matches: unknown[] = [];
    forEach(draft, (item, index) => {
      if (test(item, index)) matches.push(item);
    });
    return matches;
  },
  map(draft, convert) {
    const results: unknown[] = new Array(draft.length);
    forEach(draft, (item, index) => {
      results[index] = convert(item, index);
    });
    return results;
  },
};

for (const [name, method] of Object.entries(callbackMethods))
  arrayMethods[name] = (draft, [callback, thisArg], view) => {
    if (typeof callback !== "function")
      throw new TypeError(`${name}() needs a function, but got ${typeof callback}.`);
    return method(draft, (item, index) => callback.call(thisArg, item, index, view));
  };
