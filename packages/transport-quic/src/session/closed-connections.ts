/** The state kept for a closed connection. */
interface ClosedConnection {
  /** The CONNECTION_CLOSE that this side sent, or null if the peer closed first. */
  readonly closeDatagram: Uint8Array | null;
  readonly remoteHost: string;
  readonly remotePort: number;
}

interface Entry extends ClosedConnection {
  readonly until: number;
  received: number;
}

/** Three probe timeouts (RFC 9000 §10.2) at a round-trip time of 300 ms. */
const minKeepMs = 3_000;
const maxEntries = 256;

/**
 * Remembers closed connections while packets for them may still arrive. In case CONNECTION_CLOSE
 * was lost, it is resent in response to the 1st, 2nd, 4th, 8th, … packet (RFC 9000 §10.2.1).
 */
export class ClosedConnections {
  readonly #entries = new Map<number, Entry>();
  readonly #keepMs: number;

  /**
   * @param idleTimeoutMs - entries must outlast the peer's next keep-alive, which comes within
   *   60 % of this time.
   */
  constructor(idleTimeoutMs: number) {
    this.#keepMs = Math.max(minKeepMs, idleTimeoutMs * 0.75);
  }

  add(key: number, connection: ClosedConnection, now: number): void {
    for (const [oldest, { until }] of this.#entries) {
      if (until > now && this.#entries.size < maxEntries) break;
      this.#entries.delete(oldest);
    }
    this.#entries.set(key, { ...connection, until: now + this.#keepMs, received: 0 });
  }

  has(key: number): boolean {
    return this.#entries.has(key);
  }

  get(key: number): ClosedConnection | null {
    return this.#entries.get(key) ?? null;
  }

  /** Counts a packet for a closed connection and returns the datagram to respond with, if any. */
  getResponse(key: number, host: string, port: number, now: number): Uint8Array | null {
    const entry = this.#entries.get(key);
    if (entry === undefined) return null;
    if (entry.until <= now) {
      this.#entries.delete(key);
      return null;
    }
    if (entry.remoteHost !== host || entry.remotePort !== port) return null;
    entry.received += 1;
    return Math.log2(entry.received) % 1 === 0 ? entry.closeDatagram : null;
  }
}
