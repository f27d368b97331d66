import type { NodeId } from "@octopii/interfaces";
import type { PeerProgress, RaftStatus } from "../../core/input-output.js";
import { RaftError } from "../../errors.js";
import type { Index } from "../../types.js";
import { timeoutError } from "../refusals.js";
import type { Waiter } from "./waiter.js";

interface Learner {
  readonly id: NodeId;
  readonly waiter: Waiter<void>;
  round: number;
  roundStartedAt: number;
  /** The round is over when the learner holds everything up to here. */
  roundTarget: Index;
  /** And has applied what the leader had when the round began: no more can be asked where all state machines have a backlog. */
  applyTarget?: Index;
  /** How long it may stand still; null where the caller has set a deadline for all of it. */
  readonly patienceMs: number | null;
  deadline: number;
  matchIndex: Index;
  /** The snapshot that is on its way to it; 0 for none. */
  pendingSnapshot: Index;
  /** How many heartbeats it had answered when the call began: what is known from then may be of one that has died since. */
  heartbeatsBefore?: number;
  appliedIndex: Index;
  workSteps: number;
  /** The most that it has ever told of each, and how often it has told of less than the time before: it restarts, or answers overtake each other. */
  readonly best: { appliedIndex: Index; workSteps: number; relapses: number };
  failedSnapshots: number;
  /** Snapshots that have reached it, or of which a part has in vain. */
  spentSnapshots: number;
}

/**
 * Waits until learners are close enough to the leader to be given a vote: until a round, in which a learner comes to where the leader's log and state
 * machine were when the round began, takes no more than an election timeout and a heartbeat.
 * A voter that lags by more could leave the group unable to commit.
 * Source: thesis §4.2.1.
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
   * @param lastIndex - of the leader's log, now.
   * @param patienceMs - how long it may stand still, however long all of it takes; null for the waiter's deadline.
   */
  add(
    id: NodeId,
    waiter: Waiter<void>,
    lastIndex: Index,
    now: number,
    patienceMs: number | null,
  ): void {
    const round = { round: 1, roundStartedAt: now, roundTarget: lastIndex };
    const seen = {
      appliedIndex: 0,
      workSteps: 0,
      best: { appliedIndex: 0, workSteps: 0, relapses: 0 },
      matchIndex: 0,
      pendingSnapshot: 0,
      failedSnapshots: 0,
      spentSnapshots: 0,
    };
    this.#learners.push({ id, waiter, ...round, patienceMs, deadline: waiter.deadline, ...seen });
  }

  /** The snapshots that failed so far were not in vain. */
  advanced(id: NodeId): void {
    for (const learner of this.#learners) if (learner.id === id) learner.failedSnapshots = 0;
  }

  /** They were, after all. */
  setBack(id: NodeId): void {
    for (const learner of this.#learners) if (learner.id === id) learner.spentSnapshots++;
  }

  /** Called with every turn in which acknowledgements may have come. */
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
        "Leadership was lost while the learner caught up; it stays a learner: ask the new leader.";
      return waiter.reject(
        new RaftError("OCTOPII_RAFT_NOT_LEADER", message, {
          outcome: "failed",
          details: { leaderId },
        }),
      );
    }
    const own = progress.find((peer) => peer.id === id);
    if (own === undefined) return waiter.reject(catchUpFailed(`Node ${id} is no member any more.`));
    this.#observe(learner, own, now);
    if (learner.failedSnapshots >= this.#maxRounds) {
      const what = `No snapshot could be delivered to node ${id} in ${learner.failedSnapshots} attempts; it stays a learner.`;
      return waiter.reject(
        catchUpFailed(`${what} The warnings in the log say why; call again when that is mended.`),
      );
    }
    if (learner.spentSnapshots > this.#maxRounds) {
      const what = `Node ${id} was sent ${learner.spentSnapshots} snapshots, and could go on from none; it stays a learner.`;
      return waiter.reject(
        catchUpFailed(`${what} Raise maxCatchUpBytes, or call again when there is less load.`),
      );
    }
    learner.applyTarget ??= appliedIndex;
    if (!hasEndedRound(learner, own, learner.applyTarget)) return;
    if (now - learner.roundStartedAt <= this.#maxRoundMs) return waiter.resolve();
    if (learner.round >= this.#maxRounds) {
      const what = `Node ${id} did not catch up with the leader in ${learner.round} rounds; it stays a learner.`;
      return waiter.reject(
        catchUpFailed(
          `${what} Try again when there is less load, or see to its disk, network and state machine.`,
        ),
      );
    }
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
    // It was to go on from behind the snapshot.
    if (pendingSnapshot === 0 && nextIndex <= learner.pendingSnapshot) learner.failedSnapshots++;
    else if (learner.pendingSnapshot > 0 && pendingSnapshot !== learner.pendingSnapshot)
      learner.spentSnapshots++;
    const { appliedIndex = learner.appliedIndex, steps = learner.workSteps } = work ?? {};
    learner.heartbeatsBefore ??= heartbeats;
    const { best } = learner;
    if (appliedIndex < learner.appliedIndex || steps < learner.workSteps) best.relapses++;
    // One that crashes at the same place again and again works all the time, and gets nowhere.
    const before = best.relapses < this.#maxRounds ? learner : best;
    const hasWorked = appliedIndex > before.appliedIndex || steps > before.workSteps;
    best.appliedIndex = Math.max(best.appliedIndex, appliedIndex);
    best.workSteps = Math.max(best.workSteps, steps);
    // More entries are no progress of one that lacks only their applying.
    const hasReceived = matchIndex > learner.matchIndex && learner.matchIndex < learner.roundTarget;
    // After a restart it has less than before.
    learner.appliedIndex = appliedIndex;
    learner.workSteps = steps;
    // A transfer that stands still is given up by whoever sends it.
    const hasMoved = hasWorked || hasReceived || pendingSnapshot > 0;
    if (hasMoved && learner.patienceMs !== null) learner.deadline = now + learner.patienceMs;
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

/** To hold the log is not enough: until it has applied it, it cannot lead, and nobody knows whether it ever will. */
function hasEndedRound(
  learner: Learner,
  { matchIndex, isLearner, heartbeats = 0 }: PeerProgress,
  applyTarget: Index,
): boolean {
  if (matchIndex < learner.roundTarget) return false;
  return (
    !isLearner || (heartbeats !== learner.heartbeatsBefore && learner.appliedIndex >= applyTarget)
  );
}

function catchUpFailed(message: string): RaftError {
  return new RaftError("OCTOPII_RAFT_CATCH_UP_FAILED", message, { outcome: "failed" });
}
