import type { NodeId } from "@octopii/interfaces";
import type { StorageIdentity, StorageReport } from "../../types/storage-identity.js";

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

/** What {@link KnownPeers} needs from its node. */
export interface KnownPeersHost {
  getIdentity(): StorageIdentity;
  /** See {@link StorageReport.bootstrapStorageId}. */
  getBootstrapStorageId(id: NodeId): number;
  /** Called for each accepted report. */
  onReport(id: NodeId, report: StorageReport): void;
  /** Called when this node rejects a peer that was restored and waits for its bootstrap. */
  onRestoringPeerRejected(): void;
  /** Called with all records after each change. */
  save(records: readonly PeerRecord[]): void;
}

/** The limit on records; the oldest is dropped first. Far more than any cluster has members. */
const maxRecords = 1_000;

/** Records each peer's storage IDs, to detect a peer that returns with a replaced directory. */
export class KnownPeers {
  readonly #host: KnownPeersHost;
  #records: readonly PeerRecord[];

  /** @param records - Oldest first. */
  constructor(records: readonly PeerRecord[], host: KnownPeersHost) {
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

  /** Checks a peer's identity. A new storage ID is safe, because a new directory does not vote. */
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
      this.#host.onRestoringPeerRejected();
      return "clusterIdMismatch";
    }
    const field = own.clusterId === 0 && peer.clusterId === 0 ? "membersHash" : "clusterId";
    if (own[field] !== 0 && peer[field] !== 0 && own[field] !== peer[field])
      return "clusterIdMismatch";
    if (own.stateMachineHash !== peer.stateMachineHash) return "stateMachineMismatch";
    const replaced = this.#getStorageIds(id).slice(0, -1);
    return replaced.includes(peer.storageId) ? "storageIdMismatch" : "accept";
  }

  /** Records a report that {@link verify} accepted. */
  record(id: NodeId, report: StorageReport): void {
    if (report.storageId !== 0 && !this.#getStorageIds(id).includes(report.storageId)) {
      this.#records = [...this.#records, [id, report.storageId] as const].slice(-maxRecords);
      this.#host.save(this.#records);
    }
    this.#host.onReport(id, report);
  }

  #getStorageIds(id: NodeId): number[] {
    return this.#records.filter(([peer]) => peer === id).map(([, storageId]) => storageId);
  }
}
