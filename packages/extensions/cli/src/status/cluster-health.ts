import type { MemberStatus, NodeStatus } from "@octopii/core";
import {
  findNewestStatus,
  isStalled,
  listNewestMembers,
  listStatuses,
  type NodeRow,
} from "./status-table.ts";

type Responses = readonly Pick<NodeRow, "status" | "isLagging">[];

/** Lists the nodes that claim to lead. A node that responded at several addresses appears once. */
export function listLeaders(rows: Responses): NodeStatus[] {
  const leaders = listStatuses(rows).filter(({ role }) => role === "leader");
  return [...new Map(leaders.map((one) => [`${one.id} ${one.address}`, one])).values()];
}

/**
 * - `silent`: no node responded with the member's ID.
 * - `recovering`: it runs on a data directory that has no vote, or has yet to apply its membership.
 * - `disconnected`: it does not follow the leader, or the leader cannot reach it.
 * - `stalled`: it follows the leader, but its disk or its state machine hangs.
 * - `lagging`: it follows the leader, but did not reach its commit index in time.
 */
type MemberState = "up" | "silent" | "recovering" | "disconnected" | "stalled" | "lagging";

/**
 * Compares a member's own response with `view`, the status that lists the member.
 *
 * Neither is enough alone. A leader keeps the match index of a member that has stopped, and may
 * itself be deposed. A node of another cluster can respond with the member's ID, and a wiped node
 * may not know yet that it once had a vote.
 */
export function getMemberState(
  member: MemberStatus,
  view: NodeStatus,
  rows: Responses,
): MemberState {
  const responses = listStatuses(rows).filter(({ id }) => id === member.id);
  if (responses.length === 0) return "silent";
  if (member.pendingVote !== undefined || responses.some((one) => one.isRecovering))
    return "recovering";
  const isLagging = rows.some((row) => row.isLagging && row.status?.id === member.id);
  const progressState = isLagging ? "lagging" : "up";
  const runningState = responses.some(isStalled) ? "stalled" : progressState;
  if (view.role !== "leader") return runningState;
  // A node with a diverged log ignores every message.
  const follows = ({ term, leaderId, alarms }: NodeStatus): boolean =>
    term === view.term &&
    leaderId === view.id &&
    alarms.every(({ type }) => type !== "logDiverged");
  if (member.connectionError !== null || !responses.every(follows)) return "disconnected";
  const listsItself = ({ members }: NodeStatus) => members.some(({ id }) => id === member.id);
  return responses.every(listsItself) ? runningState : "recovering";
}

/** Lists the voters that cannot help to commit. A `leaving` member still votes. */
export function findUnavailableVoters(
  rows: Responses,
): { id: number; state: Exclude<MemberState, "up"> }[] {
  const view = findNewestStatus(rows);
  if (view === undefined) return [];
  return view.members.flatMap((member) => {
    const state = getMemberState(member, view, rows);
    return member.membership === "learner" || state === "up" ? [] : { id: member.id, state };
  });
}

/**
 * Returns the leader that a majority of its voters follows. Returns undefined if there is none, or
 * if there are several because the addresses belong to different clusters.
 */
export function findConfirmedLeader(rows: Responses): NodeStatus | undefined {
  const confirmed = listLeaders(rows).filter((leader) => {
    const voters = leader.members.filter(({ membership }) => membership === "voter");
    const following = voters.filter((voter) =>
      ["up", "stalled"].includes(getMemberState(voter, leader, rows)),
    );
    return following.length > voters.length / 2;
  });
  return confirmed.length === 1 ? confirmed[0] : undefined;
}

/**
 * Lists the responding members that may lack a file that a put has counted on them. A member that
 * reports no files while another does has yet to learn of them.
 */
export function findMembersLackingFiles(rows: Responses): NodeStatus[] {
  const ids = listNewestMembers(rows).map(({ id }) => id);
  const members = listStatuses(rows).filter(({ id }) => ids.includes(id));
  if (members.every(({ files }) => files === undefined)) return [];
  return members.filter(({ files }) => !files?.isComplete || files.lostCount > 0);
}

/**
 * Whether there is one leader, all of its voters are available, and no node is halted, is
 * recovering, lacks files or has an alarm. Operators rely on this before they stop a node. A stall
 * cannot be ignored, because stopping another node could then cost the quorum.
 */
export function isHealthy(rows: Responses, ignoredAlarms: readonly string[] = []): boolean {
  const isWell = ({ halted, isRecovering, alarms }: NodeStatus): boolean =>
    !isRecovering &&
    (halted === null || ignoredAlarms.includes("halted")) &&
    alarms.every(({ type }) => type !== "stalled" && ignoredAlarms.includes(type));
  return (
    listLeaders(rows).length === 1 &&
    findUnavailableVoters(rows).length === 0 &&
    findMembersLackingFiles(rows).length === 0 &&
    listStatuses(rows).every(isWell)
  );
}
