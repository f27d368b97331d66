import type { StallingPart } from "../types.ts";
import type { RaftState } from "./raft-state.ts";

/**
 * Counts ticks in which storage or the state machine has work but completes none. Emits `stalled`
 * once when the limit is reached.
 */
export function countStall(raft: RaftState): void {
  const { log, writes } = raft;
  const wasStalled = stalledPart(raft) !== null;
  raft.unstoredTicks = writes.size > 0 ? raft.unstoredTicks + 1 : 0;
  raft.unappliedTicks =
    log.applyingIndex > log.appliedIndex ||
    (log.restoringIndex !== 0 && log.durableIndex >= log.restoringIndex)
      ? raft.unappliedTicks + 1
      : 0;
  const part = stalledPart(raft);
  if (part !== null && !wasStalled) raft.trace({ type: "stalled", part, term: raft.currentTerm });
}

/**
 * Returns the stalled component, or null. A stalled leader still sends heartbeats, so it would stay
 * leader while no write completes. A stalled node must step down and must not campaign.
 */
export function stalledPart({
  config,
  unstoredTicks,
  unappliedTicks,
}: RaftState): StallingPart | null {
  const maxTicks = config.stallTimeouts * config.electionTicks;
  if (unstoredTicks >= maxTicks) return "storage";
  return unappliedTicks >= maxTicks ? "stateMachine" : null;
}
