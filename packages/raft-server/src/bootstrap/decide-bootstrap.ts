import type { NodeId } from "@octopii/interfaces";
import type { StorageIdentity, StorageReport } from "../network/peers/known-peers.ts";

/**
 * What a node that has never voted knows about itself and the other initial members.
 * `BootstrapProtocol` explains the protocol and its coordinator.
 */
export interface BootstrapView {
  readonly id: NodeId;
  /** Ascending, so the first is the coordinator. Empty on a joining node. */
  readonly initialIds: readonly NodeId[];
  readonly identity: StorageIdentity;
  /** This node's storage ID when it created the cluster; 0 if it created none. */
  readonly bootstrapStorageId: number;
  /** The other initial members' latest reports. */
  readonly reports: ReadonlyMap<NodeId, StorageReport>;
}

/**
 * Returns the next step of a node that has never voted.
 * - `createCluster`: the node is the coordinator, and no initial member has a history.
 * - `bootstrap`: the coordinator counted this directory, so the node may vote without a repair.
 */
export function decideBootstrap(view: BootstrapView): "wait" | "createCluster" | "bootstrap" {
  const { id, initialIds, identity, reports } = view;
  const { storageId, clusterId, membersHash } = identity;
  const [coordinator] = initialIds;
  if (coordinator === undefined) return "wait";
  if (coordinator !== id) {
    const report = reports.get(coordinator);
    if (report?.membersHash !== membersHash) return "wait";
    return report.bootstrapStorageId === storageId ? "bootstrap" : "wait";
  }
  // The coordinator recorded the new cluster, but stopped before it began to vote.
  if (view.bootstrapStorageId === storageId) return "bootstrap";
  const areAllNew = initialIds.every((member) => {
    const report = member === id ? identity : reports.get(member);
    return report?.membersHash === membersHash && !report.hasHistory;
  });
  return clusterId === 0 && areAllNew ? "createCluster" : "wait";
}

/**
 * Why a node with an empty directory must not bootstrap.
 * - `replaced`: a peer knew the node with another directory.
 * - `notCounted`: the coordinator did not count this directory when it created the cluster.
 */
export type RepairReason = "replaced" | "notCounted";

/** Returns why a peer's report rules out the bootstrap of a new node, or null if it does not. */
export function findRepairReason(
  { id, initialIds: [coordinator], identity: { storageId } }: BootstrapView,
  peer: NodeId,
  report: StorageReport,
): RepairReason | null {
  if (report.clusterId === 0 && !report.hasHistory) return null;
  // The coordinator counted this directory, but the node has restarted with other members.
  if (report.bootstrapStorageId === storageId) return null;
  if (report.firstStorageId !== 0 && report.firstStorageId !== storageId) return "replaced";
  // Only the coordinator records the counted directories, so another peer's report proves nothing
  // to an ordinary member. If this node is the coordinator, the peer has a cluster or a history
  // although this directory has never voted.
  return coordinator === peer || coordinator === id ? "notCounted" : null;
}
