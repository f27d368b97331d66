import type { Connection, NodeId, Transport } from "@octopii/interfaces";
import type { PeerNetwork } from "@octopii/raft";
import { createRpc, type Rpc } from "@octopii/rpc";
import type { Walrus } from "@octopii/walrus";
import { KnownPeers } from "../network/peers/known-peers.js";
import { Peers } from "../network/peers/peers.js";
import { FaultyNetwork } from "../network/raft/network-faults.js";
import { tapNetwork } from "../network/raft/tap-network.js";
import { TransportPeerNetwork } from "../network/raft/transport-peer-network.js";
import { adminMethod } from "../protocol/admin-request.js";
import { MemberCalls } from "../protocol/member-calls.js";
import { snapshotMethod, statusMethod } from "../protocol/methods.js";
import { maxCallTimeoutMs } from "../protocol/retry.js";
import { RaftGroup } from "../replication/raft-group.js";
import type { DataDirectory } from "../storage/directory/data-directory.js";
import { exchangeHashes } from "./exchange-hashes.js";
import type { NodeContext, RunningNode } from "./node-context.js";
import { createDataDirectory, createSnapshotStorage, openLog } from "./open-storage.js";
import { guardNetwork } from "./permissions/guard-network.js";
import { createNodeRouter } from "./rpc/node-router.js";
import { ConnectionLimit } from "./transport/connection-limit.js";
import { listen } from "./transport/listen.js";
import { ManagedTransport } from "./transport/managed-transport.js";

/** Extra space for the headers around a command in an RPC context or a Raft message. */
const envelopeBytes = 64 * 1024;

/**
 * Opens every component of a node. Checks that need no writes come first, so that a failed start
 * changes as little as possible: the log is opened last, and nothing is acknowledged before Raft
 * runs. On failure, everything opened so far is closed.
 */
export async function openNode(context: NodeContext): Promise<RunningNode> {
  const { config, dependencies, lane } = context;
  const closers: (() => unknown)[] = [() => dependencies.background.close(), () => lane.close()];
  try {
    const directory = createDataDirectory(context);
    await directory.check();
    const { managedTransport, transport } = await openTransport(context);
    closers.push(() => (managedTransport ?? transport).close());
    const rpc = openRpc(context);
    closers.push(() => rpc.close({ timeoutMs: 0 }));
    const { peers, network } = openPeers(context, transport, rpc);
    closers.push(() => peers.close());
    const limit = new ConnectionLimit(config, dependencies.logger);
    const listener = await listen(context, transport, (connection) => {
      if (limit.admit(connection)) peers.accept(connection);
    });
    await directory.claim();
    closers.push(() => directory.drain());
    const wal = await openLog(context, directory);
    closers.push(() => wal.close());
    const group = await openGroup(context, { wal, directory, peers, network });
    context.permissions.group = group;
    if (group.isLogEmpty) await directory.reinitialize();
    connectToPeers(context, peers, directory, group);
    const connectionTo = (member: NodeId): Connection | null => {
      if (member === config.id)
        throw new RangeError(`Node ${member} is this node. Pass the ID of another member.`);
      return dependencies.faults?.of(member).isCut ? null : peers.connectionTo(member);
    };
    const memberCalls = new MemberCalls(rpc, connectionTo);
    exchangeHashes(context, { rpc, memberCalls, group });
    const closeOrder = [
      listener,
      group,
      { close: () => rpc.close({ timeoutMs: 0 }) },
      peers,
      managedTransport ?? transport,
      wal,
      { close: () => directory.drain() },
      dependencies.background,
    ];
    return {
      transport,
      managedTransport,
      peers: { connectionTo },
      links: peers,
      rpc,
      memberCalls,
      group,
      close: () => closeAll(closeOrder.map((component) => () => component.close())),
    };
  } catch (error) {
    await closeAll(closers.reverse()).catch((closeError: unknown) => {
      dependencies.logger.warn({ error: closeError }, "Cleanup after a failed start failed");
    });
    throw error;
  }
}

interface HostResources {
  readonly wal: Walrus;
  readonly directory: DataDirectory;
  readonly peers: Peers;
  readonly network: PeerNetwork;
}

/** Opens the node's Raft group on the host's storage and network, and forwards its events. */
async function openGroup(
  context: NodeContext,
  { wal, directory, peers, network }: HostResources,
): Promise<RaftGroup> {
  const { config, dependencies, events } = context;
  const { stateMachine, clock, scheduler, random, logger, background, onEvent } = dependencies;
  const snapshots = createSnapshotStorage(context);
  await snapshots.prepare();
  const host = {
    wal,
    snapshots,
    network: guardNetwork(network, context.permissions, clock, config.removedDelayMs),
    clock,
    scheduler,
    random,
    logger,
    background,
    recordLog: () => directory.record(wal.status().logId),
  };
  return RaftGroup.open(config, stateMachine, host, {
    onEvent: (event) => {
      events.observe(event);
      onEvent?.(event);
    },
    onResumed: () => events.emit("replica:resumed"),
    onAddressesChanged: (members) => peers.setMembers(members),
  });
}

/** Enables handshakes and dials the members. Their current addresses are known only now. */
function connectToPeers(
  context: NodeContext,
  peers: Peers,
  directory: DataDirectory,
  group: RaftGroup,
): void {
  peers.start(createKnownPeers(context, directory, group));
  let rejections = 0;
  peers.onRejected = (by, error) => {
    // Ignore the first rejection: a newly elected leader may not know yet that this node was
    // removed and is joining again.
    if (error === "storageIdMismatch" && group.isLogEmpty && ++rejections > 1)
      group.raft.fail(directory.storageMismatchError(by));
  };
  peers.setMembers(group.addressBook.members());
}

function createKnownPeers(
  { dependencies: { logger } }: NodeContext,
  directory: DataDirectory,
  group: RaftGroup,
): KnownPeers {
  const view = { reliesOn: (id: NodeId) => group.reliesOn(id), isLogEmpty: () => group.isLogEmpty };
  return new KnownPeers(directory.storageId, directory.persistedPeers, view, (persisted) => {
    directory.savePeers(persisted).catch((error: unknown) => {
      logger.warn(
        { error },
        "Failed to save known peers to node.json; they will be rediscovered after a restart",
      );
    });
  });
}

async function openTransport({
  config,
  dependencies,
}: NodeContext): Promise<Pick<RunningNode, "managedTransport" | "transport">> {
  if (dependencies.transport !== null)
    return { managedTransport: null, transport: dependencies.transport };
  const managedTransport = await ManagedTransport.load(config, dependencies);
  return { managedTransport, transport: managedTransport.transport };
}

function openRpc({
  config,
  permissions,
  dependencies: { clock, scheduler, logger, services },
}: NodeContext): Rpc {
  const maxFrameBytes = config.maxEntryBytes + envelopeBytes;
  const maxQueuedBytes = Math.max(4 * maxFrameBytes, 64 * 1024 * 1024);
  const router = createNodeRouter(services, permissions, logger);
  const limits = {
    maxFrameBytes,
    maxQueuedBytes,
    maxInboundBytes: maxQueuedBytes,
    maxMemoryBytes: config.maxRpcMemoryBytes,
    maxTimeoutMs: maxCallTimeoutMs,
  };
  const priorityMethods = [statusMethod.name, adminMethod.name, snapshotMethod.name];
  return createRpc({ clock, scheduler, logger, router, priorityMethods }, limits);
}

function openPeers(
  { config, dependencies, lane }: NodeContext,
  transport: Transport,
  rpc: Rpc,
): { peers: Peers; network: PeerNetwork } {
  const { clock, scheduler, random, logger, faults } = dependencies;
  const { id, cluster, reconnectMinMs, reconnectMaxMs } = config;
  const linkDependencies = {
    transport,
    clock,
    scheduler,
    random: random.fork("reconnect"),
    logger,
  };
  const served: Pick<Rpc, "acceptStream"> = {
    acceptStream: (stream, connection) =>
      lane.acceptStream(stream, connection) || rpc.acceptStream(stream, connection),
  };
  const peers = new Peers({ cluster, id }, served, linkDependencies, {
    minMs: reconnectMinMs,
    maxMs: reconnectMaxMs,
  });
  const { maxEntryBytes, maxAppendBytes, maxInflightBytes } = config;
  const limits = {
    maxFrameBytes: maxEntryBytes + maxAppendBytes + envelopeBytes,
    maxQueuedBytes: 2 * maxInflightBytes,
  };
  const network = new TransportPeerNetwork((peer) => peers.connectionTo(peer), limits, logger);
  peers.network = network;
  const faulty =
    faults === null
      ? network
      : new FaultyNetwork(network, faults, scheduler, random.fork("faults"));
  return {
    peers,
    network: dependencies.onMessage === null ? faulty : tapNetwork(faulty, dependencies.onMessage),
  };
}

/**
 * Runs every closer, even if some fail.
 * @throws the first failure, after all have run.
 */
async function closeAll(closers: readonly (() => unknown)[]): Promise<void> {
  const failures: unknown[] = [];
  for (const close of closers) {
    try {
      await close();
    } catch (error) {
      failures.push(error);
    }
  }
  if (failures.length > 0) throw failures[0];
}
