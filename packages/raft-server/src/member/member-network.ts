import type { Connection, Stream } from "@octopii/interfaces";
import type { PeerNetwork } from "@octopii/raft";
import type { ClusterView } from "../membership/guard-network.ts";
import { guardNetwork, SenderGuard } from "../membership/guard-network.ts";
import { memberListProtocol, sendMemberList } from "../membership/member-list.ts";
import { Peers } from "../network/peers/peers.ts";
import { getLogLimits, maxSharedFrameBytes } from "../storage/log-limits.ts";
import type { MemberContext, MemberLayer, Replica } from "./member.ts";
import type { MemberParts } from "./member-parts.ts";

/** A generous bound on the headers around the entries of a message. */
const headerBytes = 64 * 1024;

/**
 * A member's connections, and the network that Raft uses on them. The member listens before it
 * opens its log, so no Raft message counts until {@link start}.
 */
export class MemberNetwork {
  readonly peers: Peers;
  /** Delivers only the messages that {@link SenderGuard} accepts. */
  readonly guarded: PeerNetwork;
  readonly #layer: MemberLayer<Replica>;
  #raft: Replica["raft"] | null = null;
  #guard: SenderGuard | null = null;

  constructor({ config, dependencies }: MemberContext, layer: MemberLayer<Replica>) {
    this.#layer = layer;
    const { scheduler, random, wrapNetwork } = dependencies;
    const { maxEntryBytes, maxAppendBytes, maxInflightBytes } = config.raft;
    const limits = {
      // Other members may have higher limits than this one, or may have had them when they logged
      // an entry. This node must still replicate it, so it accepts all that its log can store.
      maxFrameBytes: getLogLimits(config.raft).maxRecordBytes,
      maxBatchBytes: Math.min(maxEntryBytes + maxAppendBytes + headerBytes, maxSharedFrameBytes),
      maxQueuedBytes: 2 * maxInflightBytes,
    };
    this.peers = new Peers(
      config,
      {
        admit: (connection) => layer.admit(connection, "outbound"),
        acceptStream: (stream, connection) => this.#acceptStream(stream, connection),
      },
      {
        ...dependencies,
        polls: layer.polls ?? scheduler,
        random: random.fork("reconnect"),
        // Wait before warning, because members start and close at slightly different times.
        warnAfterMs: 3_000,
        backoff: { minMs: Math.min(100, config.reconnectMaxMs), maxMs: config.reconnectMaxMs },
      },
      limits,
    );
    const { network } = this.peers;
    this.guarded = guardNetwork(wrapNetwork?.(network) ?? network, () => this.#guard);
  }

  /** Serves a connection that a peer has dialed, if the layer admits it. */
  accept(connection: Connection): void {
    if (this.#layer.admit(connection, "inbound")) this.peers.accept(connection);
  }

  start(member: MemberParts, cluster: ClusterView): void {
    const { raft, addressBook } = member;
    this.peers.isRemoved = (id) => addressBook.standings.isRemoved(id) && !raft.isMember(id);
    this.#raft = raft;
    this.#guard = new SenderGuard(member, cluster);
  }

  #acceptStream(stream: Stream, connection: Connection): boolean {
    if (stream.protocol !== memberListProtocol)
      return this.#layer.acceptStream?.(stream, connection) ?? false;
    // Only the connection that passed the handshake is known to lead to a node of this cluster.
    const { nodeId } = connection.peer;
    const isLink = nodeId !== null && this.peers.connectionTo(nodeId) === connection;
    const mayRead = isLink && !this.peers.isRemoved(nodeId);
    sendMemberList(stream, mayRead ? this.#raft?.status() : undefined);
    return true;
  }
}
