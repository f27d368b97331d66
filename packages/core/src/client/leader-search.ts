import type { Clock } from "@octopii/interfaces";
import type { NodeStatus } from "../types/status.js";

/**
 * The minimum time before the first search and between searches. A short-lived client gains less
 * than a second handshake costs.
 */
const intervalMs = 1_000;

/**
 * How long to avoid a member after a failure, even if it is the leader. Long compared with the time
 * a failed call costs.
 */
const avoidedMs = 60_000;

/**
 * Finds the leader among a client's addresses. Every member forwards requests, so this only saves a
 * hop, and no call waits for it.
 */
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

  /**
   * Asks the member at `address` for the leader. Returns the leader's address if it is a different
   * member, is listed and is healthy; otherwise null.
   */
  async findLeader(member: string): Promise<string | null> {
    this.#dueAt = Number.POSITIVE_INFINITY;
    // Ignore an invalid response too. Nothing awaits a search, so an error would be an unhandled
    // rejection.
    const named = await this.#getLeaderAddress(member).catch(() => null);
    const found = named !== null && (await this.#isLeader(named)) ? named : null;
    this.#dueAt = this.#clock.now() + intervalMs;
    return found;
  }

  async #getLeaderAddress(member: string): Promise<string | null> {
    const status = await this.#getStatus(member);
    if (status.role === "leader") return null;
    const address = status.members.find(({ id }) => id === status.leaderId)?.address ?? null;
    if (address === null || !this.#addresses.includes(address)) return null;
    return this.#clock.now() < (this.#avoidedUntil.get(address) ?? Number.NEGATIVE_INFINITY)
      ? null
      : address;
  }

  async #isLeader(address: string): Promise<boolean> {
    const status = await this.#getStatus(address).catch(() => null);
    if (status === null) this.avoid(address);
    return status?.role === "leader" && status.halted === null;
  }
}
