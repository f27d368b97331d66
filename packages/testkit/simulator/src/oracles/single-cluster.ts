import type { NodeId } from "@octopii/interfaces";
import { OracleViolation } from "./violation.ts";

/**
 * Checks that two clusters never acknowledge writes. Only a leader acknowledges a write, so the
 * check fails as soon as a node campaigns in a second cluster. It has no exemption: the operator
 * avoids the one situation in which nodes may create that cluster (see `reachesBootstrapLimit`).
 */
export class SingleCluster {
  #first: { readonly node: NodeId; readonly clusterId: number } | null = null;

  /** @param clusterId - 0 if the node is still starting and does not report its cluster yet. */
  campaigned(node: NodeId, clusterId: number): void {
    if (clusterId === 0) return;
    this.#first ??= { node, clusterId };
    if (clusterId === this.#first.clusterId) return;
    throw new OracleViolation(
      "single cluster",
      `node ${node} campaigned in cluster ${clusterId}, but node ${this.#first.node} did in cluster ${this.#first.clusterId}`,
    );
  }
}
