import { refuseChange } from "../state/refuse-change.ts";
import { copyDate } from "../state/stored-date.ts";
import { findNamedProperty } from "./keyed-views.ts";

/** The loans that have been opened since the last call of `settleLoans`. */
let opened: Loan[] = [];
/** The same for dates, which a query may change. */
let openedDates: Loan[] = [];
/** Counts the calls of `settleLoans`. Unlike a flag in each loan, it survives a termination. */
let period = 0;

/**
 * A date, a Map or a Set, as queries see it. Libraries and native methods reject a proxy of these
 * types, and deep comparisons reject a subclass. A query therefore gets a native object, which
 * cannot refuse every write. A changed one is not lent again.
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
    (this instanceof DateLoan ? openedDates : opened).push(this);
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

/** A query may change its copy of a date, as in a store. The next query then gets a new one. */
export class DateLoan extends Loan<Date> {
  protected create(): object {
    return copyDate(this.stored);
  }

  protected isIntact(date: Date): boolean {
    return date.getTime() === this.stored.getTime() && findNamedProperty(date) === undefined;
  }
}

/** Whether the running query has read a date, and so may have changed it. */
export const hasOpenedDate = (): boolean => openedDates.length > 0;

/** Whether the running query sees a date that differs from the stored one. */
export const hasChangedDate = (): boolean => openedDates.some((loan) => !loan.settle());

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
  if (openedDates.length > 0) openedDates = [];
  let isIntact = true;
  for (const loan of loans) if (!loan.settle()) isIntact = false;
  return isIntact;
}

/** @throws {TypeError} if `read` has changed a Map or a Set. */
export function checkLoans<Result>(read: () => Result): Result {
  // A query that failed, or a logger that formatted a view later, may have left loans open.
  settleLoans();
  const result = read();
  if (!settleLoans()) refuseChange();
  return result;
}
