import type { Identify } from "@octopii/interfaces";
import type { Endpoint } from "./endpoint.js";
import type { HandshakeListener } from "./handshake.js";
import type { ConnectionOptions } from "./memory-connection.js";
import { MemoryConnection } from "./memory-connection.js";
import type { NetworkRegistry } from "./memory-network.js";
import type { MemoryTransportConfig } from "./options.js";

/** The arguments of {@link TransportCore.createConnection}. */
type NewConnection = Omit<ConnectionOptions, "endpoint" | "wire" | "limits" | "onClosed"> & {
  readonly peerConfig: MemoryTransportConfig;
};

/** The state shared by a transport, its listeners and its connection attempts. */
export class TransportCore {
  readonly network: NetworkRegistry;
  readonly endpoint: Endpoint;
  readonly config: MemoryTransportConfig;
  readonly chain: readonly Uint8Array[];
  readonly identify: Identify;
  readonly connections: Set<MemoryConnection> = new Set<MemoryConnection>();
  readonly listeners: Set<HandshakeListener> = new Set<HandshakeListener>();

  constructor(
    network: NetworkRegistry,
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
  createConnection({ peerConfig, ...options }: NewConnection): MemoryConnection {
    const made = new MemoryConnection({
      ...options,
      endpoint: this.endpoint,
      wire: this.network.wire,
      limits: { own: this.config, peer: peerConfig },
      onClosed: (closed) => {
        this.connections.delete(closed);
        this.network.connections.delete(closed);
      },
    });
    this.network.connections.add(made);
    this.connections.add(made);
    return made;
  }
}
