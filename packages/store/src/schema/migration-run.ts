import { createHash } from "node:crypto";
import { formatValue } from "@octopii/common";
import { decodeValue, encodeValue } from "../data/encoding/values.js";
import { updateCatalog } from "../data/tables/row-access.js";
import type { Migration, StoreDefinition } from "../definition/definition.js";
import { beginAttempt, endAttempt, maxInterruptions } from "../execution/executor/attempts.js";
import type { Handlers } from "../execution/executor/handlers.js";
import type { Transaction } from "../execution/executor/transaction.js";
import { removeUndeclared } from "./declare-indexes.js";

/** So many steps in a row on exactly the same rows make no progress. A few may be phases. */
const maxRepeatedSteps = 16;
const attemptName = "migration";

/** What the steps so far have done, as hashes. It is stored, so that the next leader has it too. */
interface Progress {
  readonly steps: number;
  /**
   * The first cursor, which a migration that starts over returns again, and that of the last step
   * whose number is a power of two, which any other cycle returns again (Brent's algorithm).
   */
  readonly cursors: readonly string[];
  /** The keys and ranges that the last step read and wrote. */
  readonly rows: string;
  /** How many steps in a row have used those. */
  readonly repeats: number;
}

const getProgress = (tx: Transaction) => tx.table<Progress>("$migration");

class NoProgressError extends Error {}
const rollBack = Symbol("roll back");

/** Runs the steps of one migration on one leader, and fails those that would repeat without end. */
export class MigrationRun {
  readonly version: number;
  readonly #definition: StoreDefinition;
  readonly #migration: Migration;
  readonly #handlers: Handlers;
  #interruptions: number;

  /** Commit `tx` before the first step. A step that ends a leader is the next leader's first. */
  constructor(tx: Transaction, version: number, definition: StoreDefinition, handlers: Handlers) {
    const migration = definition.migrations[version] as Migration;
    this.version = version;
    this.#definition = definition;
    this.#migration = migration;
    this.#handlers = handlers;
    this.#interruptions = beginAttempt(tx, attemptName, hash(`${version} ${migration}`));
  }

  /**
   * Runs one step, and calls `save` with the cursor of the next, or with undefined at the end.
   * @throws if the step fails or makes no progress. It has then changed no row of the application.
   */
  step(tx: Transaction, cursor: unknown, save: (next: unknown) => void): void {
    if (this.#interruptions >= maxInterruptions)
      throw new Error(
        `${maxInterruptions} leaders in a row stopped in this step, so it may end or block the process. It runs again when the text of the migration function changes.`,
      );
    const isSuspect = this.#interruptions > 0;
    const run = () => tx.attempt(() => save(this.#runChecked(tx, cursor)));
    endAttempt(tx, attemptName, isSuspect);
    if (isSuspect) this.#handlers.guard(run);
    else run();
    endAttempt(tx, attemptName);
    this.#interruptions = 0;
  }

  #runChecked(tx: Transaction, cursor: unknown): unknown {
    // An index of the old version may reject the new rows.
    updateCatalog(tx, (catalog) => removeUndeclared(catalog, this.#definition.tables));
    const next = this.#run(tx, cursor);
    const progress = getProgress(tx).get("");
    if (progress?.steps === 1 || progress?.repeats === 2) this.#lookAhead(tx, next);
    return next;
  }

  #run(tx: Transaction, previous: unknown): unknown {
    // Hash it first, because the step may modify its cursor and return it.
    const previousHash = hashCursor(previous);
    const subject = `Migration ${this.version}`;
    const isLast = this.version === this.#definition.version;
    const keys: string[] = [];
    const cursor = tx.observe(
      // The keys of new timers and jobs are random.
      (key) => key[0] !== "$" && keys.push(key),
      () => this.#handlers.runMigration(tx, subject, this.#migration, previous, isLast),
    );
    if (cursor === undefined || cursor === null) return void getProgress(tx).delete("");
    const before = getProgress(tx).get("") ?? { steps: 0, cursors: [], rows: "", repeats: 0 };
    const cursorHash = hashCursor(cursor);
    if (typeof cursor === "boolean" || [previousHash, ...before.cursors].includes(cursorHash))
      throw new NoProgressError(
        `The step returned ${formatValue(cursor)}, which does not advance its cursor. Return nothing when the migration is done, and otherwise a new cursor, such as the last key or a count.`,
      );
    const rows = hash(keys.join("\n"));
    const repeats = keys.length > 0 && rows === before.rows ? before.repeats + 1 : 1;
    if (repeats >= maxRepeatedSteps)
      throw new NoProgressError(
        `${repeats} steps in a row use exactly the same rows, so the migration makes no progress. Pass the cursor to page(), and return nothing when the migration is done.`,
      );
    const steps = before.steps + 1;
    const isCheckpoint = Number.isInteger(Math.log2(steps));
    const cursors = isCheckpoint ? [before.cursors[0] ?? cursorHash, cursorHash] : before.cursors;
    getProgress(tx).set("", { steps, cursors, rows, repeats });
    return cursor;
  }

  /** Runs the next steps while they repeat, and rolls them back, to fail before any commits. */
  #lookAhead(tx: Transaction, next: unknown): void {
    try {
      tx.attempt(() => {
        let cursor = decodeValue(encodeValue(next));
        do cursor = this.#run(tx, cursor);
        while ((getProgress(tx).get("")?.repeats ?? 0) > 1);
        throw rollBack;
      });
    } catch (error) {
      // Any other failure belongs to a later step, or comes from running several together.
      if (error instanceof NoProgressError) throw error;
    }
  }
}

const hash = (data: string | Uint8Array): string =>
  createHash("sha256").update(data).digest("base64");

const hashCursor = (cursor: unknown): string => hash(encodeValue(cursor ?? null, "The cursor"));
