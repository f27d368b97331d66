import type { NodeId } from "@octopii/interfaces";

/**
 * Identifies a node's data directory and the cluster it was created for. Sent in handshakes, in
 * addition to the node ID that the certificate proves.
 */
export interface StorageIdentity {
  /** A random ID generated when the data directory was claimed; 0 if unknown. */
  readonly storageId: number;
  /** A hash of the initial members' IDs; 0 on a joining node until its first handshake. */
  readonly clusterId: number;
  /** Whether the directory was created for an initial member rather than a joining node. */
  readonly isInitialMember: boolean;
  readonly isLogEmpty: boolean;
}

/** What a node stores in `node.json` to recognize its peers after a restart. */
export interface PersistedPeers extends Pick<StorageIdentity, "clusterId" | "isInitialMember"> {
  /** The storage ID of each peer, by node ID. */
  readonly storageIds: ReadonlyMap<NodeId, number>;
}
