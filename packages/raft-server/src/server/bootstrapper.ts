import { sleep } from "@octopii/common";
import type { Logger, NodeId, Scheduler, WriteAheadLog } from "@octopii/interfaces";
import type { RaftNode } from "@octopii/raft";
import { inconsistent } from "@octopii/raft/internal";
import { KnownPeers, type StorageReport } from "../network/peers/known-peers.js";
import type { Peers } from "../network/peers/peers.js";
import { hashToId, type MemberRecord, saveMemberRecord } from "./member-record.js";

const pollMs = 100;
const pollsPerWarning = 100;

interface BootstrapperDependencies {
  readonly id: NodeId;
  readonly node: Omit<RaftNode<unknown>, "propose">;
  readonly peers: Peers;
  readonly wal: WriteAheadLog;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/**
 * Decides when a server may vote. An empty directory may be new or wiped, so the node starts in the
 * recovering state, which ends when a leader has repaired it or the cluster bootstraps.
 *
 * The member with the lowest ID is the coordinator. It creates a cluster once the handshakes show
 * that no member has one. Only the directories that it counted then may vote without a repair.
 */
export class Bootstrapper {
  readonly #dependencies: BootstrapperDependencies;
  readonly #reports = new Map<NodeId, StorageReport>();
  readonly #membersHash: number;
  #record: MemberRecord;
  /** What handshakes report. A crash must not revoke a cluster that the peers have joined. */
  #reported: MemberRecord;

  constructor(record: MemberRecord, dependencies: BootstrapperDependencies) {
    this.#dependencies = dependencies;
    this.#record = record;
    this.#reported = record;
    const membersHash = hashToId(record.voters.join());
    this.#membersHash = membersHash;
    const { peers, node, wal } = dependencies;
    const fail = (error: unknown): void => node.fail(error);
    peers.start(
      new KnownPeers(record.peers, {
        getIdentity: () => {
          const { storageId, clusterId, hasHistory } = this.#reported;
          return { storageId, clusterId, hasHistory, membersHash, stateMachineHash: 0 };
        },
        getBootstrapStorageId: (id) => new Map(this.#reported.bootstrapStorageIds).get(id) ?? 0,
        onReport: (id, report) => {
          this.#reports.set(id, report);
          if (this.#record.clusterId !== 0 || report.clusterId === 0) return;
          this.#update({ clusterId: report.clusterId }).catch(fail);
          this.#reported = this.#record;
        },
        save: (records) => void this.#update({ peers: records }).catch(fail),
      }),
    );
    peers.onRejected = (peer, error) => {
      // A non-member could otherwise make every voter stop voting, with no leader to repair them.
      if (error !== "storageIdMismatch" || !node.isMember(peer)) return;
      const message = `${wal.config.directory} is outdated: node ${peer} has seen this node with a newer directory. Start it with that one, or an empty one. Keep this one until the node is repaired.`;
      // After a restart, the node must not vote for a peer that has not seen the newer directory.
      node.beginRecovery().then(() => fail(inconsistent(message, { peer })), fail);
    };
  }

  /**
   * Whether Raft may receive from a configured peer. A node without a leader may have missed the
   * entry that added the sender.
   */
  accepts(from: NodeId): boolean {
    const { node } = this.#dependencies;
    if (this.#record.clusterId === 0) return false;
    return node.isMember(from) || node.leaderId === from || node.leaderId === 0;
  }

  /** Polls until the node may vote, or `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { node, peers, scheduler, logger } = this.#dependencies;
    for (let polls = 1; node.isRecovering; polls++) {
      for (const id of this.#record.voters) peers.refresh(id);
      if (!this.#record.hasHistory && (await this.#mayBootstrap())) await node.bootstrap();
      else await sleep(scheduler, pollMs, signal);
      if (signal.aborted || node.stoppedBy !== null) return;
      if (polls % pollsPerWarning === 0)
        logger.warn({}, "Not voting yet: a new cluster needs all members, and a repair a leader");
    }
    await this.#update({ hasHistory: true });
  }

  async #mayBootstrap(): Promise<boolean> {
    const { id, logger } = this.#dependencies;
    const { voters, storageId, clusterId } = this.#record;
    const getReport = (peer = 0): StorageReport | undefined => {
      const report = this.#reports.get(peer);
      return report?.membersHash === this.#membersHash ? report : undefined;
    };
    const [coordinator, ...others] = voters;
    if (id !== coordinator) return getReport(coordinator)?.bootstrapStorageId === storageId;
    if (clusterId !== 0) return this.#record.bootstrapStorageIds.length > 0;
    if (!others.every((peer) => getReport(peer)?.clusterId === 0)) return false;
    const bootstrapStorageIds = voters.map(
      (one) => [one, getReport(one)?.storageId ?? storageId] as const,
    );
    await this.#update({ bootstrapStorageIds, clusterId: hashToId(bootstrapStorageIds.join()) });
    this.#reported = this.#record;
    logger.warn({ voters }, "Created a new cluster, because no member has data");
    return true;
  }

  #update(changes: Partial<MemberRecord>): Promise<void> {
    this.#record = { ...this.#record, ...changes };
    return saveMemberRecord(this.#dependencies.wal, this.#record);
  }
}
