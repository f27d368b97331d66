// With the name "constructor", `users[name][field] = value` changes `Object` itself. On an object
// that the handler has created, "__proto__" reaches `Object.prototype`. Either can crash the whole
// process. Freezing the built-in objects would break applications that patch them, so a handler's
// changes to them are detected and undone instead.
//
// This code runs while built-ins may be damaged. It therefore uses only syntax, functions that it
// has saved, and `Reflect`, which no chain of keys reaches.
import { isObject } from "@octopii/common";

const { keys: listEnumerableKeys } = Object;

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

/** What any object inherits. Checking these takes about 3 µs for each call of a handler. */
let alwaysProtected = Object.getOwnPropertyNames(Object.prototype)
  .map((key): unknown => Reflect.get({}, key))
  .concat(Function.prototype)
  .filter(isObject)
  .map((target) => new Baseline(target));

const inheritedBaselines = new WeakMap<object, Baseline>();
/** The further objects that the running handler must not change; undefined outside a handler. */
let protectedNow: Map<object, Baseline> | undefined;

function protect(target: object): void {
  if (protectedNow === undefined || protectedNow.has(target)) return;
  const baseline = refresh(inheritedBaselines.get(target) ?? new Baseline(target));
  inheritedBaselines.set(target, baseline);
  protectedNow.set(target, baseline);
}

/** Protects a value that a view inherits, such as `Array`, until the handler ends. Returns it. */
export function protectInherited(value: unknown): unknown {
  if (isObject(value)) protect(value);
  if (typeof value === "function" && isObject(value.prototype)) protect(value.prototype);
  return value;
}

/**
 * Runs a handler, and undoes its changes to the built-in objects that a caller's key can reach.
 * @throws {TypeError} if there were any, in place of the handler's own result or error.
 */
export function protectBuiltIns<Result>(name: string, run: () => Result): Result {
  const outer = protectedNow;
  const own = new Map<object, Baseline>();
  protectedNow = own;
  const always = alwaysProtected.map(refresh);
  alwaysProtected = always;
  try {
    return run();
  } finally {
    protectedNow = outer;
    // An object can be in both lists. Its earlier baseline is the true one, so that comes last.
    undoChanges(name, own.size === 0 ? always : [...own.values(), ...always]);
  }
}

function undoChanges(name: string, expected: Iterable<Baseline>): void {
  let hasChanged = false;
  for (const baseline of expected) {
    if (baseline.isCurrent) continue;
    baseline.restore();
    hasChanged = true;
  }
  if (hasChanged)
    throw new TypeError(
      `${name}() changed a built-in object that the whole process shares, which has been undone. A key such as "__proto__" or "constructor" leads from a plain object to one. Use a Map for keys that callers choose.`,
    );
}
