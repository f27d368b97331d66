import type { Clock, Logger } from "@octopii/interfaces";

/** A rejected peer keeps redialing until its configuration is fixed. */
const warnIntervalMs = 10 * 60 * 1000;
/** The peer can influence the reason, so this bounds both memory and warnings per interval. */
const maxEntries = 64;

/**
 * Logs rejected incoming connections, which no caller would otherwise see. Each pair of host and
 * reason is logged as a warning once every ten minutes, and at debug level in between. So are
 * the pairs beyond {@link maxEntries}.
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
  record(remote: string, reason: string, message = "Peer identity rejected"): void {
    const key = `${remote.replace(/:\d+$/, "")} ${reason}`;
    const now = this.#clock.now();
    for (const [oldest, warnedAt] of this.#warnedAt) {
      if (now - warnedAt < warnIntervalMs) break;
      this.#warnedAt.delete(oldest);
    }
    const shouldWarn = !this.#warnedAt.has(key) && this.#warnedAt.size < maxEntries;
    if (shouldWarn) this.#warnedAt.set(key, now);
    this.#logger[shouldWarn ? "warn" : "debug"]({ remote, reason }, message);
  }
}
