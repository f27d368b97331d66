import { getErrorMessage, objectOrEmpty } from "@octopii/common";
import type { RaftGroup } from "../../replication/raft-group.js";
import type { CoreError } from "../../types/errors.js";
import type { ExecutorHooks } from "../../types/executor-hooks.js";
import type { HandoverSettings } from "./handover.js";
import { getMigrationLimits } from "./leader-pause.js";

/** How often a failed migration is tried again, since a command may have corrected the data. */
const retryIntervalMs = 10_000;
/** A trial blocks its node, so a slow one is repeated only after this many times its duration. */
const backoffFactor = 10;

/**
 * Checks that the code of a starting node can use the state of its typed machine, or migrate a copy
 * of it. The node is not ready before that, so a rolling deploy of a faulty migration, or a
 * rollback past a migration, stops at its first node.
 *
 * The trial never waits for the real migration, which needs the deploy to reach a majority. An old
 * node that has passed stays ready after that migration, because an orchestrator may wait for it to
 * be ready before replacing it.
 */
export class MigrationCheck {
  /** The longest time for which a migration has blocked this node, in a trial or as the leader. */
  longestMs = 0;
  /** The sum of those times. */
  totalMs = 0;
  readonly #context: HandoverSettings;
  readonly #group: RaftGroup;
  readonly #hooks: ExecutorHooks;
  #hasPassed = false;
  /**
   * A slow trial leaves this node behind, and perhaps disconnected. If it were ready before it has
   * caught up, the deploy would stop the next node, and the rest would lack a quorum.
   */
  #isBehind = false;
  #failure: {
    readonly error: CoreError;
    readonly stateVersion: number;
    readonly retryAt: number;
  } | null = null;

  constructor(context: HandoverSettings, group: RaftGroup, hooks: ExecutorHooks) {
    this.#context = context;
    this.#group = group;
    this.#hooks = hooks;
  }

  get hasPassed(): boolean {
    return this.#hasPassed && !this.#isBehind;
  }

  /** Whether this node has failed to convert the current version of the state. */
  get hasMigrationFailed(): boolean {
    return this.#failure?.stateVersion === this.#hooks.stateVersion;
  }

  /**
   * Describes the failure for an alarm. The application's own error may quote the state, which an
   * alarm must not reveal. Only the message of an exceeded limit is therefore repeated.
   */
  describeFailure(): string {
    const error = this.#failure?.error;
    if (objectOrEmpty(error?.details).exceedsLimit === true) return getErrorMessage(error);
    return `The migration to version ${this.#hooks.release.version} failed and changed nothing. See "Migration failed" in this node's log. Deploy a corrected migration, or roll back.`;
  }

  /** Runs the trial if it is due. It never rejects. */
  async run(): Promise<void> {
    const { raft, stateMachine } = this.#group;
    const wasBehind = this.#isBehind;
    if (!(wasBehind || this.#isDue()) || raft.leaderId === 0) return;
    // A node that replays its log passes through old versions, which rolled-back code could use.
    const timeoutMs = this.#context.config.electionTimeoutMs;
    const index = await raft.readIndex({ timeoutMs }).catch(() => null);
    if (wasBehind && index !== null) this.#isBehind = false;
    if (index === null || !stateMachine.canQuery || !this.#isDue()) return;
    try {
      // This also finds code that declares another kind of state without a new version.
      this.measure("trialMs", (limitMs) => this.#hooks.tryMigration(limitMs));
      this.#hasPassed = true;
      this.#isBehind = this.longestMs > timeoutMs;
      this.#failure = null;
    } catch (error) {
      this.recordFailure(error as CoreError);
    }
  }

  /** Calls `migrate` with the named time limit, and records how long it blocks. */
  measure<Result>(limit: "trialMs" | "runMs", migrate: (limitMs: number) => Result): Result {
    const { clock } = this.#context.dependencies;
    const limitMs = getMigrationLimits(this.#context.config.requestTimeoutMs)[limit];
    const startedAt = clock.now();
    try {
      return migrate(limitMs);
    } finally {
      const elapsedMs = clock.now() - startedAt;
      // Only a suspended process exceeds the limit, and that says nothing about the next run.
      this.longestMs = Math.max(this.longestMs, Math.min(elapsedMs, limitMs));
      this.totalMs += elapsedMs;
    }
  }

  /** Takes the error of a migration, whether it ran on a copy or for the log. */
  recordFailure(error: CoreError): void {
    const { clock, logger } = this.#context.dependencies;
    if (error.message !== this.#failure?.error.message)
      logger.error({ error, stack: objectOrEmpty(error.cause).stack }, "Migration failed");
    this.#hasPassed = false;
    this.#failure = {
      error,
      stateVersion: this.#hooks.stateVersion,
      retryAt: clock.now() + Math.max(retryIntervalMs, backoffFactor * this.longestMs),
    };
  }

  #isDue(): boolean {
    if (this.#hasPassed || this.#hooks.stateVersion > this.#hooks.release.version) return false;
    if (this.#failure === null || !this.hasMigrationFailed) return true;
    return this.#context.dependencies.clock.now() >= this.#failure.retryAt;
  }
}
