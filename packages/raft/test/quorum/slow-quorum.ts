import type { NodeId } from "@octopii/interfaces";
import {
  type GetMatchIndex,
  type GetVote,
  unboundedIndex,
  type VoteResult,
} from "../../src/quorum/index.js";

/** Whether more than half of each non-empty list has it: the definition, without any cleverness. */
function isQuorum(halves: readonly (readonly NodeId[])[], hasIt: (id: NodeId) => boolean): boolean {
  return halves.every((half) => half.length === 0 || half.filter(hasIt).length * 2 > half.length);
}

/** Tries every index that anybody reported, highest first. */
export function slowCommittedIndex(
  halves: readonly (readonly NodeId[])[],
  matchIndexOf: GetMatchIndex,
): number {
  const ids = [...new Set(halves.flat())];
  if (ids.length === 0) return unboundedIndex;
  const candidates = [...new Set([0, ...ids.map(matchIndexOf)])].sort((a, b) => b - a);
  const committed = candidates.find((index) => isQuorum(halves, (id) => matchIndexOf(id) >= index));
  if (committed === undefined) throw new Error("index 0 is held by everybody");
  return committed;
}

/** Plays every way in which the open votes can still turn out. */
export function slowVoteResult(
  halves: readonly (readonly NodeId[])[],
  voteOf: GetVote,
): VoteResult {
  const ids = [...new Set(halves.flat())];
  const open = ids.filter((id) => voteOf(id) === undefined);
  const endings = new Set<boolean>();
  for (let ending = 0; ending < 2 ** open.length; ending++) {
    endings.add(isQuorum(halves, (id) => voteOf(id) ?? ((ending >> open.indexOf(id)) & 1) === 1));
  }
  return endings.size === 2 ? "pending" : endings.has(true) ? "won" : "lost";
}
