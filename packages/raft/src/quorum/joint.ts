import { anArray, checkArgument } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import type { Index } from "../types.js";
import {
  type GetMatchIndex,
  type GetVote,
  majorityCommittedIndex,
  majorityVoteResult,
  type VoteResult,
} from "./majority.js";

/**
 * The highest index stored by a majority of each half of a joint configuration. `votersOutgoing` is
 * normally empty, and then only `voters` counts. Source: Raft §6, thesis §4.3.
 */
export function jointCommittedIndex(
  voters: readonly NodeId[],
  votersOutgoing: readonly NodeId[],
  getMatchIndex: GetMatchIndex,
): Index {
  checkArgument("jointCommittedIndex()", "votersOutgoing", votersOutgoing, anArray);
  const incoming = majorityCommittedIndex(voters, getMatchIndex);
  if (votersOutgoing.length === 0) return incoming;
  const outgoing = majorityCommittedIndex(votersOutgoing, getMatchIndex);
  return Math.min(incoming, outgoing);
}

/**
 * The result of a vote that both halves must grant. Losing either half loses it. Source: Raft §6,
 * thesis §4.3.
 */
export function jointVoteResult(
  voters: readonly NodeId[],
  votersOutgoing: readonly NodeId[],
  getVote: GetVote,
): VoteResult {
  checkArgument("jointVoteResult()", "votersOutgoing", votersOutgoing, anArray);
  const incoming = majorityVoteResult(voters, getVote);
  if (votersOutgoing.length === 0 || incoming === "lost") return incoming;
  const outgoing = majorityVoteResult(votersOutgoing, getVote);
  return incoming === "won" ? outgoing : outgoing === "lost" ? "lost" : "pending";
}
