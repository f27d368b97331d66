import { settlesWithin, sleep } from "@octopii/common";
import { CoreError, type NodeEvent } from "@octopii/core";
import type {
  Rollout,
  RolloutController,
  StepContext,
  StoredVersion,
  VoterCode,
} from "@octopii/core/internal";
import type { NodeId } from "@octopii/interfaces";
import { isNewer, isSameRelease, isSameValue, type Release } from "@octopii/machine-common";
import { type Codec, defineService, type Service, type ServiceMethod, unary } from "@octopii/rpc";
import { sweepRows } from "../data/tables/write-row.ts";
import { createUnavailableError, isExpiryBacklog, StoreError } from "../definition/errors.ts";
import { createNotLeaderError } from "../execution/executor/executor.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import type { Manifest } from "./manifest.ts";
import type { ManifestRecorder } from "./manifest-recorder.ts";
import { createMigrationError, filterMigrationError, RowError } from "./migration-errors.ts";
import { MigrationRun } from "./migration-run.ts";
import { MigrationTrial } from "./migration-trial.ts";
import type { PreparationPosition } from "./row-preparation.ts";
import type { StoreParts } from "./store-parts.ts";
import { isMatching, readSchema, type StoredSchema, setSchema } from "./stored-schema.ts";

export interface CodeReport extends VoterCode {
  /** Whether it leads, and can neither serve nor migrate without an operator's help. */
  readonly isBlocked?: boolean;
}

type Announcement = readonly [report: CodeReport, manifest: Manifest, keepsNewer: boolean];

export const codeService: Service<{
  schema: ServiceMethod<"unary", Codec<null>, Codec<CodeReport>>;
  announce: ServiceMethod<"unary", Codec<Announcement>, Codec<boolean>>;
}> = defineService("octopii-store.v1", {
  schema: unary<null, CodeReport>(),
  /** Carries a follower's code to the leader. Returns false if the follower must repeat it. */
  announce: unary<Announcement, boolean>(),
});

/** The interval and the timeout of a leader's requests for the voters' releases. */
const pollMs = 500;
const announceDelayMs = 250;
/**
 * How long a voter's response waits for its trial to start. That takes several round trips, which
 * exceed `pollMs` between regions, and a voter that responds too late counts for no majority.
 */
const maxTrialWaitMs = 50;

/**
 * The store's side of a rollout. Core's controller decides which node leads, and when to try or
 * run a migration. This class runs its steps. Each commits together with its cursor, and the next
 * leader continues from there.
 */
export class SchemaMigrator implements Rollout {
  readonly release: Release;
  readonly migratesFrom: number;
  readonly describeObstacle: () => string | null;
  readonly #parts: StoreParts;
  #leaderId: NodeId = 0;
  /** Ends the repeated announcements to the last leader. */
  #announcing = new AbortController();
  #controller: RolloutController | undefined;
  /** The stored version, as of the entry with `entryId`. A new store matches any code. */
  #last: { readonly entryId: string | null; readonly stored: StoredVersion };
  /** Aborted unless this leader waits in {@link prepare} for a migration or a handover. */
  #preparing = AbortSignal.abort();
  /** Aborted unless this node serves as the leader. */
  #leading = AbortSignal.abort();
  /** The migration that this leader runs. */
  #run: MigrationRun | null = null;
  /** How far that run has prepared the rows. Undefined at the start, and null at the end. */
  #position: PreparationPosition | null | undefined;
  /** Whether the preparation has taken several slices, during which a rollback may have begun. */
  #needsConfirmation = false;
  readonly #trial: MigrationTrial;
  #loggedRow: unknown;
  #isClosed = false;

  constructor(
    parts: StoreParts,
    recorder: ManifestRecorder,
    describeObstacle: () => string | null,
  ) {
    const { definition, cluster, scheduler, releaseGate } = parts;
    this.#parts = parts;
    this.release = releaseGate.release;
    this.describeObstacle = describeObstacle;
    this.#trial = new MigrationTrial(parts, () => this.stored);
    this.#last = { entryId: null, stored: { version: definition.version } };
    this.migratesFrom = definition.version;
    while (definition.migrations[this.migratesFrom] !== undefined) this.migratesFrom--;
    cluster.serve(codeService, {
      schema: async () => {
        const controller = this.#getController();
        await settlesWithin(controller.report(), maxTrialWaitMs, scheduler);
        return this.#createReport(controller.code);
      },
      announce: async ([{ id, version, number }, manifest, keepsNewer]) => {
        if (this.#leading.aborted) return false;
        await recorder.record(id, manifest, keepsNewer);
        this.#getController().receive(id, { version, number });
        return true;
      },
    });
  }

  attach(controller: RolloutController): void {
    this.#controller = controller;
  }

  /**
   * Sends this node's manifest to each new leader, which records it and hands over if its own code
   * is older. It starts again when the membership changes, because a learner may have become a
   * voter.
   */
  observe(event: NodeEvent): void {
    const { cluster, scheduler } = this.#parts;
    if (event.type === "stopped") this.close();
    if (event.type === "role" || event.type === "leader") this.#leaderId = event.leaderId;
    else if (event.type !== "configuration") return;
    this.#announcing.abort();
    const leaderId = this.#leaderId;
    if (leaderId === 0 || leaderId === cluster.id || this.#isClosed) return;
    this.#announcing = new AbortController();
    const { signal } = this.#announcing;
    const repeat = async (): Promise<void> => {
      while (!signal.aborted && !(await this.#announce(leaderId, signal).catch(() => false)))
        await sleep(scheduler, announceDelayMs, signal);
    };
    // Defer the call. Raft emits this event while it processes a message, and is not reentrant.
    scheduler.nextTurn(() => void repeat());
  }

  close(): void {
    this.#isClosed = true;
    this.#trial.close();
    this.#announcing.abort();
  }

  /** Keeps its last value while the rows are damaged, and once the engine may be closed. */
  get stored(): StoredVersion {
    const { rows, head } = this.#parts.machine;
    if (!this.#isClosed && head.id !== this.#last.entryId) {
      const stored = rows.readIfIntact(() => readSchema(rows));
      if (stored !== undefined) this.#last = { entryId: head.id, stored };
    }
    return this.#last.stored;
  }

  get mayStep(): boolean {
    return !this.#preparing.aborted && !this.#isClosed;
  }

  /**
   * The failure of the migration, if this node leads and therefore cannot serve. No command runs
   * then, so operators may read and repair rows.
   */
  get failure(): Error | null {
    return this.mayStep && !this.#isMatching ? (this.#controller?.trial.error ?? null) : null;
  }

  get #isMatching(): boolean {
    return isMatching(this.stored, this.release.version);
  }

  /**
   * Returns why this leader cannot serve, or null if the schema is not the reason. Callers retry
   * `UNAVAILABLE`; the other errors need an operator.
   */
  explain(): Error | null {
    if (this.#isMatching) return null;
    if (this.#controller?.isBlocked) {
      const { error } = this.#controller.trial;
      if (error !== null) return filterMigrationError(error, this.#parts.failures);
      const details = { storedVersion: this.stored.version };
      const message = `No reachable voter can use the stored data. ${this.#controller.describeMismatch()}`;
      return new StoreError("OCTOPII_SCHEMA_MISMATCH", message, { details });
    }
    return createUnavailableError(
      `The store is waiting for a migration, or for a leader whose code matches the stored schema. This node runs version ${this.release.version}. If that lasts, look for the alarm deployStuck.`,
    );
  }

  /**
   * Prepares a new leader: waits until the data is migrated, or another voter leads.
   * @param onMatch - Runs in the transaction that finds that the stored schema matches this code.
   * @returns The result of `onMatch`, or null if `signal` aborts first.
   */
  async prepare<T>(signal: AbortSignal, onMatch: (tx: Transaction) => T): Promise<T | null> {
    const { machine, executor, scheduler } = this.#parts;
    this.#run = null;
    // The previous leader had newer code, which clients may already depend on. Before serving, try
    // to hand over to another voter that has it.
    const last = readSchema(machine.rows)?.leader;
    if (last !== undefined && this.#isMatching && isNewer(last, this.release))
      await this.#controller?.poll();
    while (!signal.aborted) {
      // Read the schema in a transaction. A new leader may not have applied all earlier entries,
      // and the executor runs a transaction again if it read an outdated state.
      const matched = await executor.submit((tx) =>
        this.#recordLeaderIfMatching(tx) ? { result: onMatch(tx) } : null,
      );
      if (matched !== null) return matched.result;
      if (signal.aborted) break;
      this.#preparing = signal;
      await this.#controller?.poll();
      if (!this.#isMatching) await sleep(scheduler, pollMs, signal);
    }
    return null;
  }

  /** Accepts announcements until `signal` aborts. */
  lead(signal: AbortSignal): void {
    this.#leading = signal;
  }

  fetchReport(voter: NodeId): Promise<CodeReport> {
    return this.#parts.cluster.service(codeService, voter).schema(null, { timeoutMs: pollMs });
  }

  async mayTry(): Promise<boolean> {
    if (!(await this.#mayTryNow())) return false;
    // If the check has taken time, the leader may have started to migrate.
    return (await this.#trial.checkRows()) || this.#mayTryNow();
  }

  /**
   * A step may end its process despite the guard, and only leaders count such crashes. So no node
   * tries a step while the leader runs the real migration to its version, or is about to.
   */
  async #mayTryNow(): Promise<boolean> {
    const { cluster, reads } = this.#parts;
    const { leader } = cluster;
    if (leader === null || leader === cluster.id) return this.#getController().isBlocked;
    // The TTLs follow the recorded manifests, so the trial waits for that of this node.
    await this.#announce(leader);
    const { version, isBlocked } = await this.fetchReport(leader);
    if (version === this.release.version && isBlocked === false) return false;
    await reads.barrier();
    return cluster.leader === leader;
  }

  tryStep(limitMs: number): void {
    if (this.#isMatching) return;
    const { cluster, logger } = this.#parts;
    try {
      this.#trial.tryStep(limitMs);
    } catch (cause) {
      // The real migration first deletes a backlog of expired rows and completes the indexes, so a
      // trial that fails for either reason proves nothing. A follower that has failed before waits
      // for the leader to delete the backlog.
      const mustWait = this.#getController().trial.error !== null && !cluster.isLeader;
      const isCutShort = isExpiryBacklog(cause) ? !mustWait : this.#trial.lacksIndex(cause);
      if (!isCutShort) throw this.#createFailure(this.stored.version + 1, cause);
      logger.warn({ error: cause }, "Trial of the migration was cut short; assuming that it works");
    }
  }

  async prepareStep(): Promise<boolean | Error> {
    const target = this.stored.version + 1;
    if (this.#run?.version !== target) {
      this.#run = new MigrationRun(target, this.#parts);
      this.#position = undefined;
    }
    const [run, position] = [this.#run, this.#position];
    if (position === null) return true;
    const result = await this.#parts.executor.submit((tx) => {
      try {
        return run.prepare(tx, position);
      } catch (cause) {
        return this.#createFailure(target, cause);
      }
    });
    // This node has lost the leadership and won it again, and other code may have written rows.
    if (this.#run !== run) return false;
    if (result instanceof Error) {
      this.#run = null;
      return result;
    }
    this.#position = result;
    this.#needsConfirmation = position !== undefined && !this.stored.isMigrating;
    return result === null;
  }

  async step(context: StepContext): Promise<Error | null> {
    const { executor } = this.#parts;
    const signal = this.#preparing;
    const run = this.#position === null ? this.#run : null;
    if (this.#needsConfirmation && !(await context.confirm()))
      throw createUnavailableError("A majority of the voters no longer runs this version.");
    this.#needsConfirmation = false;
    while (run !== null && !signal.aborted) {
      const error = await executor.submit((tx) => this.#runStep(tx, run, context));
      if (error === null) return null;
      if (!isExpiryBacklog(error.cause)) {
        this.#run = null;
        return error;
      }
      await this.deleteBacklog(signal);
    }
    throw createNotLeaderError();
  }

  /** Logs the key of the row at which a migration has failed, which the error leaves out. */
  #createFailure(target: number, cause: unknown): StoreError {
    const row = RowError.findRow(cause);
    if (row !== undefined && !isSameValue(row, this.#loggedRow))
      this.#parts.logger.error({ version: target, ...row }, "Migration failed at a row");
    this.#loggedRow = row;
    return createMigrationError(target, cause);
  }

  /**
   * Deletes all expired rows. A scan fails if it has to skip too many of them, and the leader's
   * background deletion starts only once it serves. A migration or an `onElected` handler runs
   * before that, so one that hits this limit is run again after this method.
   */
  async deleteBacklog(signal: AbortSignal): Promise<void> {
    for (let hasMore = true; hasMore && !signal.aborted;)
      hasMore = await this.#parts.executor.submit(sweepRows);
  }

  #runStep(tx: Transaction, run: MigrationRun, { measure }: StepContext): StoreError | null {
    const stored = readSchema(tx.reader) as StoredSchema;
    const target = run.version;
    // The executor may run this again on a later state, which the run must not convert twice.
    if (stored.version !== target - 1) return null;
    const save = (cursor: unknown): void => {
      const progress =
        cursor === undefined ? { version: target } : { version: stored.version, cursor };
      const minCallerVersion = Math.min(this.#parts.definition.minCallerVersion, target);
      // A watch cannot resume from before `migratedAt`, because those changes have an older format.
      // A definition that still serves older callers declares that the format is unchanged.
      const migratedAt = minCallerVersion < target ? (stored.migratedAt ?? 0) : tx.revision;
      setSchema(tx, { ...progress, isMigrating: true, migratedAt, minCallerVersion });
    };
    try {
      measure((limitMs) => run.step(tx, stored.cursor, limitMs, save));
      return null;
    } catch (cause) {
      return this.#createFailure(target, cause);
    }
  }

  /** Records this release as the leader's, if the store is new or its schema matches this code. */
  #recordLeaderIfMatching(tx: Transaction): boolean {
    const { release } = this;
    const { version, minCallerVersion } = this.#parts.definition;
    const stored = readSchema(tx.reader);
    if (stored !== undefined && !isMatching(stored, version)) return false;
    // Skip the write if this release is already recorded. That is never so after a migration, whose
    // steps clear `leader`, so the write below always clears `isMigrating`.
    const isRecorded = isSameRelease(stored?.leader, release);
    if (isRecorded && stored?.minCallerVersion === minCallerVersion) return true;
    const migratedAt = stored?.migratedAt ?? 0;
    setSchema(tx, { version, minCallerVersion, migratedAt, leader: release });
    return true;
  }

  /** Resolves with whether the leader needs no further announcement. */
  async #announce(leader: NodeId, signal?: AbortSignal): Promise<boolean> {
    const { cluster, releaseGate, keepsNewerReleases } = this.#parts;
    const report = this.#createReport(this.#getController().code);
    const announcement = [report, releaseGate.manifest, keepsNewerReleases] as const;
    return cluster.service(codeService, leader).announce(announcement, signal && { signal });
  }

  #createReport(code: VoterCode): CodeReport {
    return { ...code, isBlocked: this.#getController().isBlocked };
  }

  #getController(): RolloutController {
    if (this.#controller !== undefined) return this.#controller;
    throw new CoreError("OCTOPII_UNAVAILABLE", "The node is starting.");
  }
}
