import { refuseChange } from "../state/refuse-change.ts";

/** The loans that have been opened since the last call of `settleLoans`. */
let opened: Loan[] = [];
/** Counts the calls of `settleLoans`. Unlike a flag in each loan, it survives a termination. */
let period = 0;

/**
 * A date, a byte array, a Map or a Set, as queries see it. Libraries and native methods reject a
 * proxy of these types, and deep comparisons reject a subclass. A query therefore gets a native
 * object, which cannot refuse every write. If it has changed at the end, the query fails.
 */
export abstract class Loan<Stored extends object = object> {
  protected readonly stored: Stored;
  #value: object | null = null;
  #period = -1;

  constructor(stored: Stored) {
    this.stored = stored;
  }

  /** Returns what a parent keeps in place of a view; see {@link openLoan}. */
  toHandle(): () => object {
    return this.#open.bind(this);
  }

  #open(): object {
    if (this.#period === period) return this.#value as object;
    // The application may have kept the value of an earlier query, and changed it since.
    if (this.#value === null || !this.isIntact(this.#value)) this.#value = this.create();
    opened.push(this);
    this.#period = period;
    return this.#value;
  }

  protected abstract create(): object;
  protected abstract isIntact(value: object): boolean;

  /** Returns whether the query has left the value unchanged. */
  settle(): boolean {
    return this.isIntact(this.#value as object);
  }
}

/**
 * Returns what a query sees of a primitive, a view or the handle of a loan. A handle is a function,
 * because `typeof` is the only test that is fast on a proxy.
 */
export const openLoan = (child: unknown): unknown =>
  typeof child === "function" ? child() : child;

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
