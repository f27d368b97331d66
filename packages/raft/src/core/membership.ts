import type { NodeId } from "@octopii/interfaces";
import {
  applyConfigurationChange,
  type Configuration,
  type ConfigurationChange,
  decodeConfiguration,
  decodeConfigurationChange,
  encodeConfigurationChange,
  leaveJointChange,
  type MemberChange,
  type MembershipOutcome,
  restoreMembership,
} from "../configuration/index.js";
import { majorityVoteResult } from "../quorum/index.js";
import type { Entry, Index } from "../types.js";
import type { ChangeRejection, ChangeRequest } from "./input-output.js";
import { confirmReads } from "./read-index.js";
import type { Replica } from "./replica.js";
import { advanceCommit, appendOwn } from "./replication.js";
import { broadcastAppend, broadcastEntries } from "./sending.js";
import { abortTransfer } from "./transfer.js";

/**
 * Whether a committed change is not in effect here yet. Such a node could win an election by a
 * quorum that counts no more, so it waits. What a restart brought counts as a change until it is
 * applied: nobody has looked inside. Source: RULE 6 of the design.
 * @param upTo - where the entries end that are taken for committed.
 */
export function hasUnappliedChange(raft: Replica, upTo: Index = raft.log.committedIndex): boolean {
  const { appliedIndex } = raft.log;
  if (appliedIndex < Math.min(upTo, raft.unseenUpTo)) return true;
  return raft.changesAhead.some((index) => index > appliedIndex && index <= upTo);
}

/**
 * What is to stand in the log for a request. Who votes is known only now: when it was made, a
 * promotion may still have been under way.
 */
export function changeFor(
  { configuration }: Replica,
  { change, mustKeepVotes = false }: ChangeRequest,
): ConfigurationChange {
  if (!mustKeepVotes) return change;
  const wouldDemote = ({ type, nodeId }: MemberChange): boolean =>
    type === "addLearner" && configuration.voters.includes(nodeId);
  return {
    ...change,
    changes: change.changes.map((step) =>
      wouldDemote(step) ? { ...step, type: "updateNode" } : step,
    ),
  };
}

/** Why a change cannot be carried out, or should not be; null for nothing. Changes nothing. */
export function judgeChange(
  raft: Replica,
  request: ChangeRequest,
): { rejection: ChangeRejection; reason: string } | null {
  const stranger =
    request.mustBeMembers === true
      ? request.change.changes.find(({ nodeId }) => !raft.isMember(nodeId))
      : undefined;
  if (stranger !== undefined)
    return { rejection: "notMember", reason: `node ${stranger.nodeId} is no member; add it first` };
  const voter = request.change.changes.find(
    ({ type, nodeId }) => type === "addVoter" && raft.configuration.voters.includes(nodeId),
  );
  if (request.mustGainVotes === true && voter !== undefined)
    return { rejection: "alreadyVoter", reason: `node ${voter.nodeId} has got a vote meanwhile` };
  const outcome = outcomeOf(raft, raft.configuration, (membership, lastIndex) =>
    applyConfigurationChange(membership, lastIndex, request.change),
  );
  if (!outcome.accepted)
    return { rejection: outcome.rejection.code, reason: outcome.rejection.message };
  const { voters } = outcome.membership.configuration;
  const isEnough = (works: (id: NodeId) => boolean): boolean =>
    majorityVoteResult(voters, works) === "won";
  if (
    !request.mustKeepQuorum ||
    isEnough((id) => isWorking(raft, id) && raft.progressOf(id)?.isPresumed !== true)
  )
    return null;
  if (isEnough((id) => isWorking(raft, id) || raft.progressOf(id)?.isUntried === true))
    return {
      rejection: "waking",
      reason:
        "not enough voters have answered since the election, or since the group was quiescent",
    };
  const silent = voters.filter((id) => !isWorking(raft, id));
  const reason = `it would leave voters ${voters.join(", ")}, of whom ${silent.join(", ")} have not been heard of lately, or store nothing, and so no quorum`;
  return { rejection: "wouldLoseQuorum", reason };
}

function isWorking(raft: Replica, id: NodeId): boolean {
  return id === raft.id || (raft.progressOf(id)?.worksLately ?? false);
}

type Operation = (
  membership: Parameters<typeof applyConfigurationChange>[0],
  lastIndex: Index,
) => MembershipOutcome;

function outcomeOf(
  raft: Replica,
  configuration: Configuration,
  operation: Operation,
): MembershipOutcome {
  const { lastIndex } = raft.log;
  const restored = restoreMembership(configuration, lastIndex);
  return restored.accepted ? operation(restored.membership, lastIndex) : restored;
}

/** Takes the configurations of applied entries into effect, in order. */
export function applyConfigurations(raft: Replica, entries: readonly Entry[]): void {
  for (const entry of entries) {
    if (entry.kind === "bootstrap") found(raft, entry);
    else change(raft, entry);
  }
}

/** Entries up to here are applied: changes among them are not ahead any more. */
export function forgetAppliedChanges(raft: Replica): void {
  const { appliedIndex } = raft.log;
  if (raft.changesAhead.length > 0)
    raft.changesAhead = raft.changesAhead.filter((index) => index > appliedIndex);
}

function found(raft: Replica, { index, data }: Entry): void {
  const decoded = decodeConfiguration(data);
  if (!decoded.accepted)
    return raft.trace({ type: "changeIgnored", index, reason: decoded.rejection.message });
  const outcome = restoreMembership(decoded.value, raft.log.lastIndex);
  // The founders know of each other already: what the leader has learned of them stands.
  const added = outcome.accepted ? outcome.added.filter((id) => !raft.isMember(id)) : [];
  takeEffect(raft, index, outcome.accepted ? { ...outcome, added } : outcome);
}

function change(raft: Replica, { index, data }: Entry): void {
  const decoded = decodeConfigurationChange(data);
  if (!decoded.accepted)
    return raft.trace({ type: "changeIgnored", index, reason: decoded.rejection.message });
  const outcome = outcomeOf(raft, raft.configuration, (membership, lastIndex) =>
    applyConfigurationChange(membership, lastIndex, decoded.value),
  );
  takeEffect(raft, index, outcome);
}

/**
 * All replicas judge a committed change alike, so one that cannot be carried out has no effect on
 * any.
 */
function takeEffect(raft: Replica, index: Index, outcome: MembershipOutcome): void {
  if (!outcome.accepted)
    return raft.trace({ type: "changeIgnored", index, reason: outcome.rejection.message });
  switchTo(raft, outcome.membership.configuration, index, outcome.added);
}

/**
 * Source of what a leader does with a new configuration: etcd's practice, thesis §4.2.2 for
 * stepping down.
 */
export function switchTo(
  raft: Replica,
  configuration: Configuration,
  index: Index,
  added: readonly NodeId[],
): void {
  raft.configure(configuration, index, added);
  if (raft.role !== "leader") return;
  const own = raft.progressOf(raft.id);
  if ((own === undefined || own.isLearner) && !raft.config.confirmChanges) {
    if (raft.config.stepDownOnRemoval) raft.becomeFollower(raft.currentTerm, 0);
    return;
  }
  // A smaller quorum may have reached further; otherwise the new members need not wait for the next
  // heartbeat.
  if (advanceCommit(raft, raft.log.lastIndex)) broadcastAppend(raft);
  else broadcastEntries(raft);
  // So may its reads: whoever it still needed an answer from may be gone.
  confirmReads(raft);
  const isTargetVoter =
    configuration.voters.includes(raft.transferTarget) ||
    configuration.votersOutgoing.includes(raft.transferTarget);
  if (!isTargetVoter) abortTransfer(raft);
}

/**
 * Leaves a joint configuration that wants to be left, as soon as it is applied. Tried again with
 * every applied batch.
 */
export function leaveJointIfDue(raft: Replica): void {
  const { configuration, role, pendingChangeIndex, log } = raft;
  if (!configuration.autoLeave || role !== "leader" || log.appliedIndex < pendingChangeIndex)
    return;
  // The new leader will do it.
  if (raft.transferTarget !== 0 || raft.progressOf(raft.id) === undefined) return;
  appendOwn(raft, "configuration", [encodeConfigurationChange(leaveJointChange)]);
  raft.pendingChangeIndex = log.lastIndex;
  raft.trace({ type: "autoLeave", index: log.lastIndex, configuration });
  broadcastAppend(raft);
}
