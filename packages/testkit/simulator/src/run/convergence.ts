import { type Configuration, listMembers } from "@octopii/raft";
import type { Fleet } from "../cluster/fleet.ts";
import type { SimulatedMember } from "../cluster/simulated-member.ts";
import type { ListedMember, SimulatedStatus } from "../cluster/simulated-node.ts";
import { isEqual } from "../oracles/configuration-history.ts";
import type { RaftOracle } from "../oracles/raft-oracle.ts";

/**
 * Returns the members of the latest configuration that still have their logs, and starts any that
 * are down or paused.
 */
export function finalMembers(fleet: Fleet, oracle: RaftOracle): readonly SimulatedMember[] {
  const all = listMembers(oracle.configuration.configuration).flatMap((id) => fleet.find(id) ?? []);
  const members = all.filter(({ outOfService }) => outOfService !== "dataLost");
  for (const member of members) ensureRunning(member);
  return members;
}

/** Starts or resumes a member's node unless it is running. */
export function ensureRunning(member: SimulatedMember): void {
  if (member.outOfService === "retired") member.outOfService = null;
  if (member.process.state === "paused") member.process.resume();
  if (member.process.state === "dead") member.start();
}

/**
 * Whether all `members` have applied exactly the committed entries and report the latest
 * configuration, and one of `leaders` is the leader.
 */
export function hasConverged(
  members: readonly SimulatedMember[],
  leaders: readonly SimulatedMember[],
  oracle: RaftOracle,
): boolean {
  const { configuration } = oracle.configuration;
  if (configuration.votersOutgoing.length > 0) return false;
  const committed = oracle.committedIndex;
  for (const member of members) {
    const status = member.isUp ? member.node?.status() : undefined;
    if (status === undefined || status.appliedIndex < committed || status.lastIndex > committed)
      return false;
    if (status.isRecovering || !isIn(status, configuration)) return false;
  }
  return leaders.some(
    ({ node, isUp, process }) =>
      isUp && process.state === "running" && node?.status().role === "leader",
  );
}

function isIn({ members }: SimulatedStatus, { voters, learners }: Configuration): boolean {
  const ids = (membership: ListedMember["membership"]): number[] =>
    members.filter((member) => member.membership === membership).map(({ id }) => id);
  const { length } = members;
  return (
    length === voters.length + learners.length &&
    isEqual(ids("voter"), voters) &&
    isEqual(ids("learner"), learners)
  );
}

/** Summarises a member's status for a failure message. */
export function describeMember({ host, node, hasFailed, outOfService }: SimulatedMember): string {
  const service = outOfService === null ? "" : ` (${outOfService})`;
  if (node === null) return `${host} dead${service}`;
  if (hasFailed) return `${host} failed${service}`;
  const { role, term, leaderId, lastIndex, commitIndex, appliedIndex, members } = node.status();
  const group = members
    .map(({ id, membership }) => (membership === "voter" ? String(id) : `${id} ${membership}`))
    .join(" ");
  return `${host} ${role}, leader ${leaderId}, term ${term}, last index ${lastIndex}, committed ${commitIndex}, applied ${appliedIndex}, members [${group}]${service}`;
}
