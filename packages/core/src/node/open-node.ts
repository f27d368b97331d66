import { closeAll, getErrorMessage } from "@octopii/common";
import type { Connection, NodeId, Transport } from "@octopii/interfaces";
import type { PeerNetwork } from "@octopii/raft";
import type { FileSnapshotStorage } from "@octopii/raft-server";
import { Peers, TransportPeerNetwork } from "@octopii/raft-server/internal";
import { createRpc, type Rpc } from "@octopii/rpc";
import type { Walrus } from "@octopii/walrus";
import { copyGroup } from "../backup/snapshot-backup.js";
import { Bootstrapper } from "../components/bootstrapper.js";
import {
  createDataDirectory,
  createSnapshotStorage,
  isDamage,
  openLog,
  trackAppliedIndex,
} from "../disk/open-storage.js";
import { loadCertificates } from "../network/certificates/certificate-files.js";
import { injectFaults, tapNetwork } from "../network/raft/network-faults.js";
import { ConnectionLimit } from "../network/transport/connection-limit.js";
import { listen } from "../network/transport/listen.js";
import { ManagedTransport } from "../network/transport/managed-transport.js";
import { pinInitialMembers } from "../options/discovery.js";
import { attachedPeers } from "../permissions/attached-peers.js";
import { findQuicRefusal } from "../permissions/find-quic-refusal.js";
import { type FetchStatus, guardNetwork } from "../permissions/guard-network.js";
import { adminMethod } from "../protocol/admin-request.js";
import { MemberCalls } from "../protocol/member-calls.js";
import { leaderMethod, snapshotMethod, statusMethod } from "../protocol/methods.js";
import { maxCallTimeoutMs } from "../protocol/retry.js";
import { RaftGroup } from "../replication/raft-group.js";
import { createNodeRouter } from "../rpc/node-router.js";
import type { DataDirectory } from "../storage/directory/data-directory.js";
import { getLogLimits, maxSharedFrameBytes } from "../storage/log/log-limits.js";
import type { NodeContext, RunningNode } from "./node-context.js";
import { startFeatures } from "./start-features.js";

/** Extra space for the headers around a command in an RPC context or a Raft message. */
const envelopeBytes = 64 * 1024;

/**
 * Opens every component of a node. Checks that need no writes come first, so that a failed start
 * changes as little as possible: the log is opened last, and nothing is acknowledged before Raft
 * runs. On failure, everything opened so far is closed.
 */
export async function openNode(context: NodeContext): Promise<RunningNode> {
  const { config, dependencies, lane } = context;
  const closers: (() => unknown)[] = [dependencies.closeTasks, () => lane.close()];
  try {
    const loaded = { ...context, config: await loadCertificates(config, dependencies.fileSystem) };
    const directory = createDataDirectory(loaded, dependencies.stateMachine.name ?? "");
    const damage = await directory.check();
    const { managedTransport, transport } = openTransport(loaded);
    closers.push(() => (managedTransport ?? transport).close());
    const rpc = openRpc(context);
    closers.push(() => rpc.close({ timeoutMs: 0 }));
    const { peers, network } = openPeers(context, transport, rpc);
    closers.push(() => peers.close());
    const limit = new ConnectionLimit(config, dependencies.logger);
    const listener = await listen(config, dependencies, transport, (connection) => {
      if (peers.admit(connection) && limit.admit(connection)) peers.accept(connection);
    });
    closers.push(() => directory.drain());
    let bootstrapper: Bootstrapper | null = null;
    const onDataLost = (): void => bootstrapper?.watch();
    const connectionTo = createConnectionLookup(context, peers);
    const memberCalls = new MemberCalls(rpc, connectionTo);
    const fetchStatus: FetchStatus = (member) =>
      memberCalls.callNow(member, statusMethod, undefined, { timeoutMs: config.nonMemberDelayMs });
    const resources = { directory, peers, network, onDataLost, fetchStatus };
    const pinned = { ...context, config: pinInitialMembers(config, directory.state) };
    const { wal, group, snapshots } = await openOrQuarantine(pinned, resources, damage);
    context.permissions.attach(group);
    peers.isRemoved = (id) => context.permissions.getNodeRole(id) === "removed";
    if (managedTransport !== null)
      managedTransport.onRotated = (authorities) => directory.recordAuthorities(authorities);
    bootstrapper = new Bootstrapper(pinned, directory, peers, group);
    closers.push(
      () => wal.close(),
      () => group.close(),
    );
    bootstrapper.start();
    const host = { transport, managedTransport, listenAddress: listener.address, links: peers };
    const bulkTo = (member: NodeId) => peers.bulkTo(member);
    const calls = { rpc, memberCalls, peers: { connectionTo, bulkTo } };
    const components = { ...context, ...host, ...calls, wal, group, snapshots, bootstrapper };
    const features = startFeatures(context, components);
    const { repairer } = features.stateChecker;
    trackAppliedIndex(dependencies, directory, group.raft);
    const links: { close(): unknown }[] = [peers, managedTransport ?? transport];
    const closeOrder = [
      bootstrapper,
      listener,
      { close: () => repairer.stop() },
      { close: () => closeGroupAndNetwork(config, group, rpc, links) },
      repairer,
      wal,
      { close: () => directory.drain() },
      { close: dependencies.closeTasks },
    ];
    return {
      ...components,
      ...features,
      listenLocally: createLocalListen(peers, links),
      close: () => closeAll(closeOrder.map((component) => () => component.close())),
    };
  } catch (error) {
    await closeAll(closers.reverse()).catch((closeError: unknown) => {
      dependencies.logger.warn({ error: closeError }, "Cleanup after a failed start failed");
    });
    throw error;
  }
}

/** @param links - Receives each transport, so that it closes with the node's network. */
function createLocalListen(peers: Peers, links: unknown[]): RunningNode["listenLocally"] {
  const onConnection = (connection: Connection): void => {
    attachedPeers.add(connection.peer);
    peers.accept(connection);
  };
  return (transport, address) => {
    links.push(transport);
    return transport.listen({ address, onConnection });
  };
}

function createConnectionLookup(
  { config, dependencies }: NodeContext,
  peers: Peers,
): (member: NodeId) => Connection | null {
  return (member) => {
    if (member === config.id)
      throw new RangeError(`Node ${member} is this node. Pass the ID of another member.`);
    return dependencies.faults?.of(member).isCut ? null : peers.connectionTo(member);
  };
}

/** The group's close waits for the disk, which must not keep the connections open. */
async function closeGroupAndNetwork(
  { electionTimeoutMs, closeTimeoutMs }: NodeContext["config"],
  group: RaftGroup,
  rpc: Rpc,
  network: readonly { close(): unknown }[],
): Promise<void> {
  const groupClosed = group.close();
  // Reported below.
  groupClosed.catch(() => undefined);
  const timeoutMs = Math.min(electionTimeoutMs, closeTimeoutMs / 4);
  await closeAll([
    () => rpc.close({ timeoutMs, waitForPeers: true }),
    ...network.map((component) => () => component.close()),
    () => groupClosed,
  ]);
}

interface HostResources {
  readonly directory: DataDirectory;
  readonly peers: Peers;
  readonly network: PeerNetwork;
  readonly fetchStatus: FetchStatus;
  /** Called when Raft finds that acknowledged entries are missing. */
  readonly onDataLost: () => void;
}

/**
 * Opens the log and the group. If the files are damaged, quarantines them and opens empty storage,
 * which the leader then repairs.
 * @param damage - The result of {@link DataDirectory.check}.
 */
async function openOrQuarantine(
  context: NodeContext,
  resources: HostResources,
  damage: string | null,
): Promise<{ wal: Walrus; group: RaftGroup; snapshots: FileSnapshotStorage }> {
  const { directory } = resources;
  if (damage === null) await directory.claim();
  else {
    const quarantine = await directory.quarantineFiles();
    context.dependencies.logger.error(
      { damage, quarantine },
      "Damaged files were quarantined; recovering from the leader",
    );
  }
  let wal: Walrus | null = null;
  try {
    const mayResume = context.dependencies.stateMachine.persistence !== undefined;
    const onSync = (durationMs: number): void => context.recorders.recordFsync(durationMs);
    wal = await openLog(context, directory, { mayResume, onSync });
    const snapshots = createSnapshotStorage(context);
    return { wal, snapshots, group: await openGroup(context, resources, wal, snapshots) };
  } catch (error) {
    // Report the original error, not a failure to close.
    await wal?.close().catch(() => undefined);
    if (damage !== null || !isDamage(error)) throw error;
    return openOrQuarantine(context, resources, getErrorMessage(error));
  }
}

/** Opens the node's Raft group on the host's storage and network, and forwards its events. */
async function openGroup(
  context: NodeContext,
  { directory, peers, network, onDataLost, fetchStatus }: HostResources,
  wal: Walrus,
  snapshots: FileSnapshotStorage,
): Promise<RaftGroup> {
  const { config, dependencies, events } = context;
  const { stateMachine, clock, scheduler, random, logger, onEvent } = dependencies;
  await snapshots.prepare();
  // A crash may have interrupted a backup.
  await snapshots.removeBelow(copyGroup, Infinity);
  const host = {
    wal,
    snapshots: context.recorders.measureSnapshots(snapshots),
    network: guardNetwork(
      network,
      context.permissions,
      clock,
      config.nonMemberDelayMs,
      fetchStatus,
    ),
    clock,
    scheduler,
    random,
    logger,
    onTick: () => dependencies.polls.runDue(),
    stateDirectory: `${config.directory}/state`,
    getLogScope: () => directory.logScope,
    recordLog: async (lastIndex: number) => {
      await directory.verifyLogEnd(lastIndex);
      await directory.record(wal.status().logId);
    },
  };
  return RaftGroup.open(config, stateMachine, host, {
    onEvent: (event) => {
      if (event.type === "entriesLost") onDataLost();
      if ((event.type === "role" || event.type === "leader") && event.leaderId !== 0)
        context.retryTimers.wake();
      context.recorders.observe(event);
      context.commitTimer.observe(event);
      events.observe(event);
      onEvent?.(event);
    },
    onResumed: () => events.emit("replica:resumed"),
    onAddressesChanged: (members) => peers.setMembers(members),
  });
}

function openTransport({
  config,
  dependencies,
  permissions,
}: NodeContext): Pick<RunningNode, "managedTransport" | "transport"> {
  if (dependencies.transport !== null)
    return { managedTransport: null, transport: dependencies.transport };
  const managedTransport = new ManagedTransport(config, {
    ...dependencies,
    findQuicRefusal: (peer) => findQuicRefusal(permissions, config.members, peer),
  });
  return { managedTransport, transport: managedTransport.transport };
}

function openRpc({ config, permissions, dependencies }: NodeContext): Rpc {
  const { clock, scheduler, logger } = dependencies;
  const maxFrameBytes = config.maxEntryBytes + envelopeBytes;
  const maxQueuedBytes = Math.max(4 * maxFrameBytes, 64 * 1024 * 1024);
  const router = createNodeRouter(dependencies, permissions);
  const limits = {
    maxFrameBytes,
    maxQueuedBytes,
    maxInboundBytes: maxQueuedBytes,
    maxMemoryBytes: config.maxRpcMemoryBytes,
    maxTimeoutMs: maxCallTimeoutMs,
  };
  const priorityMethods = [statusMethod, leaderMethod, adminMethod, snapshotMethod].map(
    ({ name }) => name,
  );
  return createRpc({ clock, scheduler, logger, router, priorityMethods }, limits);
}

function openPeers(
  { config, dependencies, lane, permissions }: NodeContext,
  transport: Transport,
  rpc: Rpc,
): { peers: Peers; network: PeerNetwork } {
  const { clock, scheduler, random, logger, faults } = dependencies;
  const { id, cluster, reconnectMinMs, reconnectMaxMs } = config;
  const linkDependencies = {
    transport,
    clock,
    scheduler,
    polls: dependencies.polls,
    random: random.fork("reconnect"),
    logger,
    // Wait before warning, because members start and close at slightly different times.
    warnAfterMs: 3_000,
  };
  const served: Pick<Rpc, "acceptStream"> = {
    acceptStream: (stream, connection) =>
      lane.acceptStream(stream, connection) || rpc.acceptStream(stream, connection),
  };
  const peers = new Peers({ cluster, id, members: config.members }, served, linkDependencies, {
    minMs: reconnectMinMs,
    maxMs: reconnectMaxMs,
  });
  const { maxEntryBytes, maxAppendBytes, maxInflightBytes } = config;
  const limits = {
    // Other members may have higher limits, now or in the past. Accept all that the log can store.
    maxFrameBytes: getLogLimits(maxEntryBytes, config.raft).maxRecordBytes,
    maxBatchBytes: Math.min(maxEntryBytes + maxAppendBytes + envelopeBytes, maxSharedFrameBytes),
    maxQueuedBytes: 2 * maxInflightBytes,
  };
  const network = new TransportPeerNetwork(
    (peer) => peers.connectionTo(peer),
    limits,
    logger,
    linkDependencies.clock,
  );
  peers.network = network;
  peers.admit = (connection) => permissions.gate.admit(connection);
  const faulty =
    faults === null ? network : injectFaults(network, faults, scheduler, random.fork("faults"));
  return {
    peers,
    network: dependencies.onMessage === null ? faulty : tapNetwork(faulty, dependencies.onMessage),
  };
}
