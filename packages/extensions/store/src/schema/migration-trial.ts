import { objectOrEmpty } from "@octopii/common";
import type { StoredVersion } from "@octopii/core/internal";
import { getMaxWriteBytes } from "../data/machine/entry.ts";
import { isStoreError } from "../definition/errors.ts";
import { Overlay } from "../execution/executor/overlay.ts";
import { Transaction } from "../execution/executor/transaction.ts";
import { RowError } from "./migration-errors.ts";
import { MigrationPlan } from "./migration-plan.ts";
import { MigrationRun } from "./migration-run.ts";
import { RowPreparation } from "./row-preparation.ts";
import type { StoreParts } from "./store-parts.ts";
import type { RowPosition } from "./visit-rows.ts";

/** The result of checking the rows of one version. */
interface RowCheck {
  readonly version: number;
  readonly outdatedTables: Set<string>;
  readonly error: RowError | null;
}

/**
 * Tries the next migration on a node's own rows, and writes nothing. It checks every row against
 * `from`, while the old code may serve, and then runs one step.
 */
export class MigrationTrial {
  readonly #parts: StoreParts;
  readonly #getStored: () => StoredVersion;
  #isChecking = false;
  #check: RowCheck | null = null;
  #isClosed = false;

  constructor(parts: StoreParts, getStored: () => StoredVersion) {
    this.#parts = parts;
    this.#getStored = getStored;
  }

  close(): void {
    this.#isClosed = true;
  }

  /**
   * Checks the rows in slices, unless that has been done. Call it before {@link tryStep}.
   * @returns Whether it has ended without yielding to the event loop.
   * @throws if a check is running, or the rows cannot be read.
   */
  async checkRows(): Promise<boolean> {
    const { reads, clock, scheduler, definition } = this.#parts;
    const { version, cursor } = this.#getStored();
    if (cursor !== undefined || this.#check?.version === version) return true;
    if (this.#isChecking) throw new Error("The rows are being checked.");
    const preparation = new RowPreparation(new MigrationPlan(definition, version + 1), clock);
    const { outdatedTables } = preparation;
    const runSlice = (start?: RowPosition) => reads.read((view) => preparation.check(view, start));
    let isImmediate = true;
    this.#isChecking = true;
    try {
      for (let position = runSlice(); position !== null; position = runSlice(position)) {
        isImmediate = false;
        await new Promise<void>((resolve) => scheduler.nextTurn(resolve));
        const stored = this.#getStored();
        if (this.#isClosed || stored.version !== version || stored.cursor !== undefined)
          throw new Error("The migration has started, or the node is closed.");
      }
      this.#check = { version, outdatedTables, error: null };
    } catch (error) {
      if (!(error instanceof RowError)) throw error;
      this.#check = { version, outdatedTables, error };
    } finally {
      this.#isChecking = false;
    }
    return isImmediate;
  }

  /** Runs a step on an overlay of its own, so that no write reaches the engine or the log. */
  tryStep(limitMs: number): void {
    const { machine, executor } = this.#parts;
    const { version, cursor } = this.#getStored();
    const check = cursor === undefined && this.#check?.version === version ? this.#check : null;
    // The old code goes on writing rows, and an operator may repair one, so a check is used once.
    this.#check = null;
    if (check?.error) throw check.error;
    const maxBytes = getMaxWriteBytes(executor.maxEntryBytes);
    const revision = machine.head.revision + 1;
    const tx = new Transaction(new Overlay(machine), executor.now(), revision, maxBytes);
    try {
      const run = new MigrationRun(version + 1, this.#parts);
      run.tryStep(tx, cursor, limitMs, check?.outdatedTables ?? new Set());
    } finally {
      tx.close();
    }
  }

  /** Whether {@link tryStep} has failed only because the rows are not prepared yet. */
  lacksIndex(error: unknown): boolean {
    const isIndexError = (one: unknown) => isStoreError(one, "OCTOPII_STORE_INDEX_NOT_READY");
    const isUnprepared = this.#getStored().cursor === undefined;
    return isUnprepared && [error, objectOrEmpty(error).cause].some(isIndexError);
  }
}
