import type { Clock } from "@octopii/interfaces";
import type { NodeStatus } from "../types/status.js";

/** The least time between two searches, and before the first: a client that ends sooner gains less than a second handshake costs. */
const intervalMs = 1_000;

/** How long a member that failed us is not sought, though it leads: long against the time that a call may lose there. */
const avoidedMs = 60_000;

/** Looks for the leader among a client's addresses. That saves a hop and no more, for every member forwards: so no call waits for it. */
export class LeaderSearch {
  readonly #addresses: readonly string[];
  readonly #clock: Clock;
  readonly #getStatus: (address: string) => Promise<NodeStatus>;
  readonly #avoidedUntil = new Map<string, number>();
  #dueAt: number;

  constructor(
    addresses: readonly string[],
    clock: Clock,
    getStatus: (address: string) => Promise<NodeStatus>,
  ) {
    this.#addresses = addresses;
    this.#clock = clock;
    this.#getStatus = getStatus;
    this.#dueAt = clock.now() + intervalMs;
  }

  get isDue(): boolean {
    return this.#addresses.length > 1 && this.#clock.now() >= this.#dueAt;
  }

  avoid(address: string): void {
    this.#avoidedUntil.set(address, this.#clock.now() + avoidedMs);
  }

  /** @returns the address of the leader that the member at `asked` names, if that is another, is listed, and can serve; else null. */
  async from(asked: string): Promise<string | null> {
    this.#dueAt = Number.POSITIVE_INFINITY;
    // An answer that is no status is as good as none: nobody waits for a search, so what it threw would end the process.
    const named = await this.#namedBy(asked).catch(() => null);
    const found = named !== null && (await this.#leads(named)) ? named : null;
    this.#dueAt = this.#clock.now() + intervalMs;
    return found;
  }

  async #namedBy(asked: string): Promise<string | null> {
    const status = await this.#getStatus(asked);
    if (status.role === "leader") return null;
    const address = status.members.find(({ id }) => id === status.leaderId)?.address ?? null;
    if (address === null || !this.#addresses.includes(address)) return null;
    return this.#clock.now() < (this.#avoidedUntil.get(address) ?? Number.NEGATIVE_INFINITY)
      ? null
      : address;
  }

  async #leads(address: string): Promise<boolean> {
    const status = await this.#getStatus(address).catch(() => null);
    if (status === null) this.avoid(address);
    return status?.role === "leader" && status.halted === null;
  }
}
