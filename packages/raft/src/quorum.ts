import type { NodeId } from "@octopii/interfaces";
import type { Index } from "./types.ts";

/** The state of a vote. `won` and `lost` are final; `pending` needs more responses. */
export type VoteResult = "won" | "lost" | "pending";

/**
 * Returns a voter's match index, or 0 if unknown. Any monotonic counter works: the leader also
 * computes the confirmed read round this way. Must not itself compute a committed index.
 */
export type GetMatchIndex = (voter: NodeId) => Index;

/**
 * Returns true for a granted vote, false for a rejection, or undefined if there is no response yet.
 */
export type GetVote = (voter: NodeId) => boolean | undefined;

/**
 * The committed index of an empty voter set. It is neutral when taking the minimum of two halves.
 */
export const unboundedIndex: Index = Number.MAX_SAFE_INTEGER;

/**
 * Scratch space, reused so that acknowledgements allocate nothing. It grows if there are more
 * voters.
 */
const ascending: Index[] = Array.from({ length: 16 }, () => 0);

function getMajoritySize(count: number): number {
  return (count >> 1) + 1;
}

/**
 * The highest index that a majority of `voters` holds; {@link unboundedIndex} if there are no
 * voters.
 *
 * Called for each acknowledgement: allocates nothing, and sorts by insertion because voters are
 * few.
 * @param voters - each id once, in any order.
 */
export function majorityCommittedIndex(
  voters: readonly NodeId[],
  getMatchIndex: GetMatchIndex,
): Index {
  const count = voters.length;
  if (count === 0) return unboundedIndex;
  for (let held = 0; held < count; held++) {
    const index = getMatchIndex(voters[held] as NodeId);
    let at = held;
    for (; at > 0 && (ascending[at - 1] as Index) > index; at--)
      ascending[at] = ascending[at - 1] as Index;
    ascending[at] = index;
  }
  // The voters at or above this position form a majority.
  return ascending[count - getMajoritySize(count)] as Index;
}

/**
 * The result of a vote among `voters`. An empty set always wins.
 * @param voters - each id once, in any order.
 */
export function majorityVoteResult(voters: readonly NodeId[], getVote: GetVote): VoteResult {
  if (voters.length === 0) return "won";
  let granted = 0;
  let open = 0;
  for (const voter of voters) {
    const vote = getVote(voter);
    if (vote === undefined) open++;
    else if (vote) granted++;
  }
  const needed = getMajoritySize(voters.length);
  if (granted >= needed) return "won";
  return granted + open >= needed ? "pending" : "lost";
}

/**
 * The highest index stored by a majority of each half of a joint configuration. `votersOutgoing` is
 * normally empty, and then only `voters` counts. Source: Raft §6, thesis §4.3.
 */
export function jointCommittedIndex(
  voters: readonly NodeId[],
  votersOutgoing: readonly NodeId[],
  getMatchIndex: GetMatchIndex,
): Index {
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
  const incoming = majorityVoteResult(voters, getVote);
  if (votersOutgoing.length === 0 || incoming === "lost") return incoming;
  const outgoing = majorityVoteResult(votersOutgoing, getVote);
  return incoming === "won" ? outgoing : outgoing === "lost" ? "lost" : "pending";
}
