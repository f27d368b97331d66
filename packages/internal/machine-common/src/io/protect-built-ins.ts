// With the name "constructor", `users[name][field] = value` changes `Object` itself. On an object
// that the handler has created, "__proto__" reaches `Object.prototype`. Either can crash the whole
// process. Freezing the built-in objects would break applications that patch them, so a handler's
// changes to them are detected and undone instead.
//
// This code runs while built-ins may be damaged. It therefore uses only syntax, functions that it
// has saved, and `Reflect`, which no chain of keys reaches.
//
// Each package bundles its own copy of this module's state. The package that protects a handler
// must therefore also be the one that calls `restoreBuiltIns`.
import { isObject } from "@octopii/common";
import { NativeDate } from "./native-date.ts";

const listEnumerableKeys = Object.keys;

/** The own properties and the prototype that a built-in object had at one time. */
class Baseline {
  readonly target: Record<string, unknown>;
  readonly #prototype: object | null;
  /** An assignment to a new key creates an enumerable property. */
  readonly #enumerableCount: number;
  readonly #properties: Record<string | symbol, PropertyDescriptor> = Object.create(null);
  readonly #writable: { readonly key: string; readonly value: unknown }[] = [];

  constructor(target: object) {
    this.target = target as Record<string, unknown>;
    this.#prototype = Reflect.getPrototypeOf(target);
    this.#enumerableCount = listEnumerableKeys(target).length;
    for (const key of Reflect.ownKeys(target)) {
      const property = Reflect.getOwnPropertyDescriptor(target, key) as PropertyDescriptor;
      // The descriptor must not inherit a `get` that a handler adds to `Object.prototype`.
      Reflect.setPrototypeOf(property, null);
      this.#properties[key] = property;
      const { writable, value } = property;
      if (writable && typeof key === "string" && !Number.isNaN(value))
        this.#writable.push({ key, value });
    }
  }

  get isCurrent(): boolean {
    const target = this.target;
    for (const { key, value } of this.#writable) if (target[key] !== value) return false;
    return (
      listEnumerableKeys(target).length === this.#enumerableCount &&
      Reflect.getPrototypeOf(target) === this.#prototype
    );
  }

  restore(): void {
    const target = this.target;
    Reflect.setPrototypeOf(target, this.#prototype);
    for (const key of listEnumerableKeys(target))
      if (!(key in this.#properties)) Reflect.deleteProperty(target, key);
    for (const key of Reflect.ownKeys(this.#properties))
      Reflect.defineProperty(target, key, this.#properties[key] as PropertyDescriptor);
  }
}

/** The application may have patched an object since the last handler, and that must stay. */
const refresh = (baseline: Baseline): Baseline =>
  baseline.isCurrent ? baseline : new Baseline(baseline.target);

/** Returns the objects that at most `depth` keys lead to from `roots`. */
function findReachable(roots: readonly object[], depth: number): Baseline[] {
  const found = new Set(roots);
  for (let level = 0; level < depth; level++)
    for (const object of [...found])
      for (const { value } of Object.values(Object.getOwnPropertyDescriptors(object)))
        if (isObject(value)) found.add(value);
  return Array.from(found, (target) => new Baseline(target));
}

const listDataClasses = () => [
  Object,
  Function,
  Array,
  Map,
  Set,
  NativeDate,
  String,
  Number,
  Boolean,
  BigInt,
];

/**
 * Their methods are protected from being replaced, but not from getting properties. They have so
 * many that checking each would more than double the cost.
 */
const listByteClasses = () => [Buffer, Uint8Array, Object.getPrototypeOf(Uint8Array), ArrayBuffer];

/** `common` is what any object inherits, and takes about 3 µs to check. `all` takes 100 µs. */
export type Protection = "common" | "all";

const listProtected = {
  common: () => [...findReachable([Object.prototype], 1), new Baseline(Function.prototype)],
  all: () => [...findReachable(listDataClasses(), 2), ...findReachable(listByteClasses(), 1)],
};
const baselines = new Map<Protection, Baseline[]>();
/** The baselines of the handler that is running, or that was terminated. */
let unchecked: readonly Baseline[] | null = null;
/** The baselines of the batch's last handler, until other code of the application runs. */
let checked: readonly Baseline[] | null = null;
let isInBatch = false;

/** During `work`, the check after one handler also serves as the check before the next. */
export function runBatch<Result>(work: () => Result): Result {
  isInBatch = true;
  try {
    return work();
  } finally {
    isInBatch = false;
    checked = null;
  }
}

/** Call it before a logger runs, whose patches must not count as those of the next handler. */
export function allowPatches(): void {
  checked = null;
}

/** Each chain of keys from plain data to a shared prototype has one of these names. */
const prototypeKeys = /* @__PURE__ */ ["__proto__", "constructor"].map((key) => Buffer.from(key));

/** The length of "__proto__". */
const shortestKeyBytes = 9;
/** Has 1 for each byte of {@link prototypeKeys}. */
const keyBytes = /* @__PURE__ */ Uint8Array.from({ length: 256 }, (_, byte) =>
  prototypeKeys.some((key) => key.includes(byte)) ? 1 : 0,
);

/** Up to this length, a loop over a call's bytes is faster than a native search. */
const maxShortCallBytes = 1_024;

/** Whether the call has a run of {@link keyBytes} that is as long as a key. */
function mayHavePrototypeKey(call: Uint8Array): boolean {
  // A window is read from its end. If it has another byte, the next window starts after that one.
  for (let start = 0; start + shortestKeyBytes <= call.length;) {
    let at = start + shortestKeyBytes - 1;
    while (at >= start && keyBytes[call[at] as number] === 1) at--;
    if (at < start) return true;
    start = at + 1;
  }
  return false;
}

/** Chooses the costly protection only for an encoded call that may need it. */
export function chooseProtection(call: Uint8Array): Protection {
  if (call.length <= maxShortCallBytes && !mayHavePrototypeKey(call)) return "common";
  const bytes = Buffer.from(call.buffer, call.byteOffset, call.length);
  return prototypeKeys.some((key) => bytes.includes(key)) ? "all" : "common";
}

/**
 * Runs a handler, and undoes its changes to the protected objects.
 * @throws {TypeError} if there were any, in place of the handler's own result or error.
 */
export function protectBuiltIns(
  subject: string,
  protection: Protection,
  run: () => unknown,
): unknown {
  let expected = baselines.get(protection) ?? listProtected[protection]();
  if (expected !== checked) expected = expected.map(refresh);
  baselines.set(protection, expected);
  // A command that enqueues a job runs the job's schema, so calls can nest. After a timeout, only
  // the outer baselines are from before the command's changes.
  const outer = unchecked;
  unchecked = outer ?? expected;
  try {
    return run();
  } finally {
    undoChanges(subject, expected, outer);
  }
}

/** Undoes the changes of a handler that a timeout of `node:vm` has terminated. */
export function restoreBuiltIns(): void {
  for (const baseline of unchecked ?? []) if (!baseline.isCurrent) baseline.restore();
  unchecked = null;
}

function undoChanges(
  subject: string,
  expected: readonly Baseline[],
  outer: typeof unchecked,
): void {
  let hasChanged = false;
  for (const baseline of expected) {
    if (baseline.isCurrent) continue;
    baseline.restore();
    hasChanged = true;
  }
  unchecked = outer;
  if (isInBatch) checked = expected;
  if (hasChanged)
    throw new TypeError(
      `${subject} changed a built-in object that the whole process shares, which has been undone. A key such as "__proto__" or "constructor" leads from a plain object to one. Use a Map for keys that callers choose.`,
    );
}
