import { keepWrite, type WriteKeeper } from "@octopii/machine-common";
import type { TableBinding } from "../../data/tables/row-range.ts";
import type { ReadTransaction } from "./transaction.ts";

const transactionOf = Symbol("transaction");

export type DatabaseClass = new (tx: ReadTransaction) => object;

/** Creates the class of `context.db`. Its getters create a table object only when it is used. */
export function defineDatabase(tables: readonly [string, TableBinding][]): DatabaseClass {
  class Database implements WriteKeeper {
    readonly [transactionOf]: ReadTransaction;
    constructor(tx: ReadTransaction) {
      this[transactionOf] = tx;
    }
    [keepWrite](write: () => void): void {
      this[transactionOf].keepWrite(write);
    }
  }
  for (const [name, definition] of tables) {
    Object.defineProperty(Database.prototype, name, {
      enumerable: true,
      get(this: Database) {
        return this[transactionOf].table(name, definition);
      },
    });
  }
  return Database;
}
