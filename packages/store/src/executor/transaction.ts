import type { Key, Table } from "../definition/table.js";

/** One serializable transaction. It and its tables are valid only until the work returns. */
export interface Transaction {
  /** The store time, in milliseconds since the epoch. */
  readonly now: number;
  /** The revision that this transaction gets if it writes to a table of the application. */
  readonly revision: number;
  /** Returns any table. The names of system tables start with `$`. */
  table<Value, K extends Key = string>(name: string): Table<Value, K>;
  /** Runs `work` under a savepoint. If it throws, its writes are dropped and it is rethrown. */
  attempt<T>(work: () => T): T;
}

/** Runs transactions on the leader. */
export interface Submitter {
  /**
   * Runs `work`, possibly more than once, and settles when its entry is applied. A throw rolls
   * back.
   * @throws {StoreError} `NOT_LEADER` or `BUSY` with outcome `failed`; `UNAVAILABLE` or `CLOSED`.
   */
  submit<T>(work: (tx: Transaction) => T): Promise<T>;
}
