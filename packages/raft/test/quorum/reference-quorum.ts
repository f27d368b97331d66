import type { NodeId } from "@octopii/interfaces";
import {
  type GetMatchIndex,
  type GetVote,
  unboundedIndex,
  type VoteResult,
} from "../../src/quorum.ts";

/** The definition of a quorum: `hasIt` holds for more than half of each non-empty list. */
function isQuorum(halves: readonly (readonly NodeId[])[], hasIt: (id: NodeId) => boolean): boolean {
  return halves.every((half) => half.length === 0 || half.filter(hasIt).length * 2 > half.length);
}

/** Tries every reported index, highest first. */
export function slowCommittedIndex(
  halves: readonly (readonly NodeId[])[],
  getMatchIndex: GetMatchIndex,
): number {
  const ids = [...new Set(halves.flat())];
  if (ids.length === 0) return unboundedIndex;
  const candidates = [...new Set([0, ...ids.map(getMatchIndex)])].sort((a, b) => b - a);
  const committed = candidates.find((index) =>
    isQuorum(halves, (id) => getMatchIndex(id) >= index),
  );
  if (committed === undefined) throw new Error("unreachable: every node has index 0");
  return committed;
}

/** Enumerates every possible result of the outstanding votes. */
export function slowVoteResult(
  halves: readonly (readonly NodeId[])[],
  getVote: GetVote,
): VoteResult {
  const ids = [...new Set(halves.flat())];
  const open = ids.filter((id) => getVote(id) === undefined);
  const endings = new Set<boolean>();
  for (let ending = 0; ending < 2 ** open.length; ending++) {
    endings.add(isQuorum(halves, (id) => getVote(id) ?? ((ending >> open.indexOf(id)) & 1) === 1));
  }
  return endings.size === 2 ? "pending" : endings.has(true) ? "won" : "lost";
}
