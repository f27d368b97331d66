import type { NodeId } from "@octopii/interfaces";
import type { PeerProgress, RaftStatus } from "../../core/input-output.ts";
import type { RaftError } from "../../errors.ts";
import type { Index } from "../../types.ts";
import { changeRejected, failure, timeoutError } from "../call-errors.ts";
import type { Waiter } from "./waiter.ts";

interface Learner {
  readonly id: NodeId;
  readonly waiter: Waiter<void>;
  round: number;
  roundStartedAt: number;
  /** The round ends when the learner has stored everything up to here. */
  roundTarget: Index;
  /**
   * The learner must also reach the leader's applied index at the start of the round. Requiring
   * more would fail when all state machines have a backlog.
   */
  applyTarget?: Index;
  /** How long the learner may make no progress; null if the caller set an overall deadline. */
  readonly idleTimeoutMs: number | null;
  deadline: number;
  matchIndex: Index;
  /** The index of the snapshot being sent; 0 for none. */
  pendingSnapshot: Index;
  /**
   * The heartbeat response count when the call started. Older progress reports may be from a
   * process that has since died.
   */
  heartbeatsBefore?: number;
  appliedIndex: Index;
  applySteps: number;
  /**
   * The highest values reported, and how often they decreased because of a restart or reordered
   * responses.
   */
  readonly best: { appliedIndex: Index; applySteps: number; regressions: number };
  failedSnapshots: number;
  /** Snapshots that were delivered, or whose partial transfer was lost. */
  usedSnapshots: number;
}

/**
 * Waits until learners are close enough to the leader to be promoted, since a lagging voter could
 * block commits. In each round the learner must reach the leader's log and applied index as of the
 * start of the round. It has caught up when a round takes at most an election timeout plus a
 * heartbeat interval. Source: thesis §4.2.1.
 */
export class CatchUp {
  readonly #maxRoundMs: number;
  readonly #maxRounds: number;
  #learners: Learner[] = [];

  constructor(maxRoundMs: number, maxRounds: number) {
    this.#maxRoundMs = maxRoundMs;
    this.#maxRounds = maxRounds;
  }

  get count(): number {
    return this.#learners.length;
  }

  /**
   * @param lastIndex - the leader's current last index.
   * @param idleTimeoutMs - how long the learner may make no progress; null to use the waiter's
   *   deadline.
   */
  add(
    id: NodeId,
    waiter: Waiter<void>,
    lastIndex: Index,
    now: number,
    idleTimeoutMs: number | null,
  ): void {
    this.#learners.push({
      id,
      waiter,
      round: 1,
      roundStartedAt: now,
      roundTarget: lastIndex,
      idleTimeoutMs,
      deadline: waiter.deadline,
      appliedIndex: 0,
      applySteps: 0,
      best: { appliedIndex: 0, applySteps: 0, regressions: 0 },
      matchIndex: 0,
      pendingSnapshot: 0,
      failedSnapshots: 0,
      usedSnapshots: 0,
    });
  }

  /** Resets the failure count, because the interrupted snapshot transfers made progress. */
  advanced(id: NodeId): void {
    for (const learner of this.#learners) if (learner.id === id) learner.failedSnapshots = 0;
  }

  /** Records that the learner lost a partially transferred snapshot. */
  setBack(id: NodeId): void {
    for (const learner of this.#learners) if (learner.id === id) learner.usedSnapshots++;
  }

  /** Checks every learner. Called in each turn that may have brought acknowledgements. */
  check(status: RaftStatus, now: number): void {
    for (const learner of this.#learners) this.#checkOne(learner, status, now);
    this.#learners = this.#learners.filter(({ waiter }) => !waiter.settled);
  }

  #checkOne(
    learner: Learner,
    { role, leaderId, progress, lastIndex, appliedIndex }: RaftStatus,
    now: number,
  ): void {
    const { id, waiter } = learner;
    if (role !== "leader") {
      const message =
        "Leadership was lost while the learner was catching up. It remains a learner; retry on the new leader.";
      return waiter.reject(failure("OCTOPII_RAFT_NOT_LEADER", message, { leaderId }));
    }
    const own = progress.find((peer) => peer.id === id);
    const reject = (message: string): void =>
      waiter.reject(changeRejected("catchUpFailed", message));
    if (own === undefined) return reject(`Node ${id} is no longer a member.`);
    this.#observe(learner, own, now);
    if (learner.failedSnapshots >= this.#maxRounds)
      return reject(
        `Failed to deliver a snapshot to node ${id} in ${learner.failedSnapshots} attempts. It remains a learner. See the logged warnings for the cause, fix it and retry.`,
      );
    if (learner.usedSnapshots > this.#maxRounds)
      return reject(
        `Node ${id} was sent ${learner.usedSnapshots} snapshots but could not catch up from any of them. It remains a learner. Raise trailingEntries and snapshotBytes, or retry under less load.`,
      );
    learner.applyTarget ??= appliedIndex;
    if (!hasEndedRound(learner, own, learner.applyTarget)) return;
    if (now - learner.roundStartedAt <= this.#maxRoundMs) return waiter.resolve();
    if (learner.round >= this.#maxRounds)
      return reject(
        `Node ${id} did not catch up with the leader in ${learner.round} rounds. It remains a learner. Retry under less load, or check its disk, network and state machine.`,
      );
    learner.round++;
    learner.roundStartedAt = now;
    learner.roundTarget = lastIndex;
    learner.applyTarget = appliedIndex;
  }

  #observe(
    learner: Learner,
    { matchIndex, nextIndex, pendingSnapshot, applyProgress: work, heartbeats = 0 }: PeerProgress,
    now: number,
  ): void {
    // After a successful transfer, nextIndex is beyond the snapshot.
    if (pendingSnapshot === 0 && nextIndex <= learner.pendingSnapshot) learner.failedSnapshots++;
    else if (learner.pendingSnapshot > 0 && pendingSnapshot !== learner.pendingSnapshot)
      learner.usedSnapshots++;
    const { appliedIndex = learner.appliedIndex, steps = learner.applySteps } = work ?? {};
    learner.heartbeatsBefore ??= heartbeats;
    const { best } = learner;
    if (appliedIndex < learner.appliedIndex || steps < learner.applySteps) best.regressions++;
    // A learner in a crash loop replays the same entries after each start, which would extend the
    // deadline forever. After too many regressions, only exceeding its best values is progress.
    const before = best.regressions < this.#maxRounds ? learner : best;
    const hasWorked = appliedIndex > before.appliedIndex || steps > before.applySteps;
    best.appliedIndex = Math.max(best.appliedIndex, appliedIndex);
    best.applySteps = Math.max(best.applySteps, steps);
    // Receiving more entries is not progress once only applying remains.
    const hasReceived = matchIndex > learner.matchIndex && learner.matchIndex < learner.roundTarget;
    // These values decrease after a restart.
    learner.appliedIndex = appliedIndex;
    learner.applySteps = steps;
    // A snapshot transfer counts as progress because it has its own stall timeout.
    const hasMoved = hasWorked || hasReceived || pendingSnapshot > 0;
    if (hasMoved && learner.idleTimeoutMs !== null) learner.deadline = now + learner.idleTimeoutMs;
    learner.matchIndex = matchIndex;
    learner.pendingSnapshot = pendingSnapshot;
  }

  expire(now: number): void {
    for (const { waiter, deadline } of this.#learners)
      if (deadline <= now) waiter.reject(timeoutError("catchUp"));
    this.#learners = this.#learners.filter(({ waiter }) => !waiter.settled);
  }

  rejectAll(error: RaftError): void {
    for (const { waiter } of this.#learners) waiter.reject(error);
    this.#learners = [];
  }
}

/**
 * Whether the learner has stored and applied the entries of this round. A node whose state machine
 * hangs or crashes still stores entries, but could never lead, so it must not be promoted. The
 * applied index counts only if it was reported after the call began, because the learner may have
 * restarted since an earlier report.
 */
function hasEndedRound(
  learner: Learner,
  { matchIndex, isLearner, heartbeats = 0, voteWaitsFor }: PeerProgress,
  applyTarget: Index,
): boolean {
  if (matchIndex < learner.roundTarget) return false;
  if (isLearner && voteWaitsFor !== undefined) return false;
  return (
    !isLearner || (heartbeats !== learner.heartbeatsBefore && learner.appliedIndex >= applyTarget)
  );
}
