import type { NodeId } from "@octopii/interfaces";
import type { PersistedPeers, StorageIdentity } from "../../types/storage-identity.js";

/**
 * Why a handshake is permanently rejected.
 * - `storageIdMismatch`: a member returned with a different, empty data directory. It has lost its
 *   votes and the entries it acknowledged, which the leader still relies on.
 * - `clusterIdMismatch`: the peer belongs to another cluster with the same name, or was
 *   bootstrapped again. Both logs start alike and could be mistaken for the same log.
 */
export type HandshakeError = "storageIdMismatch" | "clusterIdMismatch";

/** The Raft state that {@link KnownPeers} needs. */
export interface ClusterView {
  readonly isLogEmpty: () => boolean;
  /**
   * Whether the leader relies on the node's persisted state; null if this node is not the leader.
   */
  readonly reliesOn: (id: NodeId) => boolean | null;
}

/**
 * The limit on stored peers; the oldest is dropped first. Far more than any cluster has members.
 */
const maxKnownPeers = 1_000;

/**
 * Records the storage ID of each peer, to detect a peer that reconnects with a different data
 * directory.
 */
export class KnownPeers {
  readonly #own: Pick<StorageIdentity, "storageId" | "isInitialMember">;
  readonly #storageIds: Map<NodeId, number>;
  readonly #view: ClusterView;
  readonly #save: (persisted: PersistedPeers) => void;
  #clusterId: number;

  /**
   * @param save - Called with the full state after each change. If saving fails, the peers are
   *   learned again after a restart.
   */
  constructor(
    storageId: number,
    persisted: PersistedPeers,
    view: ClusterView,
    save: (persisted: PersistedPeers) => void,
  ) {
    this.#own = { storageId, isInitialMember: persisted.isInitialMember };
    this.#clusterId = persisted.clusterId;
    this.#storageIds = new Map(persisted.storageIds);
    this.#view = view;
    this.#save = save;
  }

  /** This node's identity, as sent in handshakes. */
  get identity(): StorageIdentity {
    const { storageId, isInitialMember } = this.#own;
    return {
      storageId,
      isInitialMember,
      clusterId: this.#clusterId,
      isLogEmpty: this.#view.isLogEmpty(),
    };
  }

  /**
   * Checks a peer's identity against the recorded one. Returns `yield` if this node cannot decide
   * yet.
   */
  verify(
    id: NodeId,
    { storageId, clusterId, isInitialMember, isLogEmpty }: StorageIdentity,
  ): "accept" | "yield" | HandshakeError {
    if (clusterId !== 0 && this.#clusterId !== 0 && clusterId !== this.#clusterId)
      return "clusterIdMismatch";
    const known = this.#storageIds.get(id);
    if (known === undefined || storageId === 0 || storageId === known) return "accept";
    // The storage ID changed, but the peer has a log. A joining node got it from a leader, which
    // verified it. An initial member was bootstrapped again.
    if (!isLogEmpty) return isInitialMember ? "clusterIdMismatch" : "accept";
    const isReliedOn = this.#view.reliesOn(id);
    if (isReliedOn === null) return "yield";
    if (isReliedOn) return "storageIdMismatch";
    return isInitialMember ? "clusterIdMismatch" : "accept";
  }

  /** Records a peer's identity after a successful handshake. */
  record(id: NodeId, { storageId, clusterId }: StorageIdentity): void {
    const isNew =
      (storageId !== 0 && storageId !== this.#storageIds.get(id)) ||
      (this.#clusterId === 0 && clusterId !== 0);
    if (!isNew) return;
    if (storageId !== 0) this.#storePeer(id, storageId);
    if (this.#clusterId === 0) this.#clusterId = clusterId;
    this.#save({
      clusterId: this.#clusterId,
      isInitialMember: this.#own.isInitialMember,
      storageIds: this.#storageIds,
    });
  }

  #storePeer(id: NodeId, storageId: number): void {
    this.#storageIds.delete(id);
    this.#storageIds.set(id, storageId);
    const [oldest] = this.#storageIds.keys();
    if (this.#storageIds.size > maxKnownPeers && oldest !== undefined)
      this.#storageIds.delete(oldest);
  }
}

/** Hashes the initial members' IDs, regardless of order. Never returns 0. */
export function computeClusterId(memberIds: readonly NodeId[]): number {
  // FNV-1a is enough: certificates authenticate peers, so a forged collision gains nothing.
  let hash = 0x811c9dc5;
  for (const character of [...memberIds].sort((a, b) => a - b).join(" "))
    hash = Math.imul(hash ^ character.charCodeAt(0), 0x01000193);
  return hash >>> 0 || 1;
}
