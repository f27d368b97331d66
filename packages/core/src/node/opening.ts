import type { Connection, Listener, NodeId, Transport } from "@octopii/interfaces";
import type { LogStorage, PeerNetwork, RaftNode } from "@octopii/raft";
import { createRpc, type Rpc } from "@octopii/rpc";
import type { ShippingLane } from "@octopii/shipping-lane";
import { OwnTransport } from "../adapters/credentials/own-transport.js";
import { TransportPeerNetwork } from "../adapters/network/transport-peer-network.js";
import type { DataDirectory } from "../directory/data-directory.js";
import { CoreError } from "../errors.js";
import type { ConnectedPeers } from "../lane/node-lane.js";
import { Acquaintances } from "../peers/acquaintances.js";
import { FaultyNetwork } from "../peers/network-faults.js";
import { Peers } from "../peers/peers.js";
import { tappedNetwork } from "../peers/tapped-network.js";
import type { AddressBook } from "../replica/address-book.js";
import type { ApplyResult, Replica } from "../replica/replica.js";
import { MemberCalls } from "../service/member-calls.js";
import { nodeRouter } from "../service/node-router.js";
import { longestCallMs } from "../service/retry.js";
import type { NodeNews } from "./events.js";
import { dataDirectory, openLog } from "./opening-log.js";
import { openReplica } from "./opening-replica.js";
import type { NodeConfig } from "./options.js";
import type { NodePorts } from "./parts.js";

/** Room for what surrounds a command in an RPC frame or a Raft message. */
const envelopeBytes = 64 * 1024;

/** What a node consists of while it runs. */
export interface Running {
  readonly transport: Transport;
  /** Null where a transport was passed in. */
  readonly own: OwnTransport | null;
  readonly peers: ConnectedPeers;
  readonly rpc: Rpc;
  readonly raft: RaftNode<ApplyResult>;
  readonly replica: Replica;
  /** Raft's log, to be read. */
  readonly storage: Pick<LogStorage, "read">;
  readonly memberCalls: MemberCalls;
  /** Closes all of it, whatever fails on the way. */
  close(): Promise<void>;
}

/** What a node has from its making to its end. */
export interface NodeFrame {
  readonly config: NodeConfig;
  readonly ports: NodePorts;
  readonly book: AddressBook;
  readonly lane: ShippingLane;
  readonly news: NodeNews;
}

/**
 * Opens everything that a node consists of, in the order in which a refusal costs least: the log is the last to be touched, and only Raft
 * makes promises. What a failed start has opened is closed again.
 */
export async function openParts(frame: NodeFrame): Promise<Running> {
  const { config, ports, lane } = frame;
  const closers: (() => unknown)[] = [() => ports.background.close(), () => lane.close()];
  try {
    const directory = dataDirectory(frame);
    await directory.check();
    const { own, transport } = await openTransport(frame);
    closers.push(() => (own ?? transport).close());
    const rpc = openRpc(frame);
    closers.push(() => rpc.close({ timeoutMs: 0 }));
    const { peers, network } = openPeers(frame, transport, rpc);
    closers.push(() => peers.close());
    const listener = await listen(transport, config.listenAddress, peers);
    await directory.claim();
    closers.push(() => directory.settle());
    const wal = await openLog(frame, directory);
    closers.push(() => wal.close());
    const recordLog = (): Promise<void> => directory.record(wal.status().logId);
    const { raft, replica, storage } = await openReplica(frame, { wal, peers, network, recordLog });
    if (raft.status().lastIndex === 0) await directory.beginAnew();
    peers.introduce(acquaintancesOf(frame, directory, raft));
    let refusals = 0;
    peers.onRefused = (by, objection) => {
      // A leader who was elected in this moment may not know yet that we were removed, and are a newcomer.
      if (objection === "lostDisk" && raft.status().lastIndex === 0 && ++refusals > 1)
        raft.fail(directory.disownedBy(by));
    };
    // Only now is it known who has moved, or taken another's place.
    peers.reach(frame.book.members());
    const connectionTo = (member: NodeId): Connection | null => {
      if (member === config.id)
        throw new RangeError(`Node ${member} is this node; give the id of another member.`);
      return ports.faults?.of(member).isCut ? null : peers.connectionTo(member);
    };
    const reached = { connectionTo };
    const memberCalls = new MemberCalls(rpc, reached.connectionTo);
    const parts = [
      listener,
      raft,
      { close: () => rpc.close({ timeoutMs: 0 }) },
      peers,
      own ?? transport,
      wal,
      { close: () => directory.settle() },
      ports.background,
    ];
    return {
      transport,
      own,
      peers: reached,
      rpc,
      raft,
      replica,
      storage,
      memberCalls,
      close: () => closeAll(parts.map((part) => () => part.close())),
    };
  } catch (error) {
    await closeAll(closers.reverse()).catch((closeError: unknown) => {
      ports.logger.warn(
        { error: closeError },
        "What a failed start had opened could not be closed in full.",
      );
    });
    throw error;
  }
}

function acquaintancesOf(
  { ports: { logger } }: NodeFrame,
  directory: DataDirectory,
  raft: RaftNode<ApplyResult>,
): Acquaintances {
  const countsOn = (id: NodeId): boolean | null => {
    const { role, configuration, progress } = raft.status();
    if (role !== "leader" || raft.stoppedBy !== null) return null;
    const isVoter = configuration.voters.includes(id) || configuration.votersOutgoing.includes(id);
    return isVoter || progress.some((peer) => peer.id === id && peer.matchIndex > 0);
  };
  const view = { countsOn, isBlank: () => raft.status().lastIndex === 0 };
  return new Acquaintances(directory.disk, directory.memory, view, (memory) => {
    directory.remember(memory).catch((error: unknown) => {
      logger.warn(
        { error },
        "Whom this node has met could not be recorded; it learns it again after its next start.",
      );
    });
  });
}

async function openTransport({
  config,
  ports,
}: NodeFrame): Promise<{ own: OwnTransport | null; transport: Transport }> {
  if (ports.transport !== null) return { own: null, transport: ports.transport };
  const own = await OwnTransport.load(config, ports);
  return { own, transport: own.transport };
}

function openRpc({
  config,
  ports: { clock, scheduler, logger, services, authorize },
}: NodeFrame): Rpc {
  const maxFrameBytes = config.maxEntryBytes + envelopeBytes;
  const maxQueuedBytes = Math.max(4 * maxFrameBytes, 64 * 1024 * 1024);
  const router = nodeRouter(services, authorize, logger);
  const limits = {
    maxFrameBytes,
    maxQueuedBytes,
    maxInboundBytes: maxQueuedBytes,
    maxTimeoutMs: longestCallMs,
  };
  return createRpc({ clock, scheduler, logger, router }, limits);
}

function openPeers(
  { config, ports, lane }: NodeFrame,
  transport: Transport,
  rpc: Rpc,
): { peers: Peers; network: PeerNetwork } {
  const { clock, scheduler, random, logger, faults } = ports;
  const { id, cluster, reconnectMinMs, reconnectMaxMs } = config;
  const linkPorts = { transport, clock, scheduler, random: random.fork("reconnect"), logger };
  const served: Pick<Rpc, "acceptStream"> = {
    acceptStream: (stream, connection) =>
      lane.acceptStream(stream, connection) || rpc.acceptStream(stream, connection),
  };
  const peers = new Peers({ cluster, id }, served, linkPorts, {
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
    network: ports.onMessage === null ? faulty : tappedNetwork(faulty, ports.onMessage),
  };
}

/** Closes everything, whatever fails on the way. @throws the first failure, at the end. */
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

async function listen(transport: Transport, address: string, peers: Peers): Promise<Listener> {
  try {
    return await transport.listen({
      address,
      onConnection: (connection) => peers.accept(connection),
    });
  } catch (error) {
    if (!isAddressInUse(error)) throw error;
    const message = `Another program listens on ${address} already; stop it, or give this node another address.`;
    throw new CoreError("OCTOPII_CORE_ADDRESS_IN_USE", message, {
      cause: error,
      details: { address },
    });
  }
}

function isAddressInUse(error: unknown): boolean {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if ((cause as { code?: unknown }).code === "EADDRINUSE") return true;
  }
  return false;
}
