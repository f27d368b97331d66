/**
 * Identifies a node's data directory and its cluster. Sent in handshakes, in addition to the node
 * ID that the certificate proves.
 */
export interface StorageIdentity {
  /** A random ID of the data directory; 0 if unknown. */
  readonly storageId: number;
  /** A random ID chosen at bootstrap; 0 until the node has learned it. */
  readonly clusterId: number;
  /** A hash of the configured initial members' IDs; 0 on a joining node. */
  readonly membersHash: number;
  /** A hash of the state machine's name. */
  readonly stateMachineHash: number;
  /** Whether the node may have voted or acknowledged entries, with this or an earlier directory. */
  readonly hasHistory: boolean;
  /**
   * True from a restore until the node has a cluster ID. `membersHash` then covers the backup too.
   */
  readonly isRestoring?: boolean;
}

/** What a node reports to one peer in a handshake. */
export interface StorageReport extends StorageIdentity {
  /** The first storage ID that the sender recorded for the receiver; 0 for none. */
  readonly firstStorageId: number;
  /** The receiver's storage ID when the sender bootstrapped the cluster; otherwise 0. */
  readonly bootstrapStorageId: number;
}
