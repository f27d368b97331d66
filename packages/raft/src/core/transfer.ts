import type { NodeId } from "@octopii/interfaces";
import type { RaftState } from "./raft-state.ts";
import { sendAllDue } from "./send.ts";

/**
 * Starts a leadership transfer. It ends when the target is elected, or after an election timeout.
 * Source: thesis §3.10.
 */
export function transferLeadership(raft: RaftState, target: NodeId): void {
  if (raft.role !== "leader") return;
  const { currentTerm: term } = raft;
  const progress = raft.getProgress(target);
  if (
    target === raft.id ||
    progress === undefined ||
    progress.isAwaitingVote ||
    !raft.isConfiguredVoter(target)
  ) {
    return raft.trace({ type: "transfer", phase: "rejected", term, target });
  }
  if (raft.transferTarget === target)
    return raft.trace({ type: "transfer", phase: "repeated", term, target });
  if (raft.transferTarget !== 0)
    raft.trace({ type: "transfer", phase: "replaced", term, target: raft.transferTarget });
  raft.trace({ type: "transfer", phase: "started", term, target });
  raft.transferElapsedTicks = 0;
  raft.transferTarget = target;
  if (progress.matchIndex === raft.log.lastIndex) sendTimeoutNow(raft, target);
  else raft.scheduleSend(progress, "always");
}

/**
 * Aborts a transfer that timed out or whose target is no longer a voter. Proposals are accepted
 * again.
 */
export function abortTransfer(raft: RaftState): void {
  if (raft.transferTarget === 0) return;
  raft.trace({
    type: "transfer",
    phase: "aborted",
    term: raft.currentTerm,
    target: raft.transferTarget,
  });
  raft.transferTarget = 0;
}

/** Whether a member's directory has the whole log and its vote. */
export function canTakeOver(raft: RaftState, id: NodeId): boolean {
  const progress = raft.getProgress(id);
  return progress?.matchIndex === raft.log.lastIndex && !progress.isAwaitingVote;
}

/** Sends TimeoutNow if the transfer target has caught up. */
export function continueTransfer(raft: RaftState, target: NodeId): void {
  if (raft.transferTarget === target && canTakeOver(raft, target)) sendTimeoutNow(raft, target);
}

/**
 * Makes a caught-up follower campaign immediately. Voters ignore the leader's lease in that
 * election, and the message may arrive at any later time. Lease reads could then be stale, so this
 * revokes the lease for the rest of the term.
 */
export function sendTimeoutNow(raft: RaftState, to: NodeId): void {
  // Send the commit index first, because the target ignores this leader once it enters a new term.
  sendAllDue(raft);
  raft.leaseRevoked = true;
  raft.trace({ type: "transfer", phase: "timeoutNow", term: raft.currentTerm, target: to });
  raft.send({ type: "TimeoutNow", group: raft.group, from: raft.id, to, term: raft.currentTerm });
}
