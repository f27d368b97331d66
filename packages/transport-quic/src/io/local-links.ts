import { readFileSync } from "node:fs";
import { BlockList } from "node:net";
import { networkInterfaces } from "node:os";
import type { Clock } from "@octopii/interfaces";

/** The sizes of the IP and UDP headers together. */
const headerBytes = { ipv4: 28, ipv6: 48 } as const;
/** How long the list of links is reused, so that a flood of handshakes does not reread it. */
const cacheMs = 10_000;

/** A network interface and its subnets in CIDR notation. */
interface Link {
  readonly subnets: readonly string[];
  /** In bytes, or 0 if unknown. */
  readonly mtu: number;
}

/**
 * Finds the datagram size for hosts that are reached without a router. `node:dgram` cannot forbid
 * fragmentation, so probing would not find the MTU of a path: oversized probes arrive in fragments.
 */
export class LocalLinks {
  readonly #clock: Clock;
  readonly #readLinks: () => Link[];
  #links: { readonly hosts: BlockList; readonly mtu: number }[] = [];
  #expiresAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, readLinks: () => Link[] = readSystemLinks) {
    this.#clock = clock;
    this.#readLinks = readLinks;
  }

  /** Returns the largest UDP payload of the link that the IP address is on, or 0 if unknown. */
  getPayloadBytes(host: string): number {
    const now = this.#clock.now();
    if (now >= this.#expiresAt) {
      this.#links = this.#readLinks().map(({ subnets, mtu }) => ({ hosts: toList(subnets), mtu }));
      this.#expiresAt = now + cacheMs;
    }
    const family = getFamily(host);
    const mtus = this.#links.filter(({ hosts }) => hosts.check(host, family)).map(({ mtu }) => mtu);
    return mtus.length === 0 ? 0 : Math.max(0, Math.min(...mtus) - headerBytes[family]);
  }
}

function getFamily(address: string): "ipv4" | "ipv6" {
  return address.includes(":") ? "ipv6" : "ipv4";
}

function toList(subnets: readonly string[]): BlockList {
  const list = new BlockList();
  for (const subnet of subnets) {
    const [address, prefix] = subnet.split("/") as [string, string];
    list.addSubnet(address, Number(prefix), getFamily(address));
  }
  return list;
}

function readSystemLinks(): Link[] {
  if (process.platform !== "linux") return [];
  try {
    return Object.entries(networkInterfaces()).map(([name, addresses]) => ({
      subnets: (addresses ?? []).flatMap(({ cidr }) => cidr ?? []),
      mtu: readMtu(name),
    }));
  } catch {
    // Some sandboxes forbid listing the interfaces.
    return [];
  }
}

/** `/proc` comes first, because `/sys` shows the network namespace in which it was mounted. */
function readMtu(name: string): number {
  for (const path of [`/proc/sys/net/ipv6/conf/${name}/mtu`, `/sys/class/net/${name}/mtu`]) {
    try {
      const mtu = Number(readFileSync(path, "utf8"));
      if (mtu > 0) return mtu;
    } catch {
      // The kernel has no IPv6, or the file system is not mounted.
    }
  }
  return 0;
}
