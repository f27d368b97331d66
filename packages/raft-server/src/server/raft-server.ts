import {
  adaptLogger,
  anObject,
  arrayOf,
  aString,
  checkArgument,
  closeAll,
  createDefaultLogger,
  integer,
  rule,
  withMethods,
} from "@octopii/common";
import type { Clock, FileSystem, NodeId, Transport, WriteAheadLog } from "@octopii/interfaces";
import {
  emptyConfiguration,
  openRaftNode,
  type RaftNode,
  type RaftNodeDependencies,
  type RaftNodeEvent,
  type RaftNodeOptions,
} from "@octopii/raft";
import { resolveDependencies, resolveRaftNodeOptions } from "@octopii/raft/internal";
import { printToStderr } from "@octopii/system";
import { BootstrapProtocol } from "../bootstrap/bootstrap-protocol.js";
import { addAddressBook } from "../membership/add-address-book.js";
import { AddressBook } from "../membership/address-book.js";
import { anAddress } from "../membership/address-rule.js";
import { createMembership, type Membership } from "../membership/membership.js";
import { closeCodes } from "../network/peers/close-codes.js";
import type { LinkDependencies } from "../network/peers/link-types.js";
import { type MemberAddress, Peers } from "../network/peers/peers.js";
import { TransportPeerNetwork } from "../network/transport-peer-network.js";
import { FileSnapshotStorage } from "../storage/file-snapshot-storage.js";
import { WalLogStorage } from "../storage/wal-log-storage.js";
import { loadMemberRecord, type MemberRecord, saveMemberRecord } from "./member-record.js";

/** Options of {@link startRaftServer}. */
export interface RaftServerOptions extends RaftNodeOptions {
  /** The cluster's name, as in the members' certificates. */
  readonly cluster: string;
  /** This node's ID, as in its certificate. */
  readonly id: NodeId;
  /**
   * This node and the members to dial first. They are the voters of a new cluster, which forms once
   * all of them run with the same IDs. Later changes replicate their addresses.
   */
  readonly members: readonly MemberAddress[];
  /** Default: this node's address in `members`. */
  readonly listenAddress?: string;
}

/** Dependencies of {@link startRaftServer}. The default logger prints warnings to stderr. */
export interface RaftServerDependencies<Result>
  extends Omit<RaftNodeDependencies<Result>, "storage" | "snapshots" | "network"> {
  /** An open log of `@octopii/walrus`. Snapshots go to the folder `snapshots` in its directory. */
  readonly wal: WriteAheadLog;
  readonly transport: Transport;
  /** The file system of `wal`. Default: the system's. */
  readonly fileSystem?: FileSystem;
  /** Called synchronously for every event of the node. Must not throw. */
  readonly onEvent?: (event: RaftNodeEvent) => void;
}

/** A Raft node with its storage and connections. */
export interface RaftServer<Result> extends Membership {
  readonly node: RaftNode<Result>;
  /** Returns a node's replicated address, or else the one in `members`, or else null. */
  getAddress(id: NodeId): string | null;
  /** Closes the node, the transport and the WAL. Repeated calls return the same promise. */
  readonly close: () => Promise<void>;
}

/** A generous bound on the headers around the entries of a message or a write. */
const headerBytes = 64 * 1024;
const call = "startRaftServer()";
const aMember = rule(
  "{ id, address }",
  (value) => integer(1).accepts(Object(value).id) && anAddress.accepts(Object(value).address),
);

/**
 * Runs one member of a durable cluster, and resolves once it listens. The server owns `wal` and
 * `transport`, and closes them also if it fails to start. The state machine needs `snapshot` and
 * `restore`, so that the log is compacted.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if the WAL has lost data or belongs to another node.
 * @throws TypeError or RangeError for invalid arguments, including a WAL with unsafe options; or
 *   the error of the storage or the transport.
 */
export async function startRaftServer<Result>(
  options: RaftServerOptions,
  dependencies: RaftServerDependencies<Result>,
): Promise<RaftServer<Result>> {
  checkArgument(call, "dependencies", dependencies, anObject);
  const { wal, transport, fileSystem, onEvent, ...given } = dependencies;
  checkArgument(call, "dependencies.wal", wal, withMethods("an open WAL", "appendBatch"));
  checkArgument(call, "dependencies.transport", transport, withMethods("a transport", "listen"));
  const closers: (() => unknown)[] = [() => transport.close(), () => wal.close()];
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => (closing ??= closeAll(closers));
  try {
    const aStateMachine = withMethods("a state machine", "snapshot", "restore");
    checkArgument(call, "dependencies.stateMachine", given.stateMachine, aStateMachine);
    const config = resolveServerOptions(options, wal);
    const { cluster, id, voters } = config;
    const logger = given.logger
      ? adaptLogger(given.logger)
      : createDefaultLogger(id, printToStderr);
    const shared = { ...resolveDependencies(given), logger };
    const storage = new WalLogStorage(wal);
    const snapshots = new FileSnapshotStorage(
      `${wal.config.directory}/snapshots`,
      fileSystem,
      logger,
    );
    await snapshots.prepare();
    const own = { owner: `node ${id} of ${cluster}`, voters };
    const record = await loadMemberRecord(wal, own, (await snapshots.list(0)).length > 0);
    const { peers, network } = createNetwork(config, { ...shared, transport, warnAfterMs: 3_000 });
    const book = new AddressBook(config.members);
    const dialMembers = (): void => peers.setMembers(book.members());
    const stateMachine = await addAddressBook(given.stateMachine, book, snapshots, dialMembers);
    const node = await openRaftNode(
      { id, configuration: { ...emptyConfiguration, voters: record.voters }, recoverIfEmpty: true },
      { ...shared, stateMachine, storage, snapshots, network },
      config.raft,
      onEvent,
    );
    const bootstrap = createBootstrap(id, record, { ...shared, node, peers, wal, book });
    closers.unshift(
      () => bootstrap.close(),
      () => node.close(),
      () => peers.close(),
    );
    bootstrap.start();
    guardPeers(config, { node, peers, network, book, bootstrap, clock: shared.clock });
    await transport.listen({
      address: config.listenAddress,
      onConnection: (connection) => {
        if (peers.admit(connection)) peers.accept(connection);
      },
    });
    dialMembers();
    bootstrap.watch();
    return {
      ...createMembership(node, book),
      getAddress: (id) => book.getAddress(id),
      node,
      close,
    };
  } catch (error) {
    // Report the original error, not a failure to close.
    await close().catch(() => undefined);
    throw error;
  }
}

type ServerConfig = ReturnType<typeof resolveServerOptions>;

function resolveServerOptions(options: RaftServerOptions, wal: WriteAheadLog) {
  checkArgument(call, "options", options, anObject);
  const { cluster, id, members, listenAddress, ...rest } = options;
  checkArgument(call, "options.cluster", cluster, aString);
  checkArgument(call, "options.members", members, arrayOf(aMember));
  const voters = members.map((member) => member.id).sort((a, b) => a - b);
  const own = members.find((member) => member.id === id);
  if (own === undefined || new Set(voters).size < voters.length)
    throw new RangeError(`members must list node ${id}, and each ID once, but has [${voters}].`);
  const raft = resolveRaftNodeOptions(rest);
  const maxBatchBytes = raft.maxEntryBytes + raft.maxAppendBytes + headerBytes;
  const inFlightBytes = Math.max(raft.maxUncommittedBytes, raft.maxInflightBytes) + maxBatchBytes;
  const { maxRecordBytes, maxQueuedBytes } = wal.config;
  // An append that the WAL rejects would stop the node.
  if (maxRecordBytes < maxBatchBytes || maxQueuedBytes < inFlightBytes)
    throw new RangeError(
      `The WAL's limits are too low for Raft's. Open it with at least maxRecordBytes: ${maxBatchBytes} and maxQueuedBytes: ${inFlightBytes}.`,
    );
  const limits = {
    maxFrameBytes: maxRecordBytes,
    maxBatchBytes,
    maxQueuedBytes: 2 * raft.maxInflightBytes,
  };
  return {
    cluster,
    id,
    members,
    voters,
    raft,
    limits,
    listenAddress: listenAddress ?? own.address,
  };
}

/** Runs the bootstrap protocol on the member record in the WAL. */
function createBootstrap(
  id: NodeId,
  stored: MemberRecord,
  dependencies: Pick<LinkDependencies, "clock" | "scheduler" | "logger"> & {
    readonly node: Omit<RaftNode<unknown>, "propose">;
    readonly peers: Peers;
    readonly wal: WriteAheadLog;
    readonly book: AddressBook;
  },
): BootstrapProtocol {
  const { node, peers, wal, book, logger } = dependencies;
  const { voters } = stored;
  let record = stored;
  return new BootstrapProtocol(
    { id, initialIds: voters, state: stored, stateMachineHash: 0, pollMs: 100 },
    {
      ...dependencies,
      save(changes) {
        record = { ...record, ...changes };
        const saving = saveMemberRecord(wal, record);
        // No later vote may become durable without this record.
        saving.catch((error: unknown) => node.fail(error));
        return saving;
      },
      redial() {
        for (const member of book.members()) peers.refresh(member.id);
      },
      warnWaiting: () =>
        logger.warn({}, "Not voting yet: a new cluster needs all members, and a repair a leader"),
      onClusterCreated: () =>
        logger.warn({ voters }, "Created a new cluster, because no member has data"),
    },
  );
}

function createNetwork(
  config: ServerConfig,
  dependencies: LinkDependencies,
): { peers: Peers; network: TransportPeerNetwork } {
  const backoff = { minMs: 100, maxMs: 500 };
  const peers = new Peers(config, { acceptStream: () => false }, dependencies, backoff);
  const network = new TransportPeerNetwork(
    (to) => peers.connectionTo(to),
    config.limits,
    dependencies.logger,
    dependencies.clock,
  );
  peers.network = network;
  return { peers, network };
}

/** Decides which nodes may connect, and whose Raft messages are accepted. */
function guardPeers(
  { cluster, voters: listed, raft }: ServerConfig,
  parts: ReturnType<typeof createNetwork> & {
    readonly node: Omit<RaftNode<unknown>, "propose">;
    readonly book: AddressBook;
    readonly bootstrap: BootstrapProtocol;
    readonly clock: Clock;
  },
): void {
  const { node, peers, network, book, bootstrap, clock } = parts;
  // Five election timeouts without a leader are more than an ordinary election takes.
  const nonMemberDelayMs = 5 * raft.electionTicks * raft.tickMs;
  let leaderlessSince: number | null = clock.now();
  const hasCluster = (): boolean => bootstrap.identity.clusterId !== 0;
  peers.isRemoved = (id) => book.removed.has(id) && !node.isMember(id);
  peers.admit = (connection) => {
    const { nodeId, cluster: named } = connection.peer;
    // A new node adopts the cluster ID of its first peer, so that one must be listed.
    const isAllowed = nodeId !== null && (hasCluster() || listed.includes(nodeId));
    if (isAllowed && (named ?? cluster) === cluster) return true;
    connection.close(closeCodes.wrongNode, `not in the members of cluster ${cluster}`);
    return false;
  };
  network.accepts = (from) => {
    if (!hasCluster()) return false;
    leaderlessSince = node.leaderId === 0 ? (leaderlessSince ?? clock.now()) : null;
    if (node.isMember(from) || node.leaderId === from) return true;
    if (leaderlessSince === null || (book.removed.has(from) && !listed.includes(from)))
      return false;
    // A node that finds no leader among its members may have missed the entry that added the
    // sender. One with an empty log does not know the members at all.
    return clock.now() - leaderlessSince >= nonMemberDelayMs || node.status().lastIndex === 0;
  };
}
