import type { NodeId, Timer } from "@octopii/interfaces";
import type { RaftNode } from "@octopii/raft";
import {
  KnownPeers,
  type Peers,
  type StorageIdentity,
  type StorageReport,
} from "@octopii/raft-server/internal";
import type { ResolvedDependencies } from "../options/dependencies.js";
import type { RaftGroup } from "../replication/raft-group.js";
import {
  type DataDirectory,
  type DirectoryState,
  singleNodeCluster,
} from "../storage/directory/data-directory.js";
import { hashFnv1a, mismatchError } from "../storage/directory/identity-file.js";
import { configurationError } from "../types/errors.js";
import type { NodeConfig } from "../types/node-options.js";

/** The dependencies of {@link Bootstrapper}. */
interface BootstrapperDependencies {
  readonly config: NodeConfig;
  readonly dependencies: Pick<
    ResolvedDependencies,
    "clock" | "scheduler" | "logger" | "stateMachine"
  >;
}

/** The delay before the first warning of a waiting node, and the interval between warnings. */
const warningDelayMs = { first: 5_000, next: 30_000 };
const replayPollMs = 2;
const loopback = /^(localhost|127(\.\d+){3}|\[::1\]):\d+$/;

/**
 * Whether a single initial member need not listen for members that were added later. None can dial
 * a port that the system chooses. A local development cluster, whose name the development
 * certificates fix, accepts the risk and relies on `#retractCluster`.
 */
function startsAtOnce({ cluster, members, listenAddress }: NodeConfig): boolean {
  const isLocal = loopback.test(members[0]?.address ?? "") && loopback.test(listenAddress);
  return listenAddress.endsWith(":0") || (isLocal && cluster === singleNodeCluster);
}

/**
 * Decides when a node with an empty data directory may vote. Such a directory may be new or wiped,
 * so Raft opens it in the recovering state. The node leaves that state when a leader has repaired
 * it, or when the cluster bootstraps:
 *
 * 1. The coordinator, which is the initial member with the lowest ID, waits until every other
 *    initial member has reported in a handshake that it has no history.
 * 2. It durably records their storage IDs and a new cluster ID.
 * 3. Each initial member bootstraps once the coordinator reports its storage ID as one of those.
 *
 * Only one member counts the reports, because a report could otherwise be outdated by another
 * member's bootstrap. With `discovery`, the coordinator also needs a probe in which every replica
 * is empty, because a replica that joined later may hold the only data.
 *
 * Directories that were restored from a backup bootstrap in the same way, but without a probe.
 */
export class Bootstrapper {
  readonly #context: BootstrapperDependencies;
  readonly #directory: DataDirectory;
  readonly #peers: Peers;
  readonly #group: RaftGroup;
  readonly #raft: RaftNode<unknown>;
  /** Ascending; empty on a joining node. */
  readonly #initialIds: readonly NodeId[];
  /** The initial members' latest reports. */
  readonly #reports = new Map<NodeId, StorageReport>();
  #identity: StorageIdentity;
  /** The time before which the coordinator does not bootstrap. */
  #listenUntil: number;
  /** Whether discovery cannot rule out that a replica has data. */
  #needsProbe: boolean;
  /** Until then, a member of an earlier cluster ends the one that this node has created alone. */
  #provisionalUntil = Number.NEGATIVE_INFINITY;
  #warnAt = 0;
  /** A bootstrap or a change of the storage ID is in progress. */
  #isBusy = false;
  #isClosed = false;
  #timer: Timer | null = null;

  constructor(
    context: BootstrapperDependencies,
    directory: DataDirectory,
    peers: Peers,
    group: RaftGroup,
  ) {
    const { join, members, electionTimeoutMs } = context.config;
    const twoElectionTimeoutsMs = 2 * electionTimeoutMs;
    this.#context = context;
    this.#directory = directory;
    this.#peers = peers;
    this.#group = group;
    this.#raft = group.raft;
    this.#initialIds = join ? [] : members.map(({ id }) => id).sort((a, b) => a - b);
    const { storageId, clusterId, hasHistory, backup } = directory.state;
    const stateMachineHash = hashFnv1a(context.dependencies.stateMachine.name ?? "");
    const membersHash = join ? 0 : hashFnv1a(this.#initialIds.join(" ") + (backup ?? ""));
    // A joining node forgets its cluster until it has entries, so that its seed can be corrected.
    const isUnbound = join && !hasHistory && group.isLogEmpty;
    this.#identity = {
      storageId,
      clusterId: isUnbound ? 0 : clusterId,
      membersHash,
      stateMachineHash,
      hasHistory,
    };
    // A single initial member has no reports to wait for. Members added since will dial it.
    // They also dial a replica whose DNS server does not list them yet.
    this.#needsProbe = context.config.discovery !== null && backup === undefined;
    const mayHaveGrown = this.#initialIds.length === 1 && !startsAtOnce(context.config);
    const listenMs = mayHaveGrown || this.#needsProbe ? twoElectionTimeoutsMs : 0;
    this.#listenUntil = context.dependencies.clock.now() + listenMs;
  }

  get clusterId(): number {
    return this.#identity.clusterId;
  }

  get isRestored(): boolean {
    return this.#directory.state.backup !== undefined;
  }

  /** Whether the node was restored and still waits for the other restored members. */
  get isRestoring(): boolean {
    return this.isRestored && this.clusterId === 0;
  }

  /**
   * Enables handshakes and dials the members.
   * @throws {CoreError} `CONFIGURATION_INVALID` if the node was restored with other members.
   */
  start(): void {
    if (this.isRestoring) this.#checkRestoredMembers();
    const directory = this.#directory;
    this.#peers.start(
      new KnownPeers(directory.state.peers, {
        getIdentity: () =>
          this.isRestoring ? { ...this.#identity, isRestoring: true } : this.#identity,
        getBootstrapStorageId: (id) => this.#getBootstrapStorageId(id),
        onReport: (id, report) => this.#onReport(id, report),
        onRestoringPeerRejected: () => this.#postponeBootstrap(),
        onOtherCluster: (id) => this.#retractCluster(id),
        save: (peers) => this.#save(directory.update({ peers })),
      }),
    );
    this.#peers.onRejected = (peer, error) => {
      // A non-member could otherwise make every voter stop voting, with no leader to repair them.
      if (!this.#raft.isMember(peer) && !this.#group.isLogEmpty) return;
      if (error === "storageIdMismatch") this.#run(() => this.#replaceStorageId());
    };
    this.#peers.setMembers(this.#group.addressBook.members());
    if (this.#isNew && this.#initialIds.length > 1)
      this.#context.dependencies.logger.info(
        { waitingFor: this.waitingFor },
        "Waiting for the other initial members",
      );
    this.watch();
  }

  /** Polls until the node may vote, and warns meanwhile. Call it when a recovery begins. */
  watch(): void {
    this.#warnAt = this.#context.dependencies.clock.now() + warningDelayMs.first;
    this.#timer?.cancel();
    this.#poll();
  }

  /** Records whether the replicas that DNS lists have data. `incomplete` means unknown. */
  recordProbe(result: "empty" | "used" | "incomplete"): void {
    if (this.isRestored) return;
    this.#needsProbe = result !== "empty";
    const isCoordinator = this.#initialIds[0] === this.#context.config.id;
    if (result !== "used" || !isCoordinator || !this.#isNew || this.#isBusy) return;
    // The replica with the data may be gone at the next probe, so the finding must be durable.
    if (this.#identity.clusterId === 0) this.#beginRepair({});
  }

  /** Whether the node has lost data and has not been repaired yet. */
  get isRecovering(): boolean {
    return this.#raft.isRecovering && this.#identity.hasHistory;
  }

  /** The initial members that this node needs before it can bootstrap. */
  get waitingFor(): NodeId[] {
    if (!this.#isNew) return [];
    const { id: ownId } = this.#context.config;
    const [coordinator] = this.#initialIds;
    const missing = this.#initialIds.filter((id) => id !== ownId && !this.#reports.has(id));
    return missing.length > 0 || coordinator === undefined || coordinator === ownId
      ? missing
      : [coordinator];
  }

  /** Explains why the node does not vote yet, with the remedy. */
  describeWait(): string {
    const { id, directory } = this.#context.config;
    if (this.#wasNeverAdded)
      return `Node ${id} is not a member: the cluster already exists, and listing a node in members does not add it. List only this node in members, set join to the address of a member, restart it, and run "octopii members promote ${id}".`;
    if (this.isRecovering)
      return `Node ${id} is recovering from data loss and needs a leader to repair it. If the other voters cannot form a quorum without it, see "octopii recover". Any damaged files are in ${directory}/quarantine.`;
    const { discovery } = this.#context.config;
    if (discovery !== null && this.#initialIds.length === 0)
      return `Node ${id} has not joined the cluster yet. It joins when a replica of ${discovery.name} is the leader.`;
    if (this.#initialIds.length === 0)
      return `Node ${id} has not joined the cluster yet. Wait, or add it with "octopii members add".`;
    const { waitingFor } = this;
    if (waitingFor.length === 0) return `Node ${id} is bootstrapping the cluster. Retry shortly.`;
    const option = discovery === null ? "members option" : "discovery.size";
    return `Node ${id} is waiting for node ${waitingFor.join(" and node ")} to bootstrap the cluster. Start every initial member with the same ${option}. If the cluster existed before and has lost its quorum, see "octopii recover".`;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Whether the node has never been admitted, as far as it knows. */
  get #isNew(): boolean {
    return this.#raft.isRecovering && !this.#identity.hasHistory;
  }

  /**
   * Whether the cluster exists, and no peer has counted this node or seen it with another
   * directory. A peer may have lost those records, so this only selects the advice. The node still
   * does not vote.
   */
  get #wasNeverAdded(): boolean {
    const { storageId, clusterId } = this.#identity;
    if (clusterId === 0 || this.#reports.size === 0 || !this.#group.isLogEmpty) return false;
    if (this.#context.config.discovery !== null || this.#raft.leaderId !== 0) return false;
    return [...this.#reports.values()].every(
      (one) => one.bootstrapStorageId === 0 && [0, storageId].includes(one.firstStorageId),
    );
  }

  /**
   * The handshake compares the configured members, but Raft counts quorums among those in the
   * restored snapshot. If they differed, one cluster could have several leaders.
   */
  #checkRestoredMembers(): void {
    const restored = this.#raft.status().configuration.voters.toSorted((a, b) => a - b);
    if (restored.join() === this.#initialIds.join()) return;
    const { directory, join } = this.#context.config;
    const found = join ? "joins an existing cluster" : `has the members ${this.#initialIds}`;
    throw configurationError([
      `${directory} was restored with the members ${restored}, but the node ${found}. Start it with the options of the restore, or empty the directory and restore again`,
    ]);
  }

  /** Creates no empty cluster for as long as a restored member keeps dialing this node. */
  #postponeBootstrap(): void {
    const { config, dependencies } = this.#context;
    this.#listenUntil =
      dependencies.clock.now() + 2 * (config.reconnectMaxMs + config.electionTimeoutMs);
  }

  /**
   * Stops a node that turns out to be the wiped first member of the peer's cluster. It cannot
   * recover in place: both logs start alike, and its state machine may have applied commands.
   */
  #retractCluster(peer: NodeId): void {
    const { config, dependencies } = this.#context;
    if (this.#isClosed || dependencies.clock.now() >= this.#provisionalUntil) return;
    this.close();
    this.#save(this.#directory.disownLog());
    this.#raft.fail(
      mismatchError(
        `Node ${config.id} created a new cluster because ${config.directory} was empty, but node ${peer} belongs to an earlier one. Start the node again: it moves what it has written since to the quarantine, and recovers from that cluster.`,
      ),
    );
  }

  #poll(): void {
    if (this.#isClosed || this.#raft.stoppedBy !== null) return;
    const { config, dependencies } = this.#context;
    const { clock, scheduler, logger } = dependencies;
    if (!this.#raft.isRecovering && !this.#isBusy) {
      this.#record({ hasHistory: true });
      this.#campaignIfAlone();
      return this.#save(this.#directory.quarantine.markRepaired());
    }
    // A recovering node sends no Raft messages on its own, so nothing else redials.
    for (const { id } of this.#group.addressBook.members())
      if (!this.#peers.isRemoved(id)) this.#peers.connectionTo(id);
    const [coordinator] = this.#initialIds;
    if (this.#isNew && coordinator !== undefined) this.#peers.refresh(coordinator);
    // A member may have learned the cluster ID from a replica that this node cannot reach.
    if (config.discovery !== null && this.#identity.clusterId === 0)
      for (const { id } of this.#group.addressBook.members()) this.#peers.refresh(id);
    this.#bootstrapIfAllowed();
    // The join task reports the problems of a new joining node.
    const isJoining = this.#isNew && coordinator === undefined;
    if (!isJoining && clock.now() >= this.#warnAt && this.#raft.leaderId === 0) {
      this.#warnAt = clock.now() + warningDelayMs.next;
      logger.warn({ waitingFor: this.waitingFor }, this.describeWait());
    }
    this.#timer = scheduler.setTimer(config.tickMs, () => this.#poll());
  }

  /** The only voter has no leader to wait for. It must apply its log to know that it is alone. */
  #campaignIfAlone(): void {
    const { config, dependencies } = this.#context;
    const { leaderId, commitIndex, appliedIndex, configuration } = this.#raft.status();
    if (configuration.voters.join() !== `${config.id}` || leaderId !== 0) return;
    if (this.#raft.stoppedBy !== null) return;
    if (appliedIndex >= commitIndex) this.#raft.campaign();
    else this.#timer = dependencies.scheduler.setTimer(replayPollMs, () => this.#campaignIfAlone());
  }

  #onReport(id: NodeId, report: StorageReport): void {
    if (this.#initialIds.includes(id)) {
      if (!this.#reports.has(id) && report.membersHash !== 0) this.#warnIfNotMember(id);
      this.#reports.set(id, report);
    }
    const { storageId, clusterId } = this.#identity;
    if (clusterId === 0 && report.clusterId !== 0) this.#record({ clusterId: report.clusterId });
    this.#bootstrapIfAllowed();
    if (!this.#isNew || this.#isBusy || (report.clusterId === 0 && !report.hasHistory)) return;
    // The cluster exists. The node has lost its data if the peer knew it with another directory, or
    // if the coordinator did not count this one.
    const wasReplaced = report.firstStorageId !== 0 && report.firstStorageId !== storageId;
    const [coordinator] = this.#initialIds;
    if (!wasReplaced && coordinator !== id && coordinator !== this.#context.config.id) return;
    // The coordinator counted this directory, but the node has restarted with other members.
    if (report.bootstrapStorageId === storageId) return;
    const { config, dependencies } = this.#context;
    if (config.discovery === null || wasReplaced || coordinator === config.id)
      return this.#beginRepair({ peer: id });
    // A replica that was added together with a larger `size` takes itself for an initial member.
    this.#record({ hasHistory: true });
    dependencies.logger.info({ peer: id }, "The cluster exists already; joining it");
  }

  #warnIfNotMember(peer: NodeId): void {
    const { config, dependencies } = this.#context;
    if (config.discovery !== null || this.#raft.leaderId !== config.id) return;
    if (this.#raft.isMember(peer) || this.#peers.isRemoved(peer)) return;
    dependencies.logger.warn(
      { peer },
      "A node that is listed in members is not a member; start it with the join option to add it",
    );
  }

  #beginRepair(fields: { peer?: NodeId }): void {
    this.#record({ hasHistory: true });
    this.#context.dependencies.logger.error(
      { ...fields, directory: this.#context.config.directory },
      // The only peer that has reported so far may have been wiped too.
      this.#wasNeverAdded
        ? "The cluster exists, but this peer does not know this node; if it was never a member, use the join option to add it"
        : "The data directory is empty, but this node was a member before; recovering from the leader",
    );
  }

  #bootstrapIfAllowed(): void {
    const [coordinator] = this.#initialIds;
    if (!this.#isNew || coordinator === undefined) return;
    const { id } = this.#context.config;
    const report = this.#reports.get(coordinator);
    if (report !== undefined && report.membersHash !== this.#identity.membersHash) return;
    const bootstrapStorageId =
      coordinator === id ? this.#getBootstrapStorageId(id) : report?.bootstrapStorageId;
    if (bootstrapStorageId === this.#identity.storageId) this.#run(() => this.#bootstrap());
    else if (coordinator === id && this.#isClusterNew()) this.#run(() => this.#createCluster());
  }

  /** Whether every initial member has reported that it has no history. */
  #isClusterNew(): boolean {
    const { config, dependencies } = this.#context;
    const { clusterId, membersHash } = this.#identity;
    if (clusterId !== 0 || this.#needsProbe || dependencies.clock.now() < this.#listenUntil)
      return false;
    return this.#initialIds.every((id) => {
      const report = id === config.id ? this.#identity : this.#reports.get(id);
      return report?.membersHash === membersHash && !report.hasHistory;
    });
  }

  async #createCluster(): Promise<void> {
    const { config, dependencies } = this.#context;
    const isAlone = this.#initialIds.length === 1 && !this.isRestored;
    if (isAlone) this.#provisionalUntil = Number.POSITIVE_INFINITY;
    const { storageId } = this.#identity;
    const bootstrapStorageIds = this.#initialIds.map(
      (id) => [id, this.#reports.get(id)?.storageId ?? storageId] as const,
    );
    // Copies of restored directories have the same storage IDs, but each set is another cluster.
    const salt = this.isRestored ? ` ${dependencies.clock.wallTime()}` : "";
    const clusterId = hashFnv1a(bootstrapStorageIds.join(" ") + salt);
    await this.#directory.update({
      clusterId,
      bootstrapStorageIds,
      bootstrapSize: this.#initialIds.length,
    });
    if (this.#isClosed) return;
    this.#identity = { ...this.#identity, clusterId };
    // A node that has listened keeps its cluster, and the writes that it acknowledges from now on.
    const provisionalMs = isAlone && startsAtOnce(config) ? 2 * config.electionTimeoutMs : 0;
    this.#provisionalUntil = dependencies.clock.now() + provisionalMs;
    await this.#bootstrap();
  }

  async #bootstrap(): Promise<void> {
    // The cluster ID must be durable before the node votes.
    await this.#directory.update({
      clusterId: this.#identity.clusterId,
      bootstrapSize: this.#initialIds.length,
    });
    await this.#raft.bootstrap();
    // From now on the coordinator's report must not admit this node again, even if its log is lost.
    this.#record({ hasHistory: true });
    this.#context.dependencies.logger.info({}, "Cluster bootstrapped");
  }

  /** Handles a peer that has seen this node with a newer directory. */
  async #replaceStorageId(): Promise<void> {
    await this.#raft.beginRecovery();
    const storageId = hashFnv1a(
      `${this.#identity.storageId} ${this.#context.dependencies.clock.wallTime()}`,
    );
    await this.#directory.update({ storageId });
    this.#identity = { ...this.#identity, storageId };
    this.watch();
  }

  #getBootstrapStorageId(id: NodeId): number {
    if (this.#identity.clusterId === 0) return 0;
    return this.#directory.state.bootstrapStorageIds.find(([member]) => member === id)?.[1] ?? 0;
  }

  /** Runs one transition at a time. A failure stops the node. */
  #run(transition: () => Promise<void>): void {
    if (this.#isBusy || this.#isClosed) return;
    this.#isBusy = true;
    transition().then(
      () => {
        this.#isBusy = false;
        if (!this.#raft.isRecovering) this.watch();
      },
      (error: unknown) => this.#raft.fail(error),
    );
  }

  /** Changes the identity now, and persists it in the background. */
  #record(changes: Partial<Pick<DirectoryState, "clusterId" | "hasHistory">>): void {
    const { clusterId, hasHistory } = this.#identity;
    const changed = { clusterId, hasHistory, ...changes };
    if (changed.clusterId === clusterId && changed.hasHistory === hasHistory) return;
    this.#identity = { ...this.#identity, ...changes };
    if (!this.#isClosed) this.#save(this.#directory.update(changed));
  }

  #save(saving: Promise<void>): void {
    saving.catch((error: unknown) =>
      this.#context.dependencies.logger.warn({ error }, "Failed to update the data directory"),
    );
  }
}
