import type { ClusterRunResult } from "./options.js";

/** "1 node", "3 nodes". */
const counted = (count: number, what: string): string =>
  `${count} ${what}${count === 1 ? "" : "s"}`;

/** How large a run was, in the same words wherever that is said. */
export function sizeOf({ nodes, reached, operations, acknowledged }: ClusterRunResult): string {
  const machines = reached.machines ?? nodes;
  const founders = machines === nodes ? "" : ` (${counted(nodes, "founder")})`;
  return `${counted(machines, "node")}${founders}, ${counted(operations, "operation")} (${acknowledged} acknowledged)`;
}
