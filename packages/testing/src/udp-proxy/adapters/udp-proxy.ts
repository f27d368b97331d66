import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { createRandom, type SeededRandom } from "../../random/seeded-random.js";
import { applyCorruption, applyFaults } from "../apply-faults.js";
import { resolveUdpFaults, type UdpFaults, type UdpProxyOptions } from "../options.js";

/** Datagram counters for both directions combined. */
export interface UdpProxyStats {
  readonly received: number;
  readonly delivered: number;
  readonly lost: number;
}

type Direction = "toTarget" | "fromTarget";

/** An open proxy. */
export interface UdpProxy {
  /** The `host:port` to send to instead of the target. */
  readonly address: string;
  readonly stats: UdpProxyStats;
  /**
   * Changes the given fault options and keeps the others.
   * @throws {TestingError} `OCTOPII_INVALID_ARGUMENT`.
   */
  configure(faults: Partial<UdpFaults>): void;
  /**
   * Drops all datagrams in one direction (default: both), including those in flight, until
   * {@link heal} is called.
   */
  cut(direction?: Direction): void;
  heal(): void;
  close(): Promise<void>;
}

/** Datagrams from additional client addresses are ignored. Tests use only a few. */
const maxClients = 64;
/** Beyond this many delayed datagrams, new ones are dropped, as in a router. */
const maxInFlight = 10_000;

/**
 * Opens a proxy on loopback. Each client gets a socket of its own toward the target, as behind a
 * NAT.
 */
export async function openUdpProxy(options: UdpProxyOptions): Promise<UdpProxy> {
  const faults = resolveUdpFaults(options);
  const [host = "", port = ""] = options.target.split(":");
  const socket = await openSocket();
  return new RunningProxy(socket, { host, port: Number(port) }, faults, createRandom(options.seed));
}

async function openSocket(): Promise<Socket> {
  const socket = createSocket("udp4");
  socket.bind(0, "127.0.0.1");
  await once(socket, "listening");
  socket.setRecvBufferSize(4 * 1024 * 1024);
  // An unreachable target causes a socket error. Treat it as a lost datagram.
  socket.on("error", () => undefined);
  return socket;
}

interface SocketAddress {
  readonly host: string;
  readonly port: number;
}

class RunningProxy implements UdpProxy {
  readonly address: string;
  readonly #front: Socket;
  readonly #target: SocketAddress;
  readonly #random: Readonly<Record<Direction, SeededRandom>>;
  readonly #clients = new Map<string, Promise<Socket>>();
  readonly #timers = new Set<NodeJS.Timeout>();
  readonly #stats = { received: 0, delivered: 0, lost: 0 };
  #faults: UdpFaults;
  #cut = { toTarget: false, fromTarget: false };
  #closed = false;

  constructor(front: Socket, target: SocketAddress, faults: UdpFaults, random: SeededRandom) {
    this.#front = front;
    this.#target = target;
    this.#faults = faults;
    this.#random = {
      toTarget: random.fork("to the target"),
      fromTarget: random.fork("from the target"),
    };
    this.address = `127.0.0.1:${front.address().port}`;
    front.on("message", (datagram, { address, port }) =>
      this.#fromClient(datagram, { host: address, port }),
    );
  }

  get stats(): UdpProxyStats {
    return { ...this.#stats };
  }

  configure(faults: Partial<UdpFaults>): void {
    this.#faults = resolveUdpFaults(faults, this.#faults);
  }

  cut(direction?: Direction): void {
    const both = direction === undefined;
    this.#cut = {
      toTarget: this.#cut.toTarget || both || direction === "toTarget",
      fromTarget: this.#cut.fromTarget || both || direction === "fromTarget",
    };
  }

  heal(): void {
    this.#cut = { toTarget: false, fromTarget: false };
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const timer of this.#timers) clearTimeout(timer);
    const sockets = await Promise.all(this.#clients.values());
    await Promise.all(
      [this.#front, ...sockets].map(
        (socket) => new Promise<void>((resolve) => void socket.close(() => resolve())),
      ),
    );
  }

  #fromClient(datagram: Uint8Array, client: SocketAddress): void {
    const key = `${client.host}:${client.port}`;
    let upstream = this.#clients.get(key);
    if (upstream === undefined) {
      if (this.#clients.size >= maxClients) return;
      upstream = this.#openUpstream(client);
      this.#clients.set(key, upstream);
    }
    void upstream.then((socket) => this.#pass(datagram, socket, this.#target, "toTarget"));
  }

  async #openUpstream(client: SocketAddress): Promise<Socket> {
    const socket = await openSocket();
    socket.on("message", (datagram) => this.#pass(datagram, this.#front, client, "fromTarget"));
    return socket;
  }

  #pass(datagram: Uint8Array, socket: Socket, to: SocketAddress, direction: Direction): void {
    if (this.#closed) return;
    this.#stats.received += 1;
    // Draw even during a partition, so that it does not shift later random numbers.
    const arrivals = applyFaults(datagram.length, this.#faults, this.#random[direction]);
    if (this.#cut[direction] || arrivals.length === 0 || this.#timers.size >= maxInFlight) {
      this.#stats.lost += 1;
      return;
    }
    for (const arrival of arrivals) {
      const bytes = applyCorruption(datagram, arrival);
      this.#after(arrival.delayMs, () => {
        if (this.#cut[direction]) {
          this.#stats.lost += 1;
          return;
        }
        this.#stats.delivered += 1;
        socket.send(bytes, to.port, to.host, () => undefined);
      });
    }
  }

  #after(delayMs: number, send: () => void): void {
    if (delayMs < 1) return send();
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      send();
    }, delayMs);
    this.#timers.add(timer);
  }
}
