import { describeConfiguration, encodeConfigurationChange } from "../configuration/index.ts";
import type { ProposalRejection } from "../messages.ts";
import { entryMemoryBytes } from "../types.ts";
import type {
  ChangeProbe,
  ChangeRejection,
  ChangeRequest,
  ChangeResult,
  ProposalResult,
} from "./input-output.ts";
import { findChangeRejection, resolveChange } from "./membership.ts";
import type { RaftState } from "./raft-state.ts";
import { sendRound } from "./read-index.ts";
import { appendOwn } from "./replication.ts";
import { broadcastEntries } from "./send.ts";
import { recordStorageIdIfDue } from "./storage-ids.ts";

/** Appends as many of the commands as the limits allow, in order. */
export function propose(raft: RaftState, commands: readonly Uint8Array[]): ProposalResult {
  const firstIndex = raft.log.lastIndex + 1;
  let rejection = findLeadershipRejection(raft);
  let count = 0;
  let bytes = 0;
  if (rejection === null) {
    for (const command of commands) {
      rejection = findSizeRejection(raft, command.length, bytes);
      if (rejection !== null) break;
      bytes += command.length + entryMemoryBytes;
      count++;
    }
  }
  if (count > 0) {
    appendOwn(raft, "command", count === commands.length ? commands : commands.slice(0, count));
    broadcastEntries(raft);
  }
  if (rejection !== null)
    raft.trace({
      type: "proposalsDropped",
      rejection,
      count: commands.length - count,
      term: raft.currentTerm,
    });
  return { count, firstIndex, term: raft.currentTerm, rejection };
}

/** Returns the reason why no proposal can be accepted now, or null. */
function findLeadershipRejection(raft: RaftState): ProposalRejection | null {
  if (raft.role !== "leader") return "notLeader";
  if (raft.isLeaving) return "transferring";
  if (raft.getProgress(raft.id) === undefined) return "removed";
  return raft.transferTarget === 0 ? null : "transferring";
}

/** @param bytesBefore - the size of the commands already accepted in this step. */
function findSizeRejection(
  raft: RaftState,
  bytes: number,
  bytesBefore: number,
): ProposalRejection | null {
  if (bytes > raft.config.maxEntryBytes) return "entryTooLarge";
  const unapplied = raft.unappliedBytes + bytesBefore;
  // Always accept one entry, or an entry larger than the limit would be blocked permanently.
  return unapplied > 0 && unapplied + bytes + entryMemoryBytes > raft.config.maxUncommittedBytes
    ? "tooManyUncommittedBytes"
    : null;
}

/**
 * Appends a membership change if it is valid and no other is pending. Source: Raft §6, thesis §4.
 */
export function proposeChange(raft: RaftState, wanted: ChangeRequest): ChangeResult {
  const dropped = findLeadershipRejection(raft);
  if (dropped !== null) {
    raft.trace({ type: "proposalsDropped", rejection: dropped, count: 1, term: raft.currentTerm });
    return { accepted: false, rejection: dropped, reason: rejectionReasons[dropped] };
  }
  if (wanted.change.changes.some(({ storageId }) => storageId !== undefined)) {
    const reason = "Only the leader sets storage IDs; remove storageId from the change";
    return { accepted: false, rejection: "invalid", reason };
  }
  // A storage ID that is due goes first, because the change may depend on that member's vote.
  recordStorageIdIfDue(raft);
  const change = resolveChange(raft, wanted);
  const request = { ...wanted, change };
  const invalid = raft.config.validateChanges
    ? (pendingChange(raft) ?? findChangeRejection(raft, request))
    : null;
  if (invalid?.rejection === "probing")
    return { accepted: false, ...invalid, probe: wanted.probe ?? beginProbe(raft) };
  if (invalid !== null) {
    raft.trace({ type: "changeRejected", change, ...invalid });
    return { accepted: false, ...invalid };
  }
  appendOwn(raft, "configuration", [encodeConfigurationChange(change)]);
  const index = raft.log.lastIndex;
  raft.pendingChangeIndex = index;
  raft.trace({ type: "changeProposed", index, change });
  broadcastEntries(raft);
  return { accepted: true, index, term: raft.currentTerm };
}

/**
 * Starts the heartbeat round whose responses show which voters are alive. Later heartbeats repeat
 * the round's number, so a lost one delays the change by only one interval.
 */
function beginProbe(raft: RaftState): ChangeProbe {
  sendRound(raft);
  return { round: raft.reads.round, deadlineTick: raft.tickCount + raft.config.electionTicks };
}

const rejectionReasons: Readonly<Record<ProposalRejection, string>> = {
  notLeader: "This node is not the leader",
  removed: "This node was removed from the group",
  transferring: "A leadership transfer is in progress",
  tooManyUncommittedBytes: "maxUncommittedBytes is reached",
  entryTooLarge: "The change is larger than maxEntryBytes",
};

/**
 * Rejects a change until the previous one is applied and any automatic joint configuration is left.
 * Quorums are guaranteed to overlap only between consecutive configurations. With two changes
 * pending, nodes could be two configurations apart and elect separate leaders.
 */
function pendingChange(raft: RaftState): { rejection: ChangeRejection; reason: string } | null {
  const { pendingChangeIndex, log, configuration } = raft;
  if (pendingChangeIndex <= log.appliedIndex && !configuration.autoLeave) return null;
  const where = `possible unapplied change at index ${pendingChangeIndex}, applied to ${log.appliedIndex}`;
  return {
    rejection: "changePending",
    reason: `${where}, in ${describeConfiguration(configuration)}`,
  };
}
