import type { ClusterRunResult } from "./options.js";

/** "1 node", "3 nodes". */
const counted = (count: number, what: string): string =>
  `${count} ${what}${count === 1 ? "" : "s"}`;

/** Describes the size of a run, such as "3 nodes, 8 operations (7 acknowledged)". */
export function describeSize({
  nodes,
  reached,
  operations,
  acknowledged,
}: ClusterRunResult): string {
  const machines = reached.machines ?? nodes;
  const initialMembers = machines === nodes ? "" : ` (${counted(nodes, "initial member")})`;
  return `${counted(machines, "node")}${initialMembers}, ${counted(operations, "operation")} (${acknowledged} acknowledged)`;
}
