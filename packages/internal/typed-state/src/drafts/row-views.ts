// What a query sees of a small object or array. A frozen object would not do, because code outside
// strict mode ignores a failed write, and only a proxy can throw there. A trap is slow, so the
// target of these proxies has all that a query may read, and most reads reach it without one.
import { refuseChange, refuseFreezing } from "../state/refuse-change.js";
import { Loan } from "./loan.js";

/** Where the trap `isExtensible` leaves its stored value for {@link findStoredRow}. */
let revealed: object | undefined;

class RowTraps implements ProxyHandler<object> {
  /** Null if the target is the stored value, so that all such views can share their traps. */
  readonly #stored: object | null;

  constructor(stored: object | null) {
    this.#stored = stored;
  }

  isExtensible(target: object): boolean {
    revealed = this.#stored ?? target;
    return true;
  }
}
// Without a prototype, the search for a missing trap is shorter, and finds no polluted property.
Object.assign(Object.setPrototypeOf(RowTraps.prototype, null), {
  set: refuseChange,
  deleteProperty: refuseChange,
  defineProperty: refuseChange,
  setPrototypeOf: refuseChange,
  preventExtensions: refuseFreezing,
});

class LendingTraps extends RowTraps {
  get(target: object, key: string | symbol): unknown {
    return Loan.open(target[key as never]);
  }

  getOwnPropertyDescriptor(target: object, key: string | symbol): PropertyDescriptor | undefined {
    const property = Reflect.getOwnPropertyDescriptor(target, key);
    if (property !== undefined) property.value = Loan.open(property.value);
    return property;
  }
}

const flatTraps = new RowTraps(null);

/** @param openChild - Returns the view or the {@link Loan} of a stored object. */
export function createRowView(stored: object, openChild: (child: object) => object): object {
  const children = stored as Record<string | number, unknown>;
  let target = children;
  let hasLoans = false;
  for (const key of Array.isArray(stored) ? stored.keys() : Object.keys(stored)) {
    const child = children[key];
    if (typeof child !== "object" || child === null) continue;
    if (target === children) target = copyShallowly(stored) as typeof children;
    const view = openChild(child);
    target[key] = view;
    hasLoans ||= view instanceof Loan;
  }
  if (target === children) return new Proxy(stored, flatTraps);
  return new Proxy(target, hasLoans ? new LendingTraps(stored) : new RowTraps(stored));
}

function copyShallowly(stored: object): object {
  if (Array.isArray(stored)) return stored.slice();
  const isBare = Object.getPrototypeOf(stored) === null;
  return isBare ? Object.assign(Object.create(null), stored) : { ...stored };
}

/** Returns the stored value behind a result of {@link createRowView}, or else undefined. */
export function findStoredRow(value: object): object | undefined {
  revealed = undefined;
  Reflect.isExtensible(value);
  return revealed;
}
