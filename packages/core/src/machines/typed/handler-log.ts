import { objectOrEmpty } from "@octopii/common";
import type { ScreenHost } from "../../types/screened.js";
import { allowPatches } from "./protect-built-ins.js";

const errorIntervalMs = 1_000;
const warningIntervalMs = 60_000;
/** The default heartbeat interval. Ten times as long a handler causes an election. */
const slowHandlerMs = 100;

/** Logs the handlers that fail or are slow, at a limited rate, so a caller cannot flood the log. */
export class HandlerLog {
  readonly #host: ScreenHost;
  readonly #errors = new Map<string, { readonly at: number; suppressed: number }>();
  readonly #warnedAt = new Map<string, number>();

  constructor(host: ScreenHost) {
    this.#host = host;
  }

  reportError(handler: string, error: unknown): void {
    const { clock, logger } = this.#host;
    const last = this.#errors.get(handler);
    if (last !== undefined && clock.now() - last.at < errorIntervalMs) {
      last.suppressed++;
      return;
    }
    this.#errors.set(handler, { at: clock.now(), suppressed: 0 });
    // The default logger shows only the message of an error.
    const { stack } = objectOrEmpty(error);
    allowPatches();
    logger.error({ error, stack, handler, suppressed: last?.suppressed ?? 0 }, "Handler failed");
  }

  /** Returns the result of `run`, and warns if it has blocked the event loop for long. */
  time<Result>(handler: string, run: () => Result): Result {
    const startedAt = this.#host.clock.now();
    try {
      return run();
    } finally {
      this.#warnIfSlow(handler, startedAt);
    }
  }

  #warnIfSlow(handler: string, startedAt: number): void {
    const now = this.#host.clock.now();
    if (now - startedAt <= slowHandlerMs) return;
    const warnedAt = this.#warnedAt.get(handler);
    if (warnedAt !== undefined && now - warnedAt < warningIntervalMs) return;
    this.#warnedAt.set(handler, now);
    allowPatches();
    this.#host.logger.warn(
      { handler, durationMs: Math.round(now - startedAt) },
      "A slow handler blocked the event loop; look rows up by key, or work in batches",
    );
  }
}
