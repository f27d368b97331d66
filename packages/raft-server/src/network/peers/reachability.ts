import { sanitizeText } from "@octopii/common";
import type { Clock, Logger, NodeId } from "@octopii/interfaces";

/** The least time between two warnings about one peer, however often it fails and recovers. */
const minWarningIntervalMs = 5_000;
/** How often the warning is repeated while its cause stays the same. */
const reminderIntervalMs = 60_000;
/** A cause may quote the peer, and is printed to logs and terminals. */
const maxCauseChars = 800;

/** Tracks why one peer is not connected, and logs its outages at a limited rate. */
export class Reachability {
  readonly #peerId: NodeId;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #warnAfterMs: number;
  /** The time of the first failed dial of the current outage. */
  #failedAt: number | null = null;
  #cause: string | null = null;
  /** The cause in the last warning of the current outage. */
  #warnedCause: string | null = null;
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(peerId: NodeId, clock: Clock, logger: Logger, warnAfterMs = 0) {
    this.#warnAfterMs = warnAfterMs;
    this.#peerId = peerId;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** The latest failure, as a sentence. Null if there has been none since the last connection. */
  get cause(): string | null {
    return this.#cause;
  }

  /** Replaces the cause without logging it. */
  record(cause: string | null): void {
    this.#cause = cause === null ? null : sanitizeText(cause, maxCauseChars);
  }

  /** Records a failed dial, and warns if a warning is due. */
  failed(address: string, cause: string): void {
    this.record(cause);
    const now = this.#clock.now();
    const intervalMs = cause === this.#warnedCause ? reminderIntervalMs : minWarningIntervalMs;
    const fields = { peer: this.#peerId, address, cause: this.#cause };
    this.#failedAt ??= now;
    if (now - this.#failedAt < this.#warnAfterMs || now - this.#warnedAt < intervalMs)
      return this.#logger.debug(fields, "Failed to dial peer");
    this.#warnedAt = now;
    this.#warnedCause = cause;
    this.#logger.warn(fields, "Peer is unreachable");
  }

  /** Records a rejection that has its own warning. */
  rejected(cause: string): void {
    this.record(cause);
    this.#warnedCause = cause;
  }

  connected(address: string): void {
    if (this.#warnedCause !== null)
      this.#logger.info({ peer: this.#peerId, address }, "Peer is reachable again");
    this.#cause = null;
    this.#warnedCause = null;
    this.#failedAt = null;
  }
}
