import { refuseChange } from "./refuse-change.ts";
import { type Kind, kinds } from "./stored-value.ts";

const inheritedKeys = new Set<unknown>(Object.getOwnPropertyNames(Object.prototype));

export function createNative(kind: Kind): object {
  if (kind === kinds.array) return [];
  if (kind === kinds.map) return new Map();
  if (kind === kinds.set) return new Set();
  return kind === kinds.bare ? Object.create(null) : {};
}

/** Adds a child to a result of {@link createNative}. An array ignores `key`, and a Set `value`. */
export function addNativeChild(native: object, kind: Kind, key: unknown, value: unknown): void {
  if (kind === kinds.array) (native as unknown[]).push(value);
  else if (kind === kinds.map) (native as Map<unknown, unknown>).set(key, value);
  else if (kind === kinds.set) (native as Set<unknown>).add(key);
  // Assigning an inherited name would call the setter of `__proto__`, or fail if the application
  // has frozen `Object.prototype`.
  else if (inheritedKeys.has(key))
    Object.defineProperty(native, key as string, describeProperty(value));
  else (native as Record<string, unknown>)[key as string] = value;
}

/** Returns the descriptor of a property that an assignment has created. */
export const describeProperty = (value: unknown): PropertyDescriptor => ({
  value,
  writable: true,
  enumerable: true,
  configurable: true,
});

function upsert(this: Map<unknown, unknown>, key: unknown, compute: (key: unknown) => unknown) {
  if (!this.has(key)) this.set(key, compute(key));
  return this.get(key);
}

function getOrInsert(this: Map<unknown, unknown>, key: unknown, value: unknown) {
  return upsert.call(this, key, () => value);
}

/** Unlike the native methods of a Map, these call `set`. */
export const upsertMethods: PropertyDescriptorMap = {
  getOrInsert: { value: getOrInsert },
  getOrInsertComputed: { value: upsert },
};

const refusal = { value: refuseChange };
const mapRefusals = { set: refusal, delete: refusal, clear: refusal, ...upsertMethods };
const setRefusals = { add: refusal, delete: refusal, clear: refusal };

/** `Object.freeze` does not protect the items of a Map or a Set, so this replaces their methods. */
export function freezeNative(native: object, kind: Kind): object {
  if ((kind === kinds.map || kind === kinds.set) && Object.isExtensible(native))
    Object.defineProperties(native, kind === kinds.map ? mapRefusals : setRefusals);
  return Object.freeze(native);
}
