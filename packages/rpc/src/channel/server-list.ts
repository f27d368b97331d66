import type { Clock, Transport } from "@octopii/interfaces";

/** The minimum time between two lookups of a name, in addition to those of its dials. */
const minRefreshMs = 1_000;

/** The time between the lookups of {@link ServerList.poll}. A lookup does not report a TTL. */
const pollIntervalMs = 10_000;

type Dependencies = { readonly transport: Transport; readonly clock: Clock };

/** Callbacks of a {@link ServerList}. */
interface ServerListOwner {
  /** Called when DNS no longer has `record` for `name`. */
  onRemoved(record: string, name: string): void;
  /** Called before such a record leaves the list. Returns false to keep it. */
  release(record: string): boolean;
}

/** A configured address, and the servers behind it. */
interface Name {
  readonly address: string;
  records: readonly string[];
  /** The result of the last lookup, even if it was a single server. */
  found: readonly string[];
  refreshAt: number;
}

/**
 * The addresses that a channel fails over between: each configured one, followed by its DNS records
 * if they belong to several servers. The name itself stays listed and can be dialed, so a call
 * never waits for {@link ServerList.refresh}.
 */
export class ServerList {
  addresses: readonly string[];
  /** `addresses` without the names that have records, so that each server appears once. */
  servers: readonly string[];
  readonly #names: readonly Name[];
  readonly #dependencies: Dependencies;
  readonly #owner: ServerListOwner;
  #pollAt = Number.NEGATIVE_INFINITY;

  constructor(configured: readonly string[], dependencies: Dependencies, owner: ServerListOwner) {
    this.addresses = configured;
    this.servers = configured;
    const refreshAt = Number.NEGATIVE_INFINITY;
    this.#names = configured.map((address) => ({ address, records: [], found: [], refreshAt }));
    this.#dependencies = dependencies;
    this.#owner = owner;
  }

  /** Looks up every name in the background, unless it did so recently. */
  poll(): void {
    const now = this.#dependencies.clock.now();
    if (now < this.#pollAt) return;
    this.#pollAt = now + pollIntervalMs;
    for (const name of this.#names) this.refresh(name.address);
  }

  /** Looks up the name that `address` belongs to, in the background. */
  refresh(address: string): void {
    const { transport, clock } = this.#dependencies;
    for (const name of this.#names) {
      if (name.address !== address && !name.records.includes(address)) continue;
      if (clock.now() < name.refreshAt) continue;
      name.refreshAt = clock.now() + minRefreshMs;
      transport.resolve?.(name.address).then(
        (found) => this.#update(name, found),
        // The known records stay, and a dial of the name reports the failure.
        () => undefined,
      );
    }
  }

  #update(name: Name, found: readonly string[]): void {
    for (const record of name.found)
      if (!found.includes(record)) this.#owner.onRemoved(record, name.address);
    name.found = found;
    const ipv6Count = found.filter((one) => one.startsWith("[")).length;
    // One address of each family, as `localhost` has, is one server.
    const isOneServer = ipv6Count <= 1 && found.length - ipv6Count <= 1;
    const current = isOneServer && name.records.length === 0 ? [] : found;
    // DNS may rotate the records between lookups. Failover moves to the next address in the list,
    // and could miss a server if the order kept changing. Known records therefore keep their order.
    const kept = name.records.filter((one) => current.includes(one) || !this.#owner.release(one));
    name.records = [...new Set([...kept, ...current])];
    this.addresses = [...new Set(this.#names.flatMap((one) => [one.address, ...one.records]))];
    const servers = this.#names.flatMap((one) =>
      one.records.length > 0 ? one.records : one.address,
    );
    this.servers = [...new Set(servers)];
  }
}
