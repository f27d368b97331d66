import { getErrorMessage, objectOrEmpty } from "@octopii/common";
import type { NodeParts } from "../../context/node-parts.ts";
import type { Rollout } from "../../types/rollout.ts";
import { isMatching } from "./choose-leaders.ts";
import { getMigrationLimits } from "./leader-pause.ts";

/** How often a failed migration is tried again, since a command may have corrected the data. */
const retryIntervalMs = 10_000;
/** A trial blocks its node, so a slow one is repeated only after this many times its duration. */
const backoffFactor = 10;

/**
 * Checks that the code of a starting node can use the state, or run the next step of its migration
 * on a copy. The node is not ready before that, so a rolling deploy of a faulty migration, or a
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
  /** Why the last trial could not even start, or null. See {@link describeGap}. */
  gap: string | null = null;
  readonly #node: NodeParts;
  readonly #rollout: Rollout;
  readonly #isRedundant: () => boolean;
  #hasPassed = false;
  /**
   * A slow trial leaves this node behind, and perhaps disconnected. If it were ready before it has
   * caught up, the deploy would stop the next node, and the rest would lack a quorum.
   */
  #isBehind = false;
  #failure: {
    readonly error: Error;
    readonly stateVersion: number;
    readonly retryAt: number;
  } | null = null;

  /** @param isRedundant - Whether the real migration follows at once, and replaces the trial. */
  constructor(node: NodeParts, rollout: Rollout, isRedundant: () => boolean) {
    this.#node = node;
    this.#rollout = rollout;
    this.#isRedundant = isRedundant;
  }

  get hasPassed(): boolean {
    return this.#hasPassed && !this.#isBehind;
  }

  get error(): Error | null {
    const failure = this.#failure;
    return failure?.stateVersion === this.#rollout.stored.version ? failure.error : null;
  }

  /**
   * Describes the failure for an alarm. The application's own error may quote the state, which an
   * alarm must not reveal. Only the message of an exceeded limit is therefore repeated.
   */
  describeFailure(): string {
    const { error } = this;
    const { release, stored } = this.#rollout;
    if (objectOrEmpty(objectOrEmpty(error).details).exceedsLimit) return getErrorMessage(error);
    const remedy = stored.isMigrating ? "which continues at the failed step" : "or roll back";
    return `The migration to version ${release.version} failed. See "Migration failed" in this node's log. Deploy a corrected migration, ${remedy}.`;
  }

  /** Says why no migration leads from the stored version to this code's, or returns null. */
  describeGap(): string | null {
    const { release, stored, migratesFrom } = this.#rollout;
    const isPartial = stored.cursor !== undefined;
    const needed = stored.version + (isPartial ? 1 : 0);
    if (needed > release.version)
      return `The state is ${isPartial ? "partly " : ""}migrated to version ${needed}, but this node runs version ${release.version}. A migration cannot be undone. Deploy version ${needed} or later.`;
    if (migratesFrom <= stored.version) return null;
    return `The state has version ${stored.version}, and this node's code has no migrations[${migratesFrom}]. Add it and deploy again.`;
  }

  /** Runs the trial if it is due. It never rejects. */
  async run(): Promise<void> {
    const { raft, stateMachine } = this.#node.group;
    const rollout = this.#rollout;
    const wasBehind = this.#isBehind;
    if (!(wasBehind || this.#isDue()) || raft.leaderId === 0) return;
    // A node that replays its log passes through old versions, which rolled-back code could use.
    const timeoutMs = this.#node.config.electionTimeoutMs;
    const index = await raft.readIndex({ timeoutMs }).catch(() => null);
    if (wasBehind && index !== null) this.#isBehind = false;
    if (index === null) return;
    // Reading the stored version can reveal damage, so it precedes the check of the state machine.
    const gap = this.describeGap();
    if (!stateMachine.canQuery || !this.#isDue()) return;
    this.gap = gap;
    if (gap !== null) return;
    // A node that has failed does not migrate, so only a trial can clear its failure.
    if (this.#failure === null && this.#isRedundant()) return;
    if (rollout.mayTry !== undefined && !isMatching(rollout.stored, rollout.release.version)) {
      const mayTry = await rollout.mayTry().catch(() => false);
      if (!mayTry || !stateMachine.canQuery || !this.#isDue() || this.describeGap()) return;
    }
    try {
      this.measure("trialMs", (limitMs) => rollout.tryStep(limitMs));
      this.#isBehind = this.longestMs > timeoutMs;
      this.recordSuccess();
    } catch (error) {
      this.recordFailure(error as Error);
    }
  }

  /** Calls `migrate` with the named time limit, and records how long it blocks. */
  measure<Result>(limit: "trialMs" | "runMs", migrate: (limitMs: number) => Result): Result {
    const { clock } = this.#node;
    const limitMs = getMigrationLimits(this.#node.config.requestTimeoutMs)[limit];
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

  /** A step that has committed also counts as a passed trial. */
  recordSuccess(): void {
    this.#hasPassed = true;
    this.#failure = null;
    this.gap = null;
  }

  /** Takes the error of a step, whether it ran on a copy or for the log. */
  recordFailure(error: Error): void {
    const { clock, logger } = this.#node;
    if (error.message !== this.#failure?.error.message)
      logger.error({ error, stack: objectOrEmpty(error.cause).stack }, "Migration failed");
    this.#hasPassed = false;
    this.#failure = {
      error,
      stateVersion: this.#rollout.stored.version,
      retryAt: clock.now() + Math.max(retryIntervalMs, backoffFactor * this.longestMs),
    };
  }

  #isDue(): boolean {
    if (this.#hasPassed) return false;
    if (this.#failure === null || this.error === null) return true;
    return this.#node.clock.now() >= this.#failure.retryAt;
  }
}
