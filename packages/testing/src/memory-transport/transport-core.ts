import type { Identify, PeerIdentity } from "@octopii/interfaces";
import type { Endpoint } from "./endpoint.js";
import type { HandshakeListener } from "./handshake.js";
import { MemoryConnection } from "./memory-connection.js";
import type { MemoryNetwork } from "./memory-network.js";
import type { MemoryTransportConfig } from "./options.js";

/** The per-connection arguments of {@link TransportCore.createConnection}. */
export interface NewConnection {
  readonly peer: PeerIdentity;
  readonly peerHost: string;
  readonly remoteAddress: string;
  readonly peerConfig: MemoryTransportConfig;
  readonly initiator: boolean;
  readonly onConfirmed: (connection: MemoryConnection) => void;
}

/** The state shared by a transport, its listeners and its connection attempts. */
export class TransportCore {
  readonly network: MemoryNetwork;
  readonly endpoint: Endpoint;
  readonly config: MemoryTransportConfig;
  readonly chain: readonly Uint8Array[];
  readonly identify: Identify;
  readonly connections: Set<MemoryConnection> = new Set<MemoryConnection>();
  readonly listeners: Set<HandshakeListener> = new Set<HandshakeListener>();

  constructor(
    network: MemoryNetwork,
    endpoint: Endpoint,
    config: MemoryTransportConfig,
    chain: readonly Uint8Array[],
    identify: Identify,
  ) {
    this.network = network;
    this.endpoint = endpoint;
    this.config = config;
    this.chain = chain;
    this.identify = identify;
  }

  /** Creates and registers the local end of a connection. */
  createConnection(connection: NewConnection): MemoryConnection {
    const { peer, peerHost, remoteAddress, peerConfig, initiator, onConfirmed } = connection;
    const made = new MemoryConnection({
      endpoint: this.endpoint,
      wire: this.network.wire,
      peer,
      peerHost,
      remoteAddress,
      limits: { own: this.config, peer: peerConfig },
      initiator,
      onConfirmed,
      onClosed: (closed) => {
        this.connections.delete(closed);
        this.network.untrack(closed);
      },
    });
    this.network.track(made);
    this.connections.add(made);
    return made;
  }
}
