import { keepWrite, type WriteKeeper } from "@octopii/common";
import type { TableBinding } from "../../data/tables/row-table.js";
import { addKeptWrite } from "./kept-writes.js";
import type { ReadTransaction, Transaction } from "./transaction.js";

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
      // A query has no `keptWrites`, and its `write` throws.
      addKeptWrite(this[transactionOf] as Transaction, write);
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
