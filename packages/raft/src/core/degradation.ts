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
  const works = (id: NodeId): boolean => id === raft.id || raft.progressOf(id)?.worksLately === true;
  if (zones !== null && twoZonesIndex(fullVoters, zones, (id) => Number(works(id))) === 0) return "oneZone";
  if (!raft.progress.some(({ isWitness, isLearner }) => isWitness && !isLearner)) return null;
  const holds = (id: NodeId): boolean => id === raft.id || (fullVoters.includes(id) && raft.progressOf(id)?.keepsUp === true);
  return raft.quorumVote(holds) === "won" ? null : "witnessStandsIn";
}
