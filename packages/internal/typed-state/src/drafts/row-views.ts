// What a query sees of a small object or array. A frozen object would not do, because code outside
// strict mode ignores a failed write, and only a proxy can throw there. The target of each proxy is
// the stored value itself, so only writes and the reads of children need a trap.
import { refuseChange, refuseFreezing } from "../state/refuse-change.ts";
import { mutatingMethods } from "./array-methods.ts";
import { KeptView } from "./kept-view.ts";
import { openLoan } from "./loan.ts";

type Key = string | symbol | number;
type Row = Record<Key, unknown>;
type Method = (this: unknown[], ...call: unknown[]) => unknown;
/** Returns what a query sees of a stored object, which is the child `key` of `parent`. */
type OpenChild = (stored: object, parent: object, key: unknown) => unknown;

/**
 * Testing a view for this key leaves its stored value in `tested`. Reading a property would need a
 * `get` trap, and a row without children is read several times as fast without one.
 */
const storedKey = Symbol("stored");
let tested: object | undefined;
/** Reading this property of an array's view returns a native array with the same items. */
const itemsKey = Symbol("items");

/** A native method reads each item of a proxy through its traps, so these run on a native array. */
const arrayMethods = new Map<Key, Method>();

function addArrayMethod(name: Key, adapt: (call: unknown[], view: unknown[]) => unknown[]): void {
  const native = Reflect.get(Array.prototype, name) as Method;
  const method: Method = function (...call) {
    const items: unknown[] | undefined = this[itemsKey as never] as never;
    return items === undefined ? native.apply(this, call) : native.apply(items, adapt(call, this));
  };
  arrayMethods.set(name, Object.freeze(method));
}

for (const name of [Symbol.iterator, "entries", "includes", "indexOf", "join", "slice"])
  addArrayMethod(name, (call) => call);
// A callback also receives the array. That must be the view, because nothing protects the other.
for (const name of ["every", "filter", "find", "findIndex", "flatMap", "forEach", "map", "some"])
  addArrayMethod(name, ([callback, thisArg], view) =>
    typeof callback === "function"
      ? [(item: unknown, index: number) => callback.call(thisArg, item, index, view)]
      : [callback],
  );
addArrayMethod("reduce", (call, view) => {
  const [combine] = call;
  if (typeof combine === "function")
    call[0] = (total: unknown, item: unknown, index: number) => combine(total, item, index, view);
  return call;
});
for (const name of mutatingMethods) addArrayMethod(name, refuseChange);

const commonTraps: ProxyHandler<object> = {
  has(stored, key) {
    if (key !== storedKey) return key in stored;
    tested = stored;
    return true;
  },
  set: refuseChange,
  deleteProperty: refuseChange,
  defineProperty: refuseChange,
  setPrototypeOf: refuseChange,
  preventExtensions: refuseFreezing,
};

const isChildObject = (child: unknown): child is object =>
  typeof child === "object" && child !== null;

/** Returns the function that creates the view of a small object or array. */
export function createRowViews(openChild: OpenChild): (stored: object) => object {
  function get(stored: Row, key: Key): unknown {
    const value = stored[key];
    if (!isChildObject(value)) return value;
    // Only a stored value has a view, so a second read need not test for an inherited property.
    const view = KeptView.find(value);
    if (view !== undefined) return openLoan(view);
    return Object.hasOwn(stored, key) ? openChild(value, stored, key) : value;
  }

  function getOfArray(stored: Row, key: Key): unknown {
    const items = stored as never as unknown[];
    if (key === itemsKey)
      return items.map((item, at) => (isChildObject(item) ? openChild(item, stored, at) : item));
    // An index arrives as a string, and a lookup is several times as fast with a number.
    const digit = typeof key === "string" && key.length === 1 ? key.charCodeAt(0) - 0x30 : -1;
    const isDigit = digit >= 0 && digit <= 9;
    const value = isDigit ? items[digit] : stored[key];
    if (typeof value === "function") return arrayMethods.get(key) ?? value;
    if (!isChildObject(value) || !(isDigit || Object.hasOwn(stored, key))) return value;
    return openChild(value, stored, isDigit ? digit : Number(key));
  }

  const addDescriptors = (traps: ProxyHandler<Row>): ProxyHandler<Row> => ({
    ...traps,
    getOwnPropertyDescriptor(stored, key) {
      const property = Reflect.getOwnPropertyDescriptor(stored, key);
      if (isChildObject(property?.value)) property.value = traps.get?.(stored, key, undefined);
      return property;
    },
  });

  const nestedTraps = addDescriptors({ get, ...commonTraps });
  const arrayTraps = addDescriptors({ get: getOfArray, ...commonTraps });

  return (stored) => {
    const row = stored as Row;
    if (Array.isArray(stored)) return new Proxy(row, arrayTraps);
    for (const key in row) if (isChildObject(row[key])) return new Proxy(row, nestedTraps);
    return new Proxy(row, commonTraps);
  };
}

/** Returns the stored value behind the view of a row, or undefined for any other value. */
export function findStoredRow(value: object): object | undefined {
  const stored = storedKey in value ? tested : undefined;
  // An object that inherits from a view, or wraps it to hide a field, passes that test on.
  return stored !== undefined && KeptView.find(stored) === value ? stored : undefined;
}
