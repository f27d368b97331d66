import {
  chooseLeaders,
  isNewer,
  isSameRelease,
  type Release,
  sleep,
  type VoterCode,
} from "@octopii/common";
import type { NodeEvent } from "@octopii/core";
import type { NodeId } from "@octopii/interfaces";
import { type Codec, defineService, type Service, type ServiceMethod, unary } from "@octopii/rpc";
import type { CheckedRows } from "../data/machine/checked-rows.js";
import { sweepRows } from "../data/tables/write-row.js";
import { isExpiryBacklog, StoreError } from "../definition/errors.js";
import type { Transaction } from "../execution/executor/transaction.js";
import { Announcer } from "./announcer.js";
import { maxHandovers, readHandovers, setHandovers, stableLeaderMs } from "./handovers.js";
import type { Manifest } from "./manifest.js";
import type { ManifestRecorder } from "./manifest-recorder.js";
import { MigrationCheck } from "./migration-check.js";
import { createMigrationError, MigrationRun } from "./migration-run.js";
import { formatRelease } from "./release.js";
import type { StoreParts } from "./store-parts.js";
import {
  getSchema,
  isMatching,
  readSchema,
  type StoredSchema,
  setSchema,
} from "./stored-schema.js";

export interface CodeReport extends VoterCode {
  /** Whether it has caught up with a leader, and is neither recovering nor closing. */
  readonly isReady: boolean;
  /** Whether it leads, and can neither serve nor migrate without an operator's help. */
  readonly isBlocked?: boolean;
  /** How long its trial of a migration step took. A node can become the leader before its own. */
  readonly trialMs?: number;
}

interface Parts extends StoreParts {
  readonly release: Release;
  readonly engine: CheckedRows;
}

type StepResult = "more" | "done" | MigrationRun | StoreError;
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
/** Polls before reporting `SCHEMA_MISMATCH`, so that a brief outage of a voter fails no calls. */
const minPollsBeforeMismatch = 4;
/** The delay before retrying a leadership transfer, because each attempt suspends commands. */
const transferBackoffMs = 5_000;
/** Shorter steps cannot cause an election, so they skip the round trips of an announced pause. */
const minPausedStepMs = 50;

/**
 * Moves leadership to the newest code that can use the stored data, and runs migrations.
 *
 * It transfers leadership after an election instead of restricting who may be elected, because the
 * only node with the whole log may have the wrong code. A serving leader hands over only to a newer
 * release. Releases are totally ordered, so handovers cannot form a cycle.
 *
 * A new leader calls `prepare`. If its version does not match the data, it polls the voters, and
 * then migrates, hands over or waits, as `chooseLeaders` decides. Once it serves, each follower
 * announces its code, and a newer one triggers a handover.
 *
 * A higher `release` of the same version may lead even if only one voter runs it. A higher
 * `version` needs a migration, which cannot be undone and leaves older code unable to serve, so it
 * waits until a majority of the voters runs it. Each step commits together with its cursor, and the
 * next leader continues from there.
 */
export class SchemaMigrator {
  readonly trial: MigrationCheck;
  readonly #parts: Parts;
  readonly #version: number;
  #migratesFrom: number;
  /** The last error of a migration on this leader. Cleared when it serves or passes a trial. */
  #migrationError: StoreError | null = null;
  /** The error that callers get while this leader cannot serve without an operator's help. */
  #blockingError: StoreError | null = null;
  readonly #announcer: Announcer;
  /** Aborted unless this node serves as the leader. */
  #leading = AbortSignal.abort();
  #isHandingOver = false;
  #hasCaughtUp = false;
  #isClosing = false;
  #reportedRelease: string | null = null;

  constructor(parts: StoreParts, recorder: ManifestRecorder) {
    const { definition, cluster, scheduler } = parts;
    const { machine, reads, releaseGate, keepsNewerReleases } = parts;
    const { release } = releaseGate;
    const engine = machine.rows;
    this.#parts = { ...parts, release, engine };
    this.trial = new MigrationCheck(parts);
    this.#version = definition.version;
    this.#migratesFrom = definition.version;
    while (definition.migrations[this.#migratesFrom] !== undefined) this.#migratesFrom--;
    cluster.serve(codeService, {
      schema: () => this.#report(),
      announce: async ([report, manifest, keepsNewer]) => {
        if (this.#leading.aborted) return false;
        await recorder.record(report.id, manifest, keepsNewer);
        return this.#receive(report);
      },
    });
    this.#announcer = new Announcer(cluster.id, scheduler, async (leaderId, signal) => {
      // Catch up before announcing. If a lagging node became the leader, calls would wait for it.
      if (!this.#hasCaughtUp) await reads.barrier({ signal });
      this.#hasCaughtUp = true;
      this.trial.checkVersion();
      const announcement = [this.#report(), releaseGate.manifest, keepsNewerReleases] as const;
      const isDone = await cluster
        .service(codeService, leaderId)
        .announce(announcement, { signal });
      if (this.trial.isDue && !(await this.#isMigratingOn(leaderId, signal))) {
        // A step keeps only the indexes that a recorded manifest of its version declares, so the
        // trial waits until this node has applied its own.
        await reads.barrier({ signal });
        if (!signal.aborted) this.#runTrial();
      }
      return isDone;
    });
  }

  observe(event: NodeEvent): void {
    this.#announcer.observe(event);
  }

  /**
   * Stops announcing this node's release. On a leader, also resets the release's handover count, so
   * that a clean shutdown is not counted as a crash.
   */
  close(): Promise<void> {
    this.#isClosing = true;
    this.#announcer.close();
    return this.#clearHandovers();
  }

  /** Whether the stored schema version is that of this node's code, with no partial migration. */
  get isMatching(): boolean {
    const stored = readSchema(this.#parts.engine);
    return stored === undefined || isMatching(stored, this.#version);
  }

  /**
   * Returns why this leader cannot serve, or null if the schema is not the reason. Callers retry
   * `UNAVAILABLE`; the other errors need an operator.
   */
  explain(): StoreError | null {
    if (this.#blockingError !== null || this.isMatching) return this.#blockingError;
    const message = `The store is waiting for a migration, or for a leader whose code matches the stored schema. This node runs version ${this.#version}.`;
    return new StoreError("OCTOPII_UNAVAILABLE", message);
  }

  /** Why a deploy is blocked here, or null. Omits a migration's error, which may quote rows. */
  describeObstacle(): string | null {
    const mismatch = this.#migrationError === null ? this.#blockingError?.message : undefined;
    return mismatch ?? this.trial.describeObstacle();
  }

  /**
   * Whether the leader runs the real migration to this node's version, or is about to. That
   * replaces the trial, because a step may end its process despite the guard, and only leaders
   * count such crashes.
   */
  async #isMigratingOn(leaderId: NodeId, signal: AbortSignal): Promise<boolean> {
    const service = this.#parts.cluster.service(codeService, leaderId);
    const { version, isBlocked } = await service.schema(null, { signal });
    return version === this.#version && isBlocked === false;
  }

  #runTrial(): void {
    this.trial.run();
    // A step that failed for the log has now passed, so this node may be chosen to migrate again.
    if (this.trial.canUseState) this.#migrationError = null;
  }

  /**
   * Prepares a new leader: migrates the data, or hands over to a voter whose code can use it.
   * @param onMatch - Runs in the transaction that finds that the stored schema matches this code.
   * @returns The result of `onMatch`, or null if `signal` aborts first.
   */
  async prepare<T>(signal: AbortSignal, onMatch: (tx: Transaction) => T): Promise<T | null> {
    const { engine, executor, release } = this.#parts;
    try {
      // The previous leader had newer code, which clients may already depend on. Before serving,
      // try to hand over to another voter that has it.
      const last = readSchema(engine)?.leader;
      if (last !== undefined && this.isMatching && isNewer(last, release))
        await this.#handOver(signal);
      for (let polls = 0; !signal.aborted; polls++) {
        // Read the schema in a transaction. A new leader may not have applied all earlier entries,
        // and the executor runs a transaction again if it read an outdated state.
        const stored = await executor.submit(
          (tx) => this.#recordLeaderIfMatching(tx) ?? { result: onMatch(tx) },
        );
        if ("result" in stored) return stored.result;
        const reports = await this.#poll(signal);
        const leaders = this.#choose(stored, reports);
        if (leaders.some(({ id }) => id === this.#parts.cluster.id)) {
          const trialMs = Math.max(...leaders.map((one) => one.trialMs ?? 0));
          if (await this.#migrate(trialMs, signal)) continue;
          // Fail calls only if this node (`reports[0]`) had failed before and was chosen again.
          // After its first failure, the next poll may find another node that can serve.
          if (reports[0]?.hasFailed) this.#blockingError = this.#migrationError;
        } else if (leaders.length > 0) await this.#transfer(leaders, signal);
        else if (polls >= minPollsBeforeMismatch) this.#reportMismatch(stored, reports);
        if (!signal.aborted && this.#blockingError !== null) this.#runTrial();
        await this.#sleep(signal);
      }
      return null;
    } finally {
      this.#blockingError = null;
    }
  }

  /** Accepts announcements until `signal` aborts. */
  lead(signal: AbortSignal): void {
    const { engine, release, scheduler } = this.#parts;
    this.#migrationError = null;
    this.#hasCaughtUp = true;
    this.trial.checkVersion();
    this.#leading = signal;
    if (engine.readIfIntact(() => readHandovers(engine, release)))
      void sleep(scheduler, stableLeaderMs, signal).then(() =>
        signal.aborted ? undefined : this.#clearHandovers(),
      );
  }

  async #clearHandovers(): Promise<void> {
    const { engine, executor, release } = this.#parts;
    if (this.#leading.aborted) return;
    if (!engine.readIfIntact(() => readHandovers(engine, release))) return;
    // This fails if the leadership ends first. The count then keeps its value until the next reset.
    await executor.submit((tx) => setHandovers(tx, release, 0)).catch(() => undefined);
  }

  /**
   * Hands over if a follower has announced newer code. Returns false to make the follower repeat
   * its announcement, which is how a handover is retried.
   */
  async #receive(report: CodeReport): Promise<boolean> {
    const { release, scheduler } = this.#parts;
    const signal = this.#leading;
    if (signal.aborted) return false;
    if (!isNewer(report, release)) return true;
    if (this.#isHandingOver || report.hasFailed) return false;
    this.#isHandingOver = true;
    try {
      if (await this.#handOver(signal)) await sleep(scheduler, transferBackoffMs, signal);
    } finally {
      this.#isHandingOver = false;
    }
    return false;
  }

  /** Transfers leadership if a voter has newer code that can lead. Returns whether it tried. */
  async #handOver(signal: AbortSignal): Promise<boolean> {
    const { engine, executor, release } = this.#parts;
    const newer = this.#choose({ version: this.#version }, await this.#poll(signal)).filter(
      (one) => one.isReady && isNewer(one, release) && this.#hasHandoversLeft(one),
    );
    const newest = newer.filter((one) => !newer.some((other) => isNewer(other, one)));
    const [target] = newest;
    if (target === undefined || signal.aborted || this.#isClosing) return false;
    // Commit the count before the transfer, because the target may crash as soon as it leads. If
    // this node still leads afterwards, the transfer failed, and the count is restored.
    const count = readHandovers(engine, target);
    await executor.submit((tx) => setHandovers(tx, target, count + 1));
    await this.#transfer(newest, signal);
    if (!signal.aborted) await executor.submit((tx) => setHandovers(tx, target, count));
    return true;
  }

  /** Whether a release is below `maxHandovers`. Logs an error once if it is not. */
  #hasHandoversLeft(report: CodeReport): boolean {
    const { engine, logger } = this.#parts;
    const handovers = readHandovers(engine, report);
    if (handovers < maxHandovers) return true;
    const release = formatRelease(report);
    if (this.#reportedRelease !== release)
      logger.error(
        { target: report.id, release, handovers },
        "Newer release keeps losing the leadership; fix it or roll it back",
      );
    this.#reportedRelease = release;
    return false;
  }

  /**
   * If the store is new or its schema matches this code, records this release as the leader's and
   * returns null. Otherwise returns the stored schema.
   */
  #recordLeaderIfMatching(tx: Transaction): StoredSchema | null {
    const { release, definition } = this.#parts;
    const stored = getSchema(tx);
    if (stored !== undefined && !isMatching(stored, this.#version)) return stored;
    const { version, minCallerVersion } = definition;
    // Skip the write if this release is already recorded. That is never so after a migration, whose
    // steps clear `leader`, so the write below always clears `isMigrating`.
    const isRecorded = isSameRelease(stored?.leader, release);
    if (isRecorded && stored?.minCallerVersion === minCallerVersion) return null;
    setSchema(tx, {
      version,
      minCallerVersion,
      migratedAt: stored?.migratedAt ?? 0,
      leader: release,
    });
    return null;
  }

  /** Runs the remaining steps, and returns false if one throws. */
  async #migrate(trialMs: number, signal: AbortSignal): Promise<boolean> {
    const { logger } = this.#parts;
    if (this.#migrationError !== null && this.trial.isBackingOff) return false;
    if (this.#migrationError === null) logger.info({ version: this.#version }, "Migration started");
    let run: MigrationRun | undefined;
    while (!signal.aborted) {
      const result = await this.#submitStep(run, trialMs);
      if (result === null) {
        await this.#sleep(signal);
        continue;
      }
      if (result instanceof MigrationRun) {
        run = result;
        continue;
      }
      if (result === "done") logger.info({ version: this.#version }, "Migration finished");
      if (result === "done") break;
      if (result === "more") {
        this.#blockingError = null;
        this.trial.recordSuccess();
      } else if (isExpiryBacklog(result.cause)) await this.deleteBacklog(signal);
      else {
        this.trial.recordFailure(result, run?.longestMs ?? 0);
        this.#migrationError = result;
        return false;
      }
    }
    return true;
  }

  /**
   * Commits the next step. A slow step would depose this leader before it could commit, and so
   * would each repetition. The leader therefore announces a pause if it expects a slow step.
   * @returns Null if no majority has accepted the pause. The caller then retries with the same
   *   `run`, because a new one would count as a crash.
   */
  async #submitStep(run: MigrationRun | undefined, trialMs: number): Promise<StepResult | null> {
    const { cluster, executor } = this.#parts;
    let hasStarted = false;
    const submit = (): Promise<StepResult> => {
      hasStarted = true;
      return executor.submit((tx) => this.#step(tx, run));
    };
    const expectedMs = run === undefined ? 0 : this.#estimateStepMs(run, trialMs);
    if (expectedMs < minPausedStepMs) return submit();
    try {
      return await cluster.runWithPause(expectedMs, submit);
    } catch (error) {
      if (hasStarted) throw error;
      return null;
    }
  }

  /**
   * A pause delays the replacement of a leader that is lost silently, so it follows the measured
   * steps. A step that takes far longer deposes this leader, and the next one expects the limit.
   */
  #estimateStepMs(run: MigrationRun, trialMs: number): number {
    const { runMs } = this.#parts.cluster.migrationLimits;
    if (run.longestMs !== null) return run.longestMs;
    return run.isResumed ? runMs : trialMs;
  }

  /**
   * Deletes all expired rows. A scan fails if it has to skip too many of them, and the leader's
   * background deletion starts only once it serves. A migration or an `onElected` handler runs
   * before that, so one that hits this limit is run again after this method.
   */
  async deleteBacklog(signal: AbortSignal): Promise<void> {
    for (let hasMore = true; hasMore && !signal.aborted; )
      hasMore = await this.#parts.executor.submit(sweepRows);
  }

  /**
   * Runs one step of `run`. If `run` is missing or has finished its version, returns a new run for
   * the next version instead, which the caller passes to the next call.
   */
  #step(tx: Transaction, run?: MigrationRun): StepResult {
    const { definition, cluster } = this.#parts;
    const stored = getSchema(tx) as StoredSchema;
    const target = stored.version + 1;
    if (definition.migrations[target] === undefined) return "done";
    if (run?.version !== target)
      return new MigrationRun(tx, target, this.#parts, cluster.migrationLimits.runMs);
    try {
      run.step(tx, stored.cursor, (cursor) => {
        const progress =
          cursor === undefined ? { version: target } : { version: stored.version, cursor };
        const minCallerVersion = Math.min(definition.minCallerVersion, target);
        // A watch cannot resume from before `migratedAt`, because those changes have an older
        // format. A definition that still serves older callers declares that the format is
        // unchanged.
        const migratedAt = minCallerVersion < target ? (stored.migratedAt ?? 0) : tx.revision;
        setSchema(tx, { ...progress, isMigrating: true, migratedAt, minCallerVersion });
      });
      return "more";
    } catch (cause) {
      return createMigrationError(target, cause);
    }
  }

  #report(): CodeReport {
    const { cluster, release } = this.#parts;
    const { isRecovering, halted } = cluster.status();
    return {
      ...release,
      id: cluster.id,
      migratesFrom: this.#migratesFrom,
      hasFailed: this.#migrationError !== null,
      trialMs: this.trial.durationMs,
      isBlocked: this.#blockingError !== null,
      isReady: this.#hasCaughtUp && !this.#isClosing && !isRecovering && halted === null,
    };
  }

  #getVoters(): number[] {
    const members = this.#parts.cluster.status().members;
    return members.filter(({ membership }) => membership !== "learner").map(({ id }) => id);
  }

  /** Returns the reports of this node and of the other voters that respond, in that order. */
  async #poll(signal: AbortSignal): Promise<CodeReport[]> {
    const { cluster } = this.#parts;
    const calls = this.#getVoters()
      .filter((id) => id !== cluster.id)
      .map(async (id) =>
        cluster.service(codeService, id).schema(null, { timeoutMs: pollMs, signal }),
      );
    const results = await Promise.allSettled(calls);
    return [
      this.#report(),
      ...results.flatMap((one) => (one.status === "fulfilled" ? [one.value] : [])),
    ];
  }

  #choose(stored: StoredSchema, reports: CodeReport[]): CodeReport[] {
    return chooseLeaders(stored, reports, this.#getVoters().length);
  }

  async #transfer(leaders: CodeReport[], signal: AbortSignal): Promise<void> {
    const { cluster, logger } = this.#parts;
    if (signal.aborted) return;
    this.#blockingError = null;
    const find = (voter: NodeId): CodeReport | undefined => leaders.find(({ id }) => id === voter);
    await cluster.handOver(
      (voter) => !signal.aborted && find(voter) !== undefined,
      (target) => {
        const { version, number: release } = find(target) as CodeReport;
        logger.info({ target, version, release }, "Transferring leadership to another release");
      },
    );
  }

  #reportMismatch(stored: StoredSchema, reports: CodeReport[]): void {
    const versions = reports
      .map(({ id, version }) => `node ${id} runs version ${version}`)
      .join(", ");
    const state = stored.cursor === undefined ? "" : `, partly migrated to ${stored.version + 1}`;
    const message = `No reachable voter can use the stored data, which has schema version ${stored.version}${state}: ${versions}. ${getRemedy(stored, reports)}`;
    if (message === this.#blockingError?.message) return;
    const details = { storedVersion: stored.version };
    this.#blockingError = new StoreError("OCTOPII_SCHEMA_MISMATCH", message, { details });
    this.#parts.logger.error({ error: this.#blockingError }, "Schema version mismatch");
  }

  #sleep(signal: AbortSignal): Promise<void> {
    return sleep(this.#parts.scheduler, pollMs, signal);
  }
}

function getRemedy(stored: StoredSchema, reports: CodeReport[]): string {
  const newer = reports.filter(({ version }) => version > stored.version);
  const incomplete = newer.find(({ migratesFrom }) => migratesFrom > stored.version);
  if (incomplete !== undefined)
    return `The code of node ${incomplete.id} has no migrations[${incomplete.migratesFrom}]. Add it and deploy again.`;
  if (newer.length > 0) return "Deploy the same new version on a majority of the voters.";
  const needed = stored.version + (stored.cursor === undefined ? 0 : 1);
  return `A migration cannot be undone. Deploy version ${needed} or later.`;
}
