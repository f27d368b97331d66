import type { NodeId } from "@octopii/interfaces";
import type { Configuration } from "@octopii/raft";

/**
 * Whether the nodes that satisfy `has` are a majority of the voters, or of both halves of a joint
 * configuration (Raft §6). Implemented independently of the code under test.
 */
export function isQuorum(
  { voters, votersOutgoing }: Configuration,
  has: (id: NodeId) => boolean,
): boolean {
  return (
    isMajority(voters, has) && (votersOutgoing.length === 0 || isMajority(votersOutgoing, has))
  );
}

function isMajority(voters: readonly NodeId[], has: (id: NodeId) => boolean): boolean {
  let count = 0;
  // `has` may be expensive, so stop as soon as there is a majority.
  return voters.some((id) => has(id) && 2 * ++count > voters.length);
}
