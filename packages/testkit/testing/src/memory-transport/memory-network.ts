import { aClock, checkArgument, nullable, systemRules } from "@octopii/common";
import type { Clock, Scheduler } from "@octopii/interfaces";
import type { Endpoint, Wire } from "./endpoint.ts";
import type { HandshakeListener } from "./handshake.ts";
import type { MemoryConnection } from "./memory-connection.ts";

const firstFreePort = 49_152;
const lastPort = 65_535;

/** Connects the in-memory transports of one process or one simulated world. */
export interface MemoryNetwork {
  /**
   * Silently and permanently drops all packets. In a simulation, use `world.network` instead, whose
   * faults can be healed.
   */
  cut(): void;
}

/** The listeners and connections of a {@link MemoryNetwork}. */
export class NetworkRegistry {
  readonly wire: Wire;
  readonly endpoint: (host: string) => Endpoint;
  readonly #listeners = new Map<string, HandshakeListener>();
  /** The open connection ends of all transports. */
  readonly connections: Set<MemoryConnection> = new Set();
  #nextPort = firstFreePort;

  constructor(wire: Wire, getEndpoint: (host: string) => Endpoint) {
    this.wire = wire;
    this.endpoint = getEndpoint;
  }

  /** Returns the live listener at `address`, or null. */
  listenerAt(address: string): HandshakeListener | null {
    const listener = this.#listeners.get(address);
    return listener?.endpoint.alive() === true ? listener : null;
  }

  /** Returns an unused port of `host`, or 0 if there is none. */
  freePort(host: string): number {
    for (let tried = firstFreePort; tried <= lastPort; tried += 1) {
      const port = this.#nextPort;
      this.#nextPort = port === lastPort ? firstFreePort : port + 1;
      if (this.listenerAt(`${host}:${port}`) === null) return port;
    }
    return 0;
  }

  /** Returns the connection ends of the current process at `host`. */
  connectionsAt(host: string): MemoryConnection[] {
    this.forgetDeadConnections();
    return [...this.connections].filter(({ endpoint }) => endpoint.host === host);
  }

  /** Removes the connection ends of dead processes, which never close them. */
  forgetDeadConnections(): void {
    for (const connection of this.connections)
      if (!connection.endpoint.alive()) {
        this.connections.delete(connection);
        connection.unbind();
      }
  }

  register(listener: HandshakeListener): void {
    this.#listeners.set(listener.address, listener);
  }

  unregister(listener: HandshakeListener): void {
    if (this.#listeners.get(listener.address) === listener)
      this.#listeners.delete(listener.address);
  }
}

/**
 * Creates a lossless network for transports in one process. Packets arrive on the next turn.
 * @param scheduler - Runs deliveries and timeouts. It can be real, manual or simulated.
 * @param clock - Measures round-trip times. Default: null, which disables the measurement.
 */
export function createMemoryNetwork(
  scheduler: Scheduler,
  clock: Clock | null = null,
): MemoryNetwork {
  checkArgument("createMemoryNetwork()", "scheduler", scheduler, systemRules.scheduler);
  checkArgument("createMemoryNetwork()", "clock", clock, nullable(aClock));
  let isCut = false;
  const wire: Wire = {
    refuses: () => false,
    send: (_from, _toHost, arrive, abandoned) => {
      scheduler.nextTurn(() => {
        if (!abandoned() && !isCut) arrive();
      });
    },
  };
  const network = new NetworkRegistry(wire, (host) => ({
    host,
    scheduler,
    clock,
    enter: (callback) => callback(),
    alive: () => true,
  }));
  return Object.assign(network, {
    cut() {
      isCut = true;
    },
  });
}
