import { linkSignals } from "@octopii/common";
import type { Connection, NodeId } from "@octopii/interfaces";
import { closeCodes } from "./close-codes.ts";
import { type Handshake, sendHandshake } from "./handshake.ts";
import type { LinkDependencies } from "./link-types.ts";

/** The timeout of one probe, including its dial. */
const probeTimeoutMs = 5_000;
/** The pause between two checks. */
const pauseMs = 500;
/** How long a result is used. A host name may lead to another process later. */
const resultTtlMs = 5_000;

/** The link that an {@link AddressCheck} works for. */
interface AddressCheckOwner {
  /** Returns the member's addresses. Each is tried only if those before it do not respond. */
  listAddresses(): readonly string[];
  createProbe(): Handshake;
  /** Whether the certificate and the report are those of a member of this cluster. */
  isAcceptable(connection: Connection, response: Handshake): boolean;
  onFound(address: string, response: Handshake): void;
}

/**
 * Finds out which data directory responds at a member's address.
 *
 * A new directory may be a new disk, or another host with a copy of the member's options. Moving
 * the vote to such a copy loses no write, but the member could not vote when it returns. The leader
 * therefore moves a vote only to the directory at the address. An open connection proves nothing,
 * because the address may have led elsewhere when it was dialed, so each check dials again.
 */
export class AddressCheck {
  readonly #peerId: NodeId;
  readonly #dependencies: LinkDependencies;
  readonly #owner: AddressCheckOwner;
  /** Cancels the check in progress. */
  #running: AbortController | null = null;
  #storageId: number | null = null;
  #checkedAt = Number.NEGATIVE_INFINITY;

  constructor(peerId: NodeId, dependencies: LinkDependencies, owner: AddressCheckOwner) {
    this.#peerId = peerId;
    this.#dependencies = dependencies;
    this.#owner = owner;
  }

  /** Whether this directory has just responded at the address. If not, checks again. */
  confirm(storageId: number): boolean {
    const now = this.#dependencies.clock.now();
    if (this.#storageId === storageId && now - this.#checkedAt < resultTtlMs) return true;
    this.start();
    return false;
  }

  /** Starts a check, unless one is running or has just ended. */
  start(): void {
    if (this.#running !== null || this.#dependencies.clock.now() - this.#checkedAt < pauseMs)
      return;
    this.#running = new AbortController();
    void this.#run(this.#running.signal);
  }

  /** Cancels the check in progress, and forgets the last result. */
  reset(): void {
    this.#running?.abort();
    this.#running = null;
    this.#storageId = null;
    this.#checkedAt = Number.NEGATIVE_INFINITY;
  }

  async #run(signal: AbortSignal): Promise<void> {
    for (const address of this.#owner.listAddresses()) {
      const response = await this.#probe(address, signal);
      if (signal.aborted) return;
      if (response === null) continue;
      this.#finish(response.storageId);
      return this.#owner.onFound(address, response);
    }
    this.#finish(null);
  }

  #finish(storageId: number | null): void {
    this.#running = null;
    this.#storageId = storageId;
    this.#checkedAt = this.#dependencies.clock.now();
  }

  /** Resolves with null if the member does not respond at `address`. */
  async #probe(address: string, signal: AbortSignal): Promise<Handshake | null> {
    const { transport, scheduler } = this.#dependencies;
    const probe = new AbortController();
    const timer = scheduler.setTimer(probeTimeoutMs, () => probe.abort());
    const unlink = linkSignals(probe, signal);
    try {
      const connection = await transport.connect(address, { signal: probe.signal });
      return await this.#requestReport(connection, probe.signal);
    } catch {
      // The dial has failed, or the connection has closed.
      return null;
    } finally {
      timer.cancel();
      unlink();
    }
  }

  async #requestReport(connection: Connection, signal: AbortSignal): Promise<Handshake | null> {
    try {
      if (signal.aborted || connection.peer.nodeId !== this.#peerId) return null;
      const response = await new Promise<Handshake | null>((resolve) => {
        signal.addEventListener("abort", () => resolve(null));
        sendHandshake(connection, this.#owner.createProbe(), resolve);
      });
      // A node that is still starting reports no storage ID.
      if (response === null || response.storageId === 0) return null;
      return this.#owner.isAcceptable(connection, response) ? response : null;
    } finally {
      connection.close(closeCodes.superseded, "address checked");
    }
  }
}
