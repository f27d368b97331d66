import type { NodeId } from "@octopii/interfaces";
import { twoZonesIndex } from "../quorum/index.js";
import type { Degradation } from "../trace.js";
import type { Replica } from "./replica.js";

/** After each check of the quorum: tells when the group has less than its placement was meant to give, and when that is over. */
export function checkPlacement(raft: Replica): void {
  const cause = degradationOf(raft);
  if (cause === raft.degradation) return;
  raft.degradation = cause;
  raft.trace({ type: "degraded", cause });
}

function degradationOf(raft: Replica): Degradation | null {
  const { zones, fullVoters } = raft;
  const works = (id: NodeId): boolean =>
    id === raft.id || raft.progressOf(id)?.worksLately === true;
  if (zones !== null && twoZonesIndex(fullVoters, zones, (id) => Number(works(id))) === 0)
    return "oneZone";
  if (!raft.progress.some(({ isWitness, isLearner }) => isWitness && !isLearner)) return null;
  const holds = (id: NodeId): boolean => fullVoters.includes(id) && isAbreast(raft, id);
  // Where half of the voters are witnesses every quorum has one, though it stands in for nobody.
  if (fullVoters.length > 1 && fullVoters.every(holds)) return null;
  return raft.quorumVote((id) => id === raft.id || holds(id)) === "won" ? null : "witnessStandsIn";
}

/** Whether a replica keeps up, and lacks nothing that was committed while a witness stood in. */
function isAbreast(raft: Replica, id: NodeId): boolean {
  if (id === raft.id) return true;
  const progress = raft.progressOf(id);
  if (progress?.keepsUp !== true) return false;
  return raft.degradation !== "witnessStandsIn" || progress.matchIndex >= raft.log.committedIndex;
}
