import type { Clock, Logger } from "@octopii/interfaces";

/** A rejected peer keeps redialing until its configuration is fixed. */
const warnIntervalMs = 10 * 60 * 1000;
/** The peer can influence the reason, so the number of entries must be bounded. */
const maxEntries = 64;

/**
 * Logs rejected incoming connections, which no caller would otherwise see. Each pair of host and
 * reason is logged as a warning once every ten minutes, and at debug level in between.
 */
export class RejectionLog {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #warnedAt = new Map<string, number>();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** @param remote - the peer's address. The port is ignored because it changes with each dial. */
  record(remote: string, reason: string): void {
    const key = `${remote.replace(/:\d+$/, "")} ${reason}`;
    const now = this.#clock.now();
    const warnedAt = this.#warnedAt.get(key);
    const shouldWarn = warnedAt === undefined || now - warnedAt >= warnIntervalMs;
    if (shouldWarn) this.#remember(key, now);
    this.#logger[shouldWarn ? "warn" : "debug"]({ remote, reason }, "Peer identity rejected");
  }

  #remember(key: string, now: number): void {
    this.#warnedAt.delete(key);
    for (const oldest of this.#warnedAt.keys()) {
      if (this.#warnedAt.size < maxEntries) break;
      this.#warnedAt.delete(oldest);
    }
    this.#warnedAt.set(key, now);
  }
}
