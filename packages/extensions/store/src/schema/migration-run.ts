import { hash } from "node:crypto";
import { formatValue, getErrorMessage, isWatchdogTimeout } from "@octopii/common";
import { decodeValue, encodeValue } from "../data/encoding/values.ts";
import { updateCatalog } from "../data/tables/row-access.ts";
import type { Migration } from "../definition/definition.ts";
import { StoreError } from "../definition/errors.ts";
import { beginAttempt, endAttempt, maxInterruptions } from "../execution/executor/attempts.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import { deriveSchema, removeUndeclared } from "./derive-schema.ts";
import { hasOwnFallback } from "./has-own-fallback.ts";
import { IndexFiller, UnfilledIndexError } from "./index-filler.ts";
import { readManifests } from "./manifest.ts";
import { type Probe, type StepSettings, StepTables } from "./step-tables.ts";
import type { StoreParts } from "./store-parts.ts";

/**
 * A migration fails as stuck after this many steps in a row access exactly the same rows. A few
 * repeats are allowed, because a migration may process the same rows in several phases.
 */
const maxRepeatedSteps = 16;
/** The most new fields that a migration's progress lists. Beyond it, their names are data. */
const maxAddedFields = 100;
/** How much the steps that run ahead may write before it is dropped from memory. */
const maxReadAheadBytes = 16 * 1024 * 1024;
const attemptName = "migration";

/** The state for detecting an endless migration. It is stored, so that it survives a failover. */
interface Progress {
  readonly steps: number;
  /**
   * The hashes of two earlier cursors. A step that returns either again is in a loop. One is the
   * first cursor, which catches a migration that starts over. The other is from the last step whose
   * number is a power of two, which eventually catches any cycle (Brent's algorithm).
   */
  readonly cursors: readonly string[];
  /** A hash of the keys and ranges that the last step read and wrote. */
  readonly rows: string;
  /** The number of consecutive steps that had this same `rows` hash. */
  readonly repeats: number;
  /**
   * Hashes of the new fields that have a value in some row. Absent if they are too many, or if a
   * node from before cluster version 3 has run a step. Any field may then have one.
   */
  readonly addedFields?: readonly string[] | undefined;
}

/** The table has one row, whose key is the empty string. */
const getProgress = (tx: Transaction) => tx.table<Progress>("$migration");

class NoProgressError extends Error {}
const rollBack = Symbol("roll back");

/** A step has reached its time limit. The message quotes no rows, so an alarm may include it. */
class StepTimeoutError extends Error {
  constructor(limitMs: number) {
    super(
      `A step did not return within ${limitMs} ms. Look for an endless loop, use smaller pages, or raise requestTimeoutMs.`,
    );
  }
}

/** The result of one run of a step. */
interface Step {
  readonly next: unknown;
  readonly tables: StepTables;
}

type Parts = Pick<StoreParts, "definition" | "handlers" | "clock">;

/** Runs the steps of one migration on one leader, and fails those that would repeat without end. */
export class MigrationRun {
  readonly version: number;
  readonly #parts: Parts;
  readonly #migration: Migration;
  readonly #interruptions: number;
  readonly #settings: StepSettings;
  readonly #indexes: IndexFiller;
  /** The keys of the fields for which the migration has its own fallback, and sees no default. */
  readonly #hidden = new Set<string>();
  #limitMs = 0;
  #deadline = 0;

  /**
   * Records the attempt in `tx`, which must commit before the first step. If a step crashes the
   * leader, the next leader starts with that step, so repeated crashes are counted here.
   */
  constructor(tx: Transaction, version: number, parts: Parts) {
    const migration = parts.definition.migrations[version] as Migration;
    this.version = version;
    this.#parts = parts;
    this.#migration = migration;
    const { tables, version: lastVersion } = parts.definition;
    this.#settings = { tables, isLast: version === lastVersion };
    this.#indexes = new IndexFiller(tables);
    this.#interruptions = beginAttempt(tx, attemptName, digest(`${version} ${migration}`));
  }

  /**
   * Runs one step, and calls `save` with the cursor of the next, or with undefined at the end. If
   * the step needs more preparation than fits in `tx`, it does not call `save`, and is due again.
   * @throws if the step fails, times out or makes no progress. None of its own writes then remain.
   */
  step(tx: Transaction, cursor: unknown, limitMs: number, save: (next: unknown) => void): void {
    if (this.#interruptions >= maxInterruptions)
      throw new Error(
        `${maxInterruptions} leaders in a row stopped in this step, so it may end or block the process. It runs again when the text of the migration function changes.`,
      );
    // If the step throws, `tx` still commits this write, so an exception is not counted as a crash.
    endAttempt(tx, attemptName);
    this.#limitMs = limitMs;
    const { clock } = this.#parts;
    const fillsUntil = clock.now() + limitMs / 4;
    for (;;) {
      this.#deadline = clock.now() + limitMs;
      try {
        tx.attempt(() => save(this.#runChecked(tx, cursor)));
        return;
      } catch (error) {
        if (!(error instanceof UnfilledIndexError)) throw error;
        const isLate = (): boolean => clock.now() >= fillsUntil;
        if (!this.#indexes.fill(tx, error.lookup, this.#hidden, isLate)) return;
      }
    }
  }

  #runChecked(tx: Transaction, cursor: unknown): unknown {
    // Drop the indexes that the new version lacks first, because they might reject migrated rows.
    const schema = deriveSchema(readManifests(tx), this.#parts.definition.version);
    updateCatalog(tx, (catalog) => removeUndeclared(catalog, schema));
    const earlier = getProgress(tx).get("") ?? { addedFields: [] };
    const { next, tables } = this.#run(tx, cursor);
    this.#checkResult(tx, tables, next, earlier.addedFields);
    const progress = getProgress(tx).get("");
    // Look ahead at the earliest points where the migration can be stuck: after its first step,
    // before any has committed, and when a step first repeats the rows of the previous one.
    if (progress?.steps === 1 || progress?.repeats === 2) this.#lookAhead(tx, next);
    return next;
  }

  /** @throws if the step has stored a new NaN, or has replaced a field with an undefined one. */
  #checkResult(
    tx: Transaction,
    tables: StepTables,
    next: unknown,
    earlier: readonly string[] | undefined,
  ): void {
    const known = new Set(earlier);
    const mayBeBlank = (key: string): boolean => earlier === undefined || known.has(hashField(key));
    for (;;) {
      const { problem, added } = tables.check({ mayBeBlank });
      if (problem === null) {
        for (const key of added.slice(0, maxAddedFields + 1)) known.add(hashField(key));
        break;
      }
      const { message, blankField } = problem;
      if (blankField === undefined || !this.#findValue(tx, blankField, next)) {
        const isCutShort = blankField !== undefined && this.#parts.clock.now() >= this.#deadline;
        const note = ` The search for a value ended after ${this.#limitMs} ms, so a later row may have one. If so, add the new field only to the rows that have the old one.`;
        throw new Error(`Migration ${this.version} ${message}${isCutShort ? note : ""}`);
      }
      known.add(hashField(blankField));
    }
    const progress = getProgress(tx).get("");
    if (progress !== undefined && earlier !== undefined && known.size <= maxAddedFields)
      getProgress(tx).set("", { ...progress, addedFields: [...known] });
  }

  /**
   * Runs the following steps without committing them, until one writes a value to a field. A field
   * that is undefined in one page may be optional. Returns false if none does so in time.
   */
  #findValue(tx: Transaction, key: string, next: unknown): boolean {
    const { maxBytes } = tx;
    const savepoint = tx.writes.length;
    // A step may rely on the writes of the last one, so they stay for as long as memory allows.
    tx.maxBytes = Infinity;
    try {
      for (let cursor = next; cursor !== undefined && cursor !== null;) {
        const step = this.#runWithDefaults(tx, cursor);
        if (step.tables.hasValue(key)) return true;
        if (hashCursor(step.next) === hashCursor(cursor)) break;
        if (tx.bytes > maxReadAheadBytes) tx.rollBack(savepoint);
        cursor = step.next;
      }
    } catch (error) {
      if (error instanceof UnfilledIndexError) throw error;
      // The caller reports the undefined field, which is the likelier cause of this error.
    } finally {
      tx.rollBack(savepoint);
      tx.maxBytes = maxBytes;
    }
    return false;
  }

  /** Runs a step on rows that have their defaults, except those that it has a fallback for. */
  #runWithDefaults(tx: Transaction, cursor: unknown): Step {
    const savepoint = tx.writes.length;
    const run = (probe?: Probe) => {
      tx.rollBack(savepoint);
      const tables = new StepTables(tx, this.#settings, this.#hidden, probe);
      try {
        // A step may modify its cursor.
        const copy = cursor === undefined ? undefined : decodeValue(encodeValue(cursor));
        return { tables, next: this.#runGuarded(tx, copy, tables) };
      } catch (error) {
        if (error instanceof StepTimeoutError || tx.isTorn) throw error;
        return { tables, next: undefined, failure: { error } };
      }
    };
    let result = run();
    // Each step is probed, because a fallback shows only in a row that has something to convert.
    for (;;) {
      const seen = result.tables;
      const open = [...seen.lacking.values()].filter(({ key }) => !this.#hidden.has(key));
      if (open.length === 0) break;
      const own = open.find((field) =>
        hasOwnFallback(field, seen, (value) => run({ key: field.key, value }).tables),
      );
      if (own !== undefined) this.#hidden.add(own.key);
      result = run();
      if (own === undefined) break;
    }
    const { tables, next, failure } = result;
    this.#indexes.expectFilled(tx, tables.lookups.values());
    if (failure !== undefined) throw failure.error;
    tables.finish();
    return { tables, next };
  }

  #run(tx: Transaction, previous: unknown): Step {
    const keys: string[] = [];
    const step = tx.observe(
      // Ignore system tables. New timers and jobs have random keys, which would look like progress.
      (key) => key[0] !== "$" && keys.push(key),
      () => this.#runWithDefaults(tx, previous),
    );
    return { ...step, next: this.#recordProgress(tx, hashCursor(previous), step.next, keys) };
  }

  #recordProgress(tx: Transaction, previousHash: string, cursor: unknown, keys: string[]): unknown {
    if (cursor === undefined || cursor === null) return void getProgress(tx).delete("");
    const before = getProgress(tx).get("") ?? { steps: 0, cursors: [], rows: "", repeats: 0 };
    const cursorHash = hashCursor(cursor);
    if (typeof cursor === "boolean" || [previousHash, ...before.cursors].includes(cursorHash))
      throw new NoProgressError(
        `The step returned ${formatValue(cursor)}, which does not advance its cursor. Return nothing when the migration is done, and otherwise a new cursor, such as the last key or a count.`,
      );
    const rows = digest([...new Set(keys)].join("\n"));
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

  /** Without the guard, a step that exits or hangs would stop its node and raise no alarm. */
  #runGuarded(tx: Transaction, cursor: unknown, { bindings }: StepTables): unknown {
    const { handlers, clock } = this.#parts;
    const subject = `Migration ${this.version}`;
    const run = () => handlers.runMigration(tx, subject, this.#migration, cursor, bindings);
    const remainingMs = Math.max(0, Math.ceil(this.#deadline - clock.now()));
    const { refusedAccesses } = handlers.watchdog;
    try {
      const next = handlers.watchdog.guard(run, remainingMs);
      // A step that catches the guard's errors has skipped rows, so it must not commit.
      if (handlers.watchdog.refusedAccesses === refusedAccesses) return next;
    } catch (error) {
      if (handlers.watchdog.refusedAccesses === refusedAccesses && !isWatchdogTimeout(error))
        throw error;
    }
    throw new StepTimeoutError(this.#limitMs);
  }

  /**
   * Runs the following steps for as long as they access the same rows, and then rolls them back. A
   * stuck migration thus fails before it commits the same change to those rows many times.
   */
  #lookAhead(tx: Transaction, next: unknown): void {
    const isRepeating = (): boolean => (getProgress(tx).get("")?.repeats ?? 0) > 1;
    let mayBeStuck = isRepeating();
    try {
      tx.attempt(() => {
        let cursor = next;
        do {
          cursor = this.#run(tx, cursor).next;
          mayBeStuck = isRepeating();
        } while (mayBeStuck);
        throw rollBack;
      });
    } catch (error) {
      if (error instanceof NoProgressError) throw error;
      // Slow steps that repeat their rows reach the time limit before `maxRepeatedSteps`.
      if (error instanceof StepTimeoutError && mayBeStuck) throw error;
      // Ignore other errors. They either recur when that step really runs, or were caused by
      // running several steps in one transaction.
    }
  }
}

/** Wraps what a step of the migration to version `target` threw. */
export function createMigrationError(target: number, cause: unknown): StoreError {
  const message = `The migration to schema version ${target} failed. Deploy a corrected migration, which continues at the failed step. Cause: ${getErrorMessage(cause)}`;
  return new StoreError("OCTOPII_STORE_MIGRATION_FAILED", message, {
    cause,
    details: { version: target, ...(cause instanceof StepTimeoutError && { exceedsLimit: true }) },
  });
}

const digest = (data: string | Uint8Array): string => hash("sha256", data, "base64");

const hashField = (key: string): string => digest(key).slice(0, 8);

const hashCursor = (cursor: unknown): string => digest(encodeValue(cursor ?? null, "The cursor"));
