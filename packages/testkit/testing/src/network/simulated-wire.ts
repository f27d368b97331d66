import { type Endpoint, tcpSuffix, type Wire } from "../memory-transport/endpoint.ts";
import type { EventLoop } from "../world/event-loop.ts";
import type { Lifetime } from "../world/simulated-event.ts";
import type { Link } from "./link.ts";
import type { SimulatedNetwork } from "./simulated-network.ts";

/**
 * The minimum retransmission timeout. RFC 9293 specifies a much longer one for TCP, but kernels use
 * less.
 */
const minRetryMs = 10;
const maxRetryMs = 2_000;
/** How long a packet of several frames may occupy a link. */
const maxPacketMs = 100;

/** The transport endpoint of one process incarnation. */
export interface SimulatedEndpoint extends Endpoint {
  readonly lifetime: Lifetime;
}

interface Packet {
  readonly link: Link;
  /** The link to `HOST.tcp`, whose cuts also apply, or else the same as `link`. */
  readonly protocolLink: Link;
  readonly sender: Lifetime;
  readonly arrive: () => void;
  readonly abandoned: () => boolean;
  readonly bytes: number;
  delivered: boolean;
  retryMs: number;
}

/**
 * Carries packets over the simulated network and retransmits lost ones, so that loss appears as
 * delay. The network reports each loss directly, so there are no acknowledgements. Duplicates are
 * dropped on arrival.
 */
export class SimulatedWire implements Wire {
  readonly #network: SimulatedNetwork;
  readonly #loop: EventLoop;

  constructor(network: SimulatedNetwork, loop: EventLoop) {
    this.#network = network;
    this.#loop = loop;
  }

  refuses(from: Endpoint, toHost: string): boolean {
    const links = this.#getLinks(from, toHost);
    return links.some((link) => link.refusals > 0) && links.every((link) => link.cuts === 0);
  }

  /**
   * A packet arrives as a whole. On a narrow link, a large one would look like a long silence,
   * whereas a real receiver sees steady progress.
   */
  getSplitBytes(from: Endpoint, toHost: string): number {
    const [link] = this.#getLinks(from, toHost);
    const { bytesPerSecond } = link.config;
    return bytesPerSecond === 0 ? Number.POSITIVE_INFINITY : (bytesPerSecond * maxPacketMs) / 1_000;
  }

  send(
    from: Endpoint,
    toHost: string,
    arrive: () => void,
    abandoned: () => boolean,
    bytes: number = 0,
  ): void {
    const [link, protocolLink] = this.#getLinks(from, toHost);
    const { minDelayMs, meanDelayMs } = link.config;
    const retryMs = Math.min(maxRetryMs, Math.max(minRetryMs, 4 * (minDelayMs + meanDelayMs)));
    this.#attempt({
      link,
      protocolLink,
      sender: (from as SimulatedEndpoint).lifetime,
      arrive,
      abandoned,
      bytes,
      delivered: false,
      retryMs,
    });
  }

  #getLinks({ host }: Endpoint, toHost: string): [link: Link, protocolLink: Link] {
    const link = this.#network.link(host, toHost);
    if (!toHost.endsWith(tcpSuffix)) return [link, link];
    return [this.#network.link(host, toHost.slice(0, -tcpSuffix.length)), link];
  }

  #attempt(packet: Packet): void {
    if (packet.delivered || !packet.sender.alive || packet.abandoned()) return;
    if (packet.protocolLink !== packet.link && packet.protocolLink.cuts > 0)
      return this.#retryLater(packet);
    const land = (): void => {
      if (packet.delivered) return;
      packet.delivered = true;
      packet.arrive();
    };
    this.#network.transmit(packet.link, land, () => this.#retryLater(packet), packet.bytes);
  }

  #retryLater(packet: Packet): void {
    if (packet.delivered || !packet.sender.alive) return;
    const delayUs = Math.round(packet.retryMs * 1000);
    packet.retryMs = Math.min(maxRetryMs, packet.retryMs * 2);
    this.#loop.post(delayUs, packet.sender, "net:retransmit", packet.link.to, () =>
      this.#attempt(packet),
    );
  }
}
