import { inspect } from "node:util";
import { refuseChange } from "../state/refuse-change.js";

/** The loans that have been opened since the last call of `settleLoans`. */
let opened: Loan[] = [];
/** Counts the calls of `settleLoans`. Unlike a flag in each loan, it survives a termination. */
let period = 0;

/**
 * A date, a byte array, a Map or a Set, as queries see it. Libraries and native methods reject a
 * proxy of these types, and deep comparisons reject a subclass. A query therefore gets a native
 * object, which cannot refuse every write. If it has changed at the end, the query fails.
 */
export abstract class Loan {
  protected value: object | null = null;
  #period = -1;

  /** Returns what a query sees of a child, which is the child itself unless it is a loan. */
  static open(child: unknown): unknown {
    if (typeof child !== "object" || child === null || !(#period in child)) return child;
    if (child.#period === period) return child.value;
    // The application may have kept the value of an earlier query, and changed it since.
    if (child.value === null || !child.isIntact(child.value)) child.value = child.create();
    opened.push(child);
    child.#period = period;
    return child.value;
  }

  protected abstract create(): object;
  protected abstract isIntact(value: object): boolean;

  /** Returns whether the query has left the value unchanged. */
  settle(): boolean {
    return this.isIntact(this.value as object);
  }
}
// `util.inspect` bypasses the proxy of a row, and so reaches the loans in it.
Reflect.set(Loan.prototype, inspect.custom, function (this: Loan) {
  return Loan.open(this);
});

function settleLoans(): boolean {
  period++;
  const loans = opened;
  opened = [];
  let isIntact = true;
  for (const loan of loans) if (!loan.settle()) isIntact = false;
  return isIntact;
}

/** @throws {TypeError} if `read` has changed the value of a loan. */
export function checkLoans<Result>(read: () => Result): Result {
  // A query that failed, or a logger that formatted a view later, may have left loans open.
  settleLoans();
  const result = read();
  if (!settleLoans()) refuseChange();
  return result;
}
