import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { Transport } from "@octopii/interfaces";

/** A TCP-based transport whose incoming connections pass through a relay that can be cut. */
export interface RelayedTransport {
  /** The wrapped transport. Its listeners report the address of their relay. */
  readonly transport: Transport;
  /** Silently stops forwarding on all open connections. Neither end sees a FIN or a reset. */
  cut(): void;
  /** Closes the relays. Call it after closing the transports. */
  dispose(): Promise<void>;
}

/**
 * Puts a TCP relay in front of each listener of `transport`. Use it to implement
 * `TransportFixture.cut` for a TCP-based transport.
 */
export function createRelayedTransport(transport: Transport): RelayedTransport {
  const sockets: Socket[] = [];
  const relays: ReturnType<typeof createServer>[] = [];
  const track = (socket: Socket): Socket => {
    // A socket error must not propagate to the other side. `dispose()` destroys both sockets.
    socket.on("error", () => undefined).setNoDelay(true);
    sockets.push(socket);
    return socket;
  };
  const relayTo = async (address: string): Promise<string> => {
    const { hostname, port } = new URL(`tcp://${address}`);
    const relay = createServer((client) => {
      const upstream = connect(Number(port), hostname);
      track(client).pipe(track(upstream)).pipe(client);
    });
    relays.push(relay);
    await new Promise<void>((resolve) => void relay.listen(0, hostname, resolve));
    return `${hostname}:${(relay.address() as AddressInfo).port}`;
  };
  return {
    transport: {
      connect: (address, options) => transport.connect(address, options),
      close: () => transport.close(),
      listen: async (options) => {
        const listener = await transport.listen(options);
        return { address: await relayTo(listener.address), close: () => listener.close() };
      },
    },
    cut: () => {
      for (const socket of sockets) socket.unpipe().pause();
    },
    dispose: async () => {
      for (const socket of sockets) socket.destroy();
      await Promise.all(relays.map((relay) => new Promise((resolve) => void relay.close(resolve))));
    },
  };
}
