import type { Clock, Transport } from "@octopii/interfaces";

/** The minimum time between two lookups of a name, in addition to those of its dials. */
const minRefreshMs = 1_000;

/** A configured address, and the servers behind it. */
interface Name {
  readonly address: string;
  records: readonly string[];
  refreshAt: number;
}

/**
 * The addresses that a channel fails over between: each configured one, followed by its records if
 * it has several. The name stays listed, so a call never waits for {@link ServerList.refresh}.
 */
export class ServerList {
  addresses: readonly string[];
  readonly #names: readonly Name[];
  readonly #dependencies: { readonly transport: Transport; readonly clock: Clock };
  readonly #release: (address: string) => boolean;

  /** @param release - Called for a record that DNS no longer has. Returns false to keep it. */
  constructor(
    configured: readonly string[],
    dependencies: { readonly transport: Transport; readonly clock: Clock },
    release: (address: string) => boolean,
  ) {
    this.addresses = configured;
    const refreshAt = Number.NEGATIVE_INFINITY;
    this.#names = configured.map((address) => ({ address, records: [], refreshAt }));
    this.#dependencies = dependencies;
    this.#release = release;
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
    const ipv6Count = found.filter((one) => one.startsWith("[")).length;
    // One address of each family, as `localhost` has, is one server.
    const isOneServer = ipv6Count <= 1 && found.length - ipv6Count <= 1;
    const current = isOneServer && name.records.length === 0 ? [] : found;
    // Known records keep their order, although DNS rotates them, so that failover reaches each.
    const kept = name.records.filter((one) => current.includes(one) || !this.#release(one));
    name.records = [...new Set([...kept, ...current])];
    this.addresses = [...new Set(this.#names.flatMap((one) => [one.address, ...one.records]))];
  }
}
