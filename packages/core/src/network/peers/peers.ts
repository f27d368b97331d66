import type { Connection, NodeId, Stream } from "@octopii/interfaces";
import type { Rpc } from "@octopii/rpc";
import type { Member } from "../../types/node-options.js";
import { snapshotProtocol } from "../raft/snapshot-streams.js";
import { raftProtocol, type TransportPeerNetwork } from "../raft/transport-peer-network.js";
import type { BackoffOptions } from "./backoff.js";
import { acceptHandshake, type Handshake, linkProtocol } from "./handshake.js";
import type { HandshakeError, KnownPeers } from "./known-peers.js";
import { type LinkDependencies, type LocalNode, PeerLink } from "./peer-link.js";

/** The stream codes for a protocol that this node does not speak, and for one that is not the peer's to speak. */
const unknownProtocol = 3;
const notForYou = 4;

/** All connections of a node: one to each other member, whoever dialed it, and those of clients; their streams are sorted by protocol. */
export class Peers {
  /** To the other members, and to members that came to us before we have learned their address, a newcomer's leader for one. */
  readonly #links = new Map<NodeId, PeerLink>();
  readonly #id: NodeId;
  readonly #life: number;
  readonly #cluster: string;
  readonly #rpc: Pick<Rpc, "acceptStream">;
  readonly #dependencies: LinkDependencies;
  readonly #backoff: BackoffOptions;
  #network: TransportPeerNetwork | null = null;
  #self: LocalNode | null = null;
  /** Told that a member refuses us. */
  onRejected: ((by: NodeId, objection: HandshakeError) => void) | null = null;

  constructor(
    own: { readonly cluster: string; readonly id: NodeId },
    rpc: Pick<Rpc, "acceptStream">,
    dependencies: LinkDependencies,
    backoff: BackoffOptions,
  ) {
    this.#id = own.id;
    this.#life = dependencies.random.uint32();
    this.#cluster = own.cluster;
    this.#rpc = rpc;
    this.#dependencies = dependencies;
    this.#backoff = backoff;
  }

  /** Where Raft's streams go; set once, before any connection comes in. */
  set network(network: TransportPeerNetwork) {
    this.#network = network;
  }

  /** We know who we are, and whom we have met. Whoever comes before that is put off. */
  start(acquaintances: KnownPeers): void {
    this.#self = { id: this.#id, life: this.#life, acquaintances };
  }

  /**
   * These are the members now, at these addresses. One that is new, or at a new address, is dialed; one that is gone is let go. Has no effect until
   * we are introduced.
   */
  setMembers(members: readonly Member[]): void {
    const self = this.#self;
    if (self === null) return;
    for (const { id, address } of members) {
      if (id === this.#id) continue;
      const link = this.#linkTo(id, self);
      link.moveTo(address);
      // Dialed at once: the first thing that we have to say may be a request for a vote, which nobody repeats.
      link.dial();
    }
    for (const [id, link] of this.#links) {
      if (members.some((member) => member.id === id)) continue;
      link.moveTo(null);
      this.#forgetUnused(id);
    }
  }

  /** The live connection to a member, or null while it is being made. One whose address we have not learned is answered where it came. */
  connectionTo(id: NodeId): Connection | null {
    return this.#links.get(id)?.connection ?? null;
  }

  /** Takes a connection that came in. */
  accept(connection: Connection): void {
    connection.onStream = (stream) => {
      if (stream.protocol === linkProtocol) this.#greeted(stream, connection);
      else this.#take(stream, connection);
    };
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
  }

  #greeted(stream: Stream, connection: Connection): void {
    const { nodeId } = connection.peer;
    if (nodeId === null || nodeId === this.#id || this.#isForeign(connection))
      return refuse(stream, notForYou);
    acceptHandshake(stream, (hello) => {
      if (this.#self === null) return notYet(this.#life);
      const answer = this.#linkTo(nodeId, this.#self).take(connection, hello);
      this.#forgetUnused(nodeId);
      return answer;
    });
  }

  #take(stream: Stream, connection: Connection): void {
    if (this.#network !== null && !this.#isForeign(connection)) {
      if (stream.protocol === raftProtocol) return this.#network.accept(stream, connection);
      if (stream.protocol === snapshotProtocol)
        return this.#network.acceptSnapshot(stream, connection);
    }
    if (this.#rpc.acceptStream(stream, connection)) return;
    this.#dependencies.logger.warn(
      { peer: connection.peer.name, protocol: stream.protocol },
      "A peer asked for a protocol that this node does not speak.",
    );
    refuse(stream, unknownProtocol);
  }

  /** Of another cluster: a transport may admit such peers for the application's methods, and their node ids are not ours. */
  #isForeign({ peer }: Connection): boolean {
    return peer.cluster !== null && peer.cluster !== this.#cluster;
  }

  #linkTo(id: NodeId, self: LocalNode): PeerLink {
    const known = this.#links.get(id);
    if (known !== undefined) return known;
    const link = new PeerLink(id, null, self, this.#dependencies, this.#backoff, {
      dialed: (connection) => {
        connection.onStream = (stream) => this.#take(stream, connection);
      },
      disconnected: () => {
        this.#network?.disconnected(id);
        this.#forgetUnused(id);
      },
      refused: (objection) => this.onRejected?.(id, objection),
      isHomeOf: (other, address) => other !== null && this.#links.get(other)?.address === address,
    });
    this.#links.set(id, link);
    return link;
  }

  #forgetUnused(id: NodeId): void {
    if (this.#links.get(id)?.isUnused) this.#links.delete(id);
  }
}

/** The peer asks again after a pause, or is asked. */
const notYet = (life: number): Handshake => ({
  kind: "yield",
  life,
  hellos: 0,
  storageId: 0,
  clusterId: 0,
  isInitialMember: false,
  isLogEmpty: false,
});

function refuse(stream: Stream, code: number): void {
  stream.reset(code);
  stream.stop(code);
}
