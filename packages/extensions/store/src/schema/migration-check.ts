import { maxEntryHeaderBytes, transactionHeaderBytes } from "../data/machine/entry.js";
import { isExpiryBacklog, type StoreError } from "../definition/errors.js";
import { Overlay } from "../execution/executor/overlay.js";
import { OverlayTransaction } from "../execution/executor/transaction.js";
import { createMigrationError, MigrationRun, StepTimeoutError } from "./migration-run.js";
import type { StoreParts } from "./store-parts.js";
import { isMatching, readSchema, type StoredSchema } from "./stored-schema.js";

/** How often a failed step is tried again, since a command may have corrected the data. */
const retryIntervalMs = 10_000;
/**
 * A node neither votes nor reports its alarms while a step blocks it. After a failed step, it
 * therefore waits this many times the step's duration before it runs another.
 */
const backoffFactor = 10;

interface Failure {
  readonly error: StoreError;
  readonly failedAt: number;
  readonly backoffMs: number;
}

/**
 * Checks that the code of a starting node can use the stored data, or run the next step of its
 * migration. The node is not ready before that, so a rolling deploy of a faulty migration, or a
 * rollback past a migration, stops at its first node.
 *
 * The trial never waits for the real migration, which needs the deploy to reach a majority. An old
 * node that has passed stays ready after that migration, because an orchestrator may wait for it to
 * be ready before replacing it.
 */
export class MigrationCheck {
  /** How long the last trial took. 0 if none has run. */
  durationMs = 0;
  readonly #parts: StoreParts;
  /** A node that replays its log passes through old versions, which rolled-back code could use. */
  #hasCaughtUp = false;
  #hasPassed = false;
  #failure: Failure | null = null;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  get canUseState(): boolean {
    return this.#hasPassed || (this.#hasCaughtUp && this.#readMismatch() === null);
  }

  get isDue(): boolean {
    const retryAt = (this.#failure?.failedAt ?? -Infinity) + retryIntervalMs;
    return !this.#hasPassed && !this.isBackingOff && this.#parts.clock.now() >= retryAt;
  }

  /** Whether it is too early to repeat a failed step, even for the log. */
  get isBackingOff(): boolean {
    const failure = this.#failure;
    return failure !== null && this.#parts.clock.now() < failure.failedAt + failure.backoffMs;
  }

  /** Call it when the node has caught up. Passes the trial if the data needs no migration. */
  checkVersion(): void {
    this.#hasCaughtUp = true;
    this.#hasPassed = this.canUseState;
  }

  /** Like {@link checkVersion}, and also tries the migration if that is due. */
  run(): void {
    const { logger } = this.#parts;
    this.checkVersion();
    if (!this.isDue) return;
    const stored = this.#readMismatch();
    if (!stored || this.#describeVersionGap(stored) !== null) return;
    try {
      this.#tryStep(stored);
      this.#hasPassed = true;
    } catch (cause) {
      // The real migration deletes a backlog of expired rows first. A trial that fails because of
      // one proves nothing, so it passes unless an earlier trial has failed.
      const error = createMigrationError(stored.version + 1, cause);
      if (this.#failure !== null || !isExpiryBacklog(cause))
        return this.recordFailure(error, this.durationMs);
      logger.warn({ error }, "Trial of the migration was cut short; assuming that it works");
      this.#hasPassed = true;
    }
  }

  /** A step that has committed counts as a passed trial. */
  recordSuccess(): void {
    this.#hasPassed = true;
  }

  /** Takes the error of a step, whether it ran as a trial or for the log. */
  recordFailure(error: StoreError, durationMs: number): void {
    const { clock, cluster, logger } = this.#parts;
    if (error.message !== this.#failure?.error.message) logger.error({ error }, "Migration failed");
    this.#hasCaughtUp = true;
    this.#hasPassed = false;
    const backoffMs = backoffFactor * Math.min(durationMs, cluster.migrationLimits.trialMs);
    this.#failure = { error, failedAt: clock.now(), backoffMs };
  }

  /** Why the trial cannot pass, or null. Omits a migration's error, which may quote rows. */
  describeObstacle(): string | null {
    if (this.#hasPassed || !this.#hasCaughtUp) return null;
    const stored = this.#readMismatch();
    if (!stored) return null;
    const gap = this.#describeVersionGap(stored);
    if (gap !== null || this.#failure === null) return gap;
    const { cause } = this.#failure.error;
    const advice =
      cause instanceof StepTimeoutError
        ? cause.message
        : `See "Migration failed" in this node's log, and deploy a corrected migration.`;
    return `The migration to schema version ${stored.version + 1} failed. ${advice}`;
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
    const { machine, executor, cluster, clock } = this.#parts;
    const maxBytes = executor.maxEntryBytes - maxEntryHeaderBytes - transactionHeaderBytes;
    const revision = machine.head.revision + 1;
    const tx = new OverlayTransaction(new Overlay(machine), executor.now(), revision, maxBytes);
    const startedAt = clock.now();
    try {
      const run = new MigrationRun(tx, version + 1, this.#parts, cluster.migrationLimits.trialMs);
      run.step(tx, cursor, () => undefined);
    } finally {
      this.durationMs = clock.now() - startedAt;
      tx.close();
    }
  }
}
