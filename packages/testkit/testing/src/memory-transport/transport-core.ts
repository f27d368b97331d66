import type { Identify } from "@octopii/interfaces";
import type { Endpoint } from "./endpoint.ts";
import type { HandshakeListener } from "./handshake.ts";
import { type ConnectionOptions, MemoryConnection } from "./memory-connection.ts";
import type { NetworkRegistry } from "./memory-network.ts";
import type { MemoryTransportConfig } from "./options.ts";

/** The arguments of {@link createConnection}. */
type NewConnection = Omit<ConnectionOptions, "endpoint" | "wire" | "limits" | "onClosed"> & {
  readonly peerConfig: MemoryTransportConfig;
};

/** The state shared by a transport, its listeners and its connection attempts. */
export interface TransportCore {
  readonly network: NetworkRegistry;
  readonly endpoint: Endpoint;
  readonly config: MemoryTransportConfig;
  readonly chain: readonly Uint8Array[];
  readonly identify: Identify;
  readonly connections: Set<MemoryConnection>;
  readonly listeners: Set<HandshakeListener>;
}

/** Creates and registers the local end of a connection. */
export function createConnection(
  core: TransportCore,
  { peerConfig, ...options }: NewConnection,
): MemoryConnection {
  const made = new MemoryConnection({
    ...options,
    endpoint: core.endpoint,
    wire: core.network.wire,
    limits: { own: core.config, peer: peerConfig },
    onClosed: (closed) => {
      core.connections.delete(closed);
      core.network.connections.delete(closed);
    },
  });
  core.network.connections.add(made);
  core.connections.add(made);
  return made;
}
