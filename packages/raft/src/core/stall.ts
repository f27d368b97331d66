import type { StallingPart } from "../trace.js";
import type { Replica } from "./replica.js";

/** Counts a tick in which storage, or the state machine, has work and has brought none of it to an end; tells of it once when that is too long. */
export function countStall(raft: Replica): void {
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
 * What of this node hangs; null if nothing does. Its heartbeats alone would keep it in office, and the group without a write: whoever can do no
 * work may neither lead nor stand for election.
 */
export function stalledPart({
  config,
  unstoredTicks,
  unappliedTicks,
}: Replica): StallingPart | null {
  const maxTicks = config.stallTimeouts * config.electionTicks;
  if (unstoredTicks >= maxTicks) return "storage";
  return unappliedTicks >= maxTicks ? "stateMachine" : null;
}
