import type { EventLoop } from "../world/event-loop.ts";
import type { Lifetime } from "../world/simulated-event.ts";
import type { SimulatedNetwork } from "./simulated-network.ts";

/** The maximum datagram payload, as for UDP over IPv4. */
export const maxDatagramBytes = 65_507;

/** Returns the socket of the newest process at `host`, or null. */
export type SocketLookup = (host: string) => DatagramSocket | null;

/** Sends datagrams to other hosts. The simulated network may lose, duplicate or reorder them. */
export class DatagramSocket {
  /** Called with each message that arrives. The receiver owns the bytes. */
  onDatagram: ((bytes: Uint8Array, from: string) => void) | null = null;
  readonly host: string;
  readonly #network: SimulatedNetwork;
  readonly #loop: EventLoop;
  readonly #lifetime: Lifetime;
  readonly #lookup: SocketLookup;

  /** Use `world.process(name).datagrams`. */
  constructor(
    host: string,
    network: SimulatedNetwork,
    loop: EventLoop,
    lifetime: Lifetime,
    lookup: SocketLookup,
  ) {
    this.host = host;
    this.#network = network;
    this.#loop = loop;
    this.#lifetime = lifetime;
    this.#lookup = lookup;
  }

  /**
   * Sends a copy of `bytes` to the process that is running at host `to` when they arrive.
   * @throws RangeError if `bytes` exceeds the UDP limit of 65,507 bytes.
   */
  send(to: string, bytes: Uint8Array): void {
    if (bytes.length > maxDatagramBytes) {
      throw new RangeError(
        `A datagram must not exceed ${maxDatagramBytes} bytes, but got ${bytes.length}.`,
      );
    }
    if (!this.#lifetime.alive) return;
    const copy = new Uint8Array(bytes);
    const arrive = (): void => {
      const peer = this.#lookup(to);
      if (peer) this.#loop.enter(peer.#lifetime, () => peer.onDatagram?.(copy.slice(), this.host));
    };
    this.#network.transmit(this.#network.link(this.host, to), arrive, null, bytes.length);
  }
}
