import { isObject } from "@octopii/common";
import { maxEntryHeaderBytes, transactionHeaderBytes } from "../data/machine/entry.js";
import { isExpiryBacklog, type StoreError } from "../definition/errors.js";
import { Overlay } from "../execution/executor/overlay.js";
import { OverlayTransaction } from "../execution/executor/transaction.js";
import { createMigrationError, MigrationRun } from "./migration-run.js";
import type { StoreParts } from "./store-parts.js";
import { isMatching, readSchema, type StoredSchema } from "./stored-schema.js";

/** How often a failed step is tried again, since a command may have corrected the data. */
const retryIntervalMs = 10_000;

/** Whether the watchdog of `node:vm` has caused an error. */
const hasTimedOut = (error: unknown): boolean =>
  isObject(error) && (error.code === "ERR_SCRIPT_EXECUTION_TIMEOUT" || hasTimedOut(error.cause));

/**
 * Checks that the code of a starting node can use the stored data, or run the next step of its
 * migration. The node is not ready before that, so a rolling deploy of a faulty migration, or a
 * rollback past a migration, stops at its first node.
 *
 * The trial never waits for the real migration, which needs the deploy to reach a majority. An old
 * node that has passed stays ready after that migration, because an orchestrator may wait for it to
 * be ready before replacing it.
 */
export class CodeTrial {
  readonly #parts: StoreParts;
  /** A node that replays its log passes through old versions, which rolled-back code could use. */
  #hasCaughtUp = false;
  #hasPassed = false;
  #failure: { readonly message: string; readonly retryAt: number } | null = null;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  get canUseState(): boolean {
    return this.#hasPassed || (this.#hasCaughtUp && this.#readMismatch() === null);
  }

  get isDue(): boolean {
    return !this.#hasPassed && this.#parts.clock.now() >= (this.#failure?.retryAt ?? -Infinity);
  }

  /** Call it when the node has caught up. Passes the trial if the data needs no migration. */
  checkVersion(): void {
    this.#hasCaughtUp = true;
    this.#hasPassed = this.canUseState;
  }

  /** Like {@link checkVersion}, and also tries the migration if that is due. */
  run(): void {
    const { handlers, logger } = this.#parts;
    this.checkVersion();
    if (!this.isDue) return;
    const stored = this.#readMismatch();
    if (!stored || this.#describeVersionGap(stored) !== null) return;
    const { refusedAccesses } = handlers;
    try {
      this.#tryStep(stored);
      this.#hasPassed = true;
    } catch (cause) {
      // The real migration has no time limit, and deletes a backlog of expired rows first. A trial
      // that fails for either reason proves nothing, so it passes unless an earlier one has failed.
      // After the time limit, a slow step gets an error from its next use of a table. A step that
      // the watchdog had to terminate no longer used its tables, and so counts as hanging.
      const hasHung = hasTimedOut(cause);
      const isSlow = !hasHung && handlers.refusedAccesses > refusedAccesses;
      const error = createMigrationError(stored.version + 1, cause);
      if (this.#failure !== null || !(isSlow || isExpiryBacklog(cause)))
        return this.recordFailure(error);
      logger.warn({ error }, "Trial of the migration was cut short; assuming that it works");
      this.#hasPassed = true;
    }
  }

  /** A step that has committed counts as a passed trial. */
  recordSuccess(): void {
    this.#hasPassed = true;
  }

  /** Takes the error of a step, whether it ran as a trial or for the log. */
  recordFailure(error: StoreError): void {
    const { clock, logger } = this.#parts;
    if (error.message !== this.#failure?.message) logger.error({ error }, "Migration failed");
    this.#hasCaughtUp = true;
    this.#hasPassed = false;
    this.#failure = { message: error.message, retryAt: clock.now() + retryIntervalMs };
  }

  /** Why the trial cannot pass, or null. Omits a migration's error, which may quote rows. */
  describeObstacle(): string | null {
    if (this.#hasPassed || !this.#hasCaughtUp) return null;
    const stored = this.#readMismatch();
    if (!stored) return null;
    const gap = this.#describeVersionGap(stored);
    if (gap !== null || this.#failure === null) return gap;
    return `The migration to schema version ${stored.version + 1} failed. See "Migration failed" in this node's log, and deploy a corrected migration.`;
  }

  /** Returns the stored schema, null if it matches this code, or undefined if rows are damaged. */
  #readMismatch(): StoredSchema | null | undefined {
    const { machine, definition } = this.#parts;
    return machine.rows.readIfIntact(() => {
      const stored = readSchema(machine.rows);
      return stored === undefined || isMatching(stored, definition.version) ? null : stored;
    });
  }

  #describeVersionGap(stored: StoredSchema): string | null {
    const { version, migrations } = this.#parts.definition;
    const needed = stored.version + (stored.cursor === undefined ? 0 : 1);
    if (needed > version)
      return `This node runs schema version ${version}, but the data has been migrated, which cannot be undone. Deploy version ${needed} or later.`;
    for (let target = stored.version + 1; target <= version; target++)
      if (migrations[target] === undefined)
        return `The data has schema version ${stored.version}, and this node's code has no migrations[${target}]. Add it and deploy again.`;
    return null;
  }

  /** Runs a step on an overlay of its own, so that no write reaches the engine or the log. */
  #tryStep({ version, cursor }: StoredSchema): void {
    const { machine, executor, definition, handlers } = this.#parts;
    const maxBytes = executor.maxEntryBytes - maxEntryHeaderBytes - transactionHeaderBytes;
    const revision = machine.head.revision + 1;
    const tx = new OverlayTransaction(new Overlay(machine), executor.now(), revision, maxBytes);
    try {
      const run = new MigrationRun(tx, version + 1, definition, handlers);
      // Without the guard, a step that exits or hangs would stop every node that has this code.
      handlers.guard(() => run.step(tx, cursor, () => undefined));
    } finally {
      tx.close();
    }
  }
}
