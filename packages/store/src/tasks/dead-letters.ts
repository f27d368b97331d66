import { aNumber, aString, checkArgument, checkOptions } from "@octopii/common";
import type { Page } from "../definition/table.js";
import type { DeadLetter, DeadLetters, ReadonlyDeadLetters } from "../definition/tasks.js";
import { decodeValue } from "../encoding/values.js";
import type { ReadTransaction, Transaction } from "../executor/transaction.js";
import {
  type DeadLetterRow,
  deadLettersTable,
  getQueue,
  inputsTable,
  type Task,
  type TaskKey,
  tasksTable,
} from "./queue.js";

const maxPageBytes = 1024 * 1024;

/** The `deadLetters` of a query's context. */
export class DeadLetterReader implements ReadonlyDeadLetters {
  readonly #view: ReadTransaction;

  constructor(view: ReadTransaction) {
    this.#view = view;
  }

  list(options?: Parameters<ReadonlyDeadLetters["list"]>[0]): Page<DeadLetter> {
    checkOptions("deadLetters.list()", options, { limit: aNumber, cursor: aString });
    const page = this.#view.table<DeadLetterRow>(deadLettersTable).page(options);
    const entries: Page<DeadLetter>["entries"] = [];
    let bytes = 0;
    for (const { key: id, value } of page.entries) {
      if (bytes >= maxPageBytes) return { entries, cursor: entries.at(-1)?.key };
      const input = this.#view.table<Uint8Array>(inputsTable).get(id) as Uint8Array;
      bytes += input.length;
      entries.push({ key: id, value: { id, ...value, input: decodeValue(input) } });
    }
    return { entries, cursor: page.cursor };
  }
}

/** The `deadLetters` of a command's context. */
export class DeadLetterTable extends DeadLetterReader implements DeadLetters {
  readonly #tx: Transaction;

  constructor(tx: Transaction) {
    super(tx);
    this.#tx = tx;
  }

  retry(id: string): boolean {
    checkArgument("deadLetters.retry()", "id", id, aString);
    const tx = this.#tx;
    const letters = tx.table<DeadLetterRow>(deadLettersTable);
    const letter = letters.get(id);
    if (letter === undefined) return false;
    const { name, key } = letter;
    const task = { name, attempts: 0, ...(key !== undefined && { key }) };
    return tx.attempt(() => {
      tx.table<Task, TaskKey>(tasksTable).set([getQueue(task), tx.now, id], task);
      return letters.delete(id);
    });
  }

  delete(id: string): boolean {
    checkArgument("deadLetters.delete()", "id", id, aString);
    const tx = this.#tx;
    return tx.attempt(
      () => tx.table(deadLettersTable).delete(id) && tx.table(inputsTable).delete(id),
    );
  }
}
