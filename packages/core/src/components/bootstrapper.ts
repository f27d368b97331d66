import { getErrorMessage, hashFnv1a, sleep } from "@octopii/common";
import type { NodeId, Timer } from "@octopii/interfaces";
import type { RaftNode } from "@octopii/raft";
import { BootstrapProtocol, type Peers } from "@octopii/raft-server/internal";
import type { ResolvedDependencies } from "../options/dependencies.js";
import type { RaftGroup } from "../replication/raft-group.js";
import { type DataDirectory, singleNodeCluster } from "../storage/directory/data-directory.js";
import { mismatchError } from "../storage/directory/identity-file.js";
import type { ConfiguredBackup } from "../types/backup-extension.js";
import { configurationError } from "../types/errors.js";
import type { NodeConfig } from "../types/node-options.js";

/** The dependencies of {@link Bootstrapper}. */
interface BootstrapperDependencies {
  readonly config: NodeConfig;
  readonly dependencies: Pick<
    ResolvedDependencies,
    "clock" | "scheduler" | "logger" | "stateMachine" | "fileSystem" | "random"
  >;
}

const replayPollMs = 2;
const backupRecheckMs = 5_000;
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
 * Runs the {@link BootstrapProtocol} on a node's data directory, and explains its waits.
 *
 * It also delays a new cluster while a member that joined later may hold the only data. With
 * `discovery`, the coordinator needs a probe in which every replica is empty, unless it was
 * restored from a backup. A single initial member first listens for such members. Only a restored
 * cluster bootstraps while the destination of its continuous backup has a history.
 */
export class Bootstrapper {
  readonly #context: BootstrapperDependencies;
  readonly #directory: DataDirectory;
  readonly #peers: Peers;
  readonly #group: RaftGroup;
  readonly #raft: RaftNode<unknown>;
  /** Ascending; empty on a joining node. */
  readonly #initialIds: readonly NodeId[];
  readonly #protocol: BootstrapProtocol;
  /** The time before which the coordinator does not bootstrap. */
  #listenUntil: number;
  /** Whether discovery cannot rule out that a replica has data. */
  #needsProbe: boolean;
  /** Before this time, a peer of an earlier cluster retracts the one that this node created. */
  #provisionalUntil = Number.NEGATIVE_INFINITY;
  #backupCheck: "notStarted" | "running" | "passed" = "notStarted";
  /** Why the continuous backup rules out a new cluster. */
  #backupProblem: string | null = null;
  readonly #closed = new AbortController();
  #timer: Timer | null = null;

  constructor(
    context: BootstrapperDependencies,
    directory: DataDirectory,
    peers: Peers,
    group: RaftGroup,
  ) {
    const { config, dependencies } = context;
    const { clock, scheduler, logger, stateMachine } = dependencies;
    const twoElectionTimeoutsMs = 2 * config.electionTimeoutMs;
    this.#context = context;
    this.#directory = directory;
    this.#peers = peers;
    this.#group = group;
    this.#raft = group.raft;
    this.#initialIds = config.join ? [] : config.members.map(({ id }) => id).sort((a, b) => a - b);
    // A single initial member has no reports to wait for. Members added since will dial it.
    // They also dial a replica whose DNS server does not list them yet.
    this.#needsProbe = config.discovery !== null && !this.isRestored;
    const mayHaveGrown = this.#initialIds.length === 1 && !startsAtOnce(config);
    this.#listenUntil =
      clock.now() + (mayHaveGrown || this.#needsProbe ? twoElectionTimeoutsMs : 0);
    const isAlone = this.#initialIds.length === 1 && !this.isRestored;
    // A node that first listens for other members never retracts a cluster once it is created.
    const provisionalMs = isAlone && startsAtOnce(config) ? twoElectionTimeoutsMs : 0;
    this.#protocol = new BootstrapProtocol(
      {
        id: config.id,
        initialIds: this.#initialIds,
        state: directory.state,
        stateMachineHash: hashFnv1a(stateMachine.name ?? ""),
        pollMs: config.tickMs,
      },
      {
        node: group.raft,
        peers,
        clock,
        scheduler,
        logger,
        save: (changes) => directory.update(changes),
        redial: () => this.#redial(),
        warnWaiting: () => logger.warn({ waitingFor: this.waitingFor }, this.describeWait()),
        mayCreateCluster: () =>
          !this.#needsProbe && clock.now() >= this.#listenUntil && this.#hasCheckedBackup(),
        onCreatingCluster: () => {
          if (isAlone) this.#provisionalUntil = Number.POSITIVE_INFINITY;
        },
        onClusterCreated: () => {
          this.#provisionalUntil = clock.now() + provisionalMs;
        },
        onFirstReport: (peer, { membersHash }) => {
          if (membersHash !== 0) this.#warnIfNotMember(peer);
        },
        onRepairNeeded: (peer, reason) => {
          // A replica that was added together with a larger `size` takes itself for an initial
          // member.
          if (config.discovery !== null && reason === "notCounted" && !this.#isCoordinator)
            logger.info({ peer }, "The cluster exists already; joining it");
          else this.#logRepair({ peer });
        },
        onVoting: () => {
          this.#timer?.cancel();
          this.#campaignIfAlone();
          this.#save(directory.quarantine.markRepaired());
        },
        onRestoringPeerRejected: () => this.#postponeBootstrap(),
        onOtherCluster: (peer) => this.#retractCluster(peer),
      },
    );
  }

  get clusterId(): number {
    return this.#protocol.identity.clusterId;
  }

  get storageId(): number {
    return this.#protocol.identity.storageId;
  }

  get isRestored(): boolean {
    return this.#directory.state.backup !== undefined;
  }

  /** Whether the node was restored and still waits for the other restored members. */
  get isRestoring(): boolean {
    return this.#protocol.isRestoring;
  }

  /**
   * Enables handshakes and dials the members.
   * @throws {CoreError} `CONFIGURATION_INVALID` if the node was restored with other members.
   */
  start(): void {
    if (this.isRestoring) this.#checkRestoredMembers();
    this.#protocol.start();
    this.#peers.setMembers(this.#group.addressBook.members());
    if (this.#protocol.isNew && this.#initialIds.length > 1)
      this.#context.dependencies.logger.info(
        { waitingFor: this.waitingFor },
        "Waiting for the other initial members",
      );
    this.watch();
  }

  /** Polls until the node may vote, and warns meanwhile. Call it when a recovery begins. */
  watch(): void {
    this.#timer?.cancel();
    this.#protocol.watch();
  }

  /** Records whether the replicas that DNS lists have data. `incomplete` means unknown. */
  recordProbe(result: "empty" | "used" | "incomplete"): void {
    if (this.isRestored) return;
    this.#needsProbe = result !== "empty";
    if (result !== "used" || !this.#isCoordinator || this.clusterId !== 0) return;
    // The replica with the data may be gone at the next probe, so the finding must be durable.
    if (this.#protocol.requireRepair()) this.#logRepair({});
  }

  /** Whether the node has lost data and has not been repaired yet. */
  get isRecovering(): boolean {
    return this.#raft.isRecovering && this.#protocol.identity.hasHistory;
  }

  /** The initial members that this node needs before it can bootstrap. */
  get waitingFor(): NodeId[] {
    return this.#protocol.waitingFor;
  }

  /** Explains why the node does not vote yet, with the remedy. */
  describeWait(): string {
    const { id, directory } = this.#context.config;
    if (this.#wasNeverAdded)
      return `Node ${id} is not a member: the cluster already exists, and listing a node in members does not add it. List only this node in members, set join to the address of a member, restart it, and run "octopii members promote ${id}".`;
    if (this.isRecovering)
      return `Node ${id} is recovering from data loss and needs a leader to repair it. If the other voters cannot form a quorum without it, see "octopii recover". Any damaged files are in ${directory}/quarantine.`;
    if (this.#backupProblem !== null && this.clusterId === 0)
      return `Node ${id} does not bootstrap a new cluster until its backup destination proves to be empty, and keeps checking. ${this.#backupProblem}`;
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
    this.#closed.abort();
    this.#protocol.close();
    this.#timer?.cancel();
  }

  get #isCoordinator(): boolean {
    return this.#initialIds[0] === this.#context.config.id;
  }

  /**
   * Whether the cluster exists, and no peer has counted this node or seen it with another
   * directory. A peer may have lost those records, so this only selects the advice. The node still
   * does not vote.
   */
  get #wasNeverAdded(): boolean {
    const { storageId, clusterId } = this.#protocol.identity;
    if (clusterId === 0 || this.#protocol.reports.size === 0 || !this.#group.isLogEmpty)
      return false;
    if (this.#context.config.discovery !== null || this.#raft.leaderId !== 0) return false;
    return [...this.#protocol.reports.values()].every(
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

  /** The first call starts the check, so a node that joins or is repaired never depends on it. */
  #hasCheckedBackup(): boolean {
    const { backup } = this.#context.config;
    if (!backup || this.isRestored) return true;
    if (this.#backupCheck === "notStarted") void this.#checkBackup(backup);
    return this.#backupCheck === "passed";
  }

  async #checkBackup(backup: ConfiguredBackup): Promise<void> {
    const { dependencies } = this.#context;
    this.#backupCheck = "running";
    try {
      await backup.expectNoHistory(dependencies, this.#closed.signal);
      this.#backupProblem = null;
      this.#backupCheck = "passed";
    } catch (error) {
      this.#backupProblem = getErrorMessage(error);
      await sleep(dependencies.scheduler, backupRecheckMs, this.#closed.signal);
      this.#backupCheck = "notStarted";
    }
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
    if (this.#closed.signal.aborted || dependencies.clock.now() >= this.#provisionalUntil) return;
    this.close();
    this.#save(this.#directory.disownLog());
    this.#raft.fail(
      mismatchError(
        `Node ${config.id} created a new cluster because ${config.directory} was empty, but node ${peer} belongs to an earlier one. Start the node again: it moves what it has written since to the quarantine, and recovers from that cluster.`,
      ),
    );
  }

  #redial(): void {
    const members = this.#group.addressBook.members();
    for (const { id } of members) if (!this.#peers.isRemoved(id)) this.#peers.connectionTo(id);
    // A member may have learned the cluster ID from a replica that this node cannot reach.
    if (this.#context.config.discovery !== null && this.clusterId === 0)
      for (const { id } of members) this.#peers.refresh(id);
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

  #warnIfNotMember(peer: NodeId): void {
    const { config, dependencies } = this.#context;
    if (config.discovery !== null || this.#raft.leaderId !== config.id) return;
    if (this.#raft.isMember(peer) || this.#peers.isRemoved(peer)) return;
    dependencies.logger.warn(
      { peer },
      "A node that is listed in members is not a member; start it with the join option to add it",
    );
  }

  #logRepair(fields: { peer?: NodeId }): void {
    this.#context.dependencies.logger.error(
      { ...fields, directory: this.#context.config.directory },
      // The only peer that has reported so far may have been wiped too.
      this.#wasNeverAdded
        ? "The cluster exists, but this peer does not know this node; if it was never a member, use the join option to add it"
        : "The data directory is empty, but this node was a member before; recovering from the leader",
    );
  }

  #save(saving: Promise<void>): void {
    saving.catch((error: unknown) =>
      this.#context.dependencies.logger.warn({ error }, "Failed to update the data directory"),
    );
  }
}
