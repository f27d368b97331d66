import type { NodeId } from "@octopii/interfaces";

/**
 * Why a handshake is rejected.
 * - `storageIdMismatch`: the peer uses a data directory that it has since replaced, so it lacks its
 *   later votes and entries. It must start recovering and take a new storage ID.
 * - `clusterIdMismatch`: the peer belongs to another cluster with the same name, or was
 *   bootstrapped again. Both logs start alike and could be mistaken for the same log.
 * - `stateMachineMismatch`: the peer runs a state machine with another name.
 */
export type HandshakeError = (typeof handshakeErrors)[number];

/** Every {@link HandshakeError}. */
export const handshakeErrors = [
  "storageIdMismatch",
  "clusterIdMismatch",
  "stateMachineMismatch",
] as const;

/** A node ID and one of its storage IDs. */
type PeerRecord = readonly [NodeId, number];

/** The dependencies of {@link KnownPeers}. */
export interface KnownPeersDependencies {
  getIdentity(): StorageIdentity;
  /** See {@link StorageReport.bootstrapStorageId}. */
  getBootstrapStorageId(id: NodeId): number;
  /** Called for each accepted report. */
  onReport(id: NodeId, report: StorageReport): void;
  /** Called when this node rejects a peer that was restored and waits for its bootstrap. */
  onRestoringPeerRejected?(): void;
  /** Whether this node is saving a cluster ID of its own, which it does not report yet. */
  isCreatingCluster?(): boolean;
  /** Called when this node and a peer have different cluster IDs, whichever of them dialed. */
  onOtherCluster?(id: NodeId): void;
  /** Called with all records after each change. */
  save(records: readonly PeerRecord[]): void;
}

/** The limit on records. Far more than any cluster has members. */
const maxRecords = 1_000;

/** Drops the oldest record of the peer with the most, so that no peer can displace the others. */
function dropRecord(records: readonly PeerRecord[]): PeerRecord[] {
  const counts = new Map<NodeId, number>();
  for (const [id] of records) counts.set(id, (counts.get(id) ?? 0) + 1);
  const most = Math.max(...counts.values());
  const oldest = records.find(([id]) => counts.get(id) === most);
  return records.filter((record) => record !== oldest);
}

/**
 * Records each peer's storage IDs, which identify its data directories. A peer may get a new
 * directory, and later start on the old one again. That directory looks intact, but lacks the votes
 * and entries since the replacement. A handshake with any recorded ID but the latest is therefore
 * rejected, which makes the peer stop voting until a leader has repaired it.
 */
export class KnownPeers {
  readonly #host: KnownPeersDependencies;
  #records: readonly PeerRecord[];

  /** @param records - Oldest first. */
  constructor(records: readonly PeerRecord[], host: KnownPeersDependencies) {
    this.#records = records;
    this.#host = host;
  }

  /** Returns this node's report for a peer. */
  createReport(id: NodeId): StorageReport {
    return {
      ...this.#host.getIdentity(),
      firstStorageId: this.#getStorageIds(id)[0] ?? 0,
      bootstrapStorageId: this.#host.getBootstrapStorageId(id),
    };
  }

  /** Checks a peer's identity. For a new storage ID, also see {@link isReplacement}. */
  verify(id: NodeId, peer: StorageReport): "accept" | HandshakeError {
    const own = this.#host.getIdentity();
    // A restored node has data but no cluster ID yet. It must not adopt the ID of any cluster
    // except the one that was bootstrapped with its directory.
    if (own.isRestoring && !peer.isRestoring && peer.bootstrapStorageId !== own.storageId)
      return "clusterIdMismatch";
    if (
      peer.isRestoring &&
      !own.isRestoring &&
      this.#host.getBootstrapStorageId(id) !== peer.storageId
    ) {
      this.#host.onRestoringPeerRejected?.();
      return "clusterIdMismatch";
    }
    this.compareClusters(id, peer);
    // A node without a cluster ID accepts a peer of any cluster. One that is about to have its own
    // ID must not, because the connection would then carry Raft messages between two clusters.
    if (peer.clusterId !== 0 && this.#host.isCreatingCluster?.()) return "clusterIdMismatch";
    const field = own.clusterId === 0 && peer.clusterId === 0 ? "membersHash" : "clusterId";
    if (own[field] !== 0 && peer[field] !== 0 && own[field] !== peer[field])
      return "clusterIdMismatch";
    if (own.stateMachineHash !== peer.stateMachineHash) return "stateMachineMismatch";
    const replaced = this.#getStorageIds(id).slice(0, -1);
    return replaced.includes(peer.storageId) ? "storageIdMismatch" : "accept";
  }

  /** Whether the peer is known, but only with other data directories. */
  isReplacement(id: NodeId, { storageId }: StorageIdentity): boolean {
    const known = this.#getStorageIds(id);
    return storageId !== 0 && known.length > 0 && !known.includes(storageId);
  }

  /** Reports a peer of another cluster. Call it also for a response that rejects this node. */
  compareClusters(id: NodeId, peer: StorageIdentity): void {
    if (this.isOtherCluster(peer)) this.#host.onOtherCluster?.(id);
  }

  /** Whether this node and the peer both have a cluster ID, and not the same one. */
  isOtherCluster(peer: StorageIdentity): boolean {
    const { clusterId } = this.#host.getIdentity();
    return clusterId !== 0 && peer.clusterId !== 0 && peer.clusterId !== clusterId;
  }

  /** Records a report that {@link verify} accepted. */
  record(id: NodeId, report: StorageReport): void {
    if (report.storageId !== 0 && !this.#getStorageIds(id).includes(report.storageId)) {
      this.#records = [...this.#records, [id, report.storageId]];
      if (this.#records.length > maxRecords) this.#records = dropRecord(this.#records);
      this.#host.save(this.#records);
    }
    this.#host.onReport(id, report);
  }

  #getStorageIds(id: NodeId): number[] {
    return this.#records.filter(([peer]) => peer === id).map(([, storageId]) => storageId);
  }
}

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

/** The report that a node sends to one peer in a handshake. */
export interface StorageReport extends StorageIdentity {
  /** The first storage ID that the sender recorded for the receiver; 0 for none. */
  readonly firstStorageId: number;
  /** The receiver's storage ID when the sender bootstrapped the cluster; otherwise 0. */
  readonly bootstrapStorageId: number;
}
