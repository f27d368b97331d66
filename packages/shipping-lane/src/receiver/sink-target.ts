import { describeCause, onAbort } from "@octopii/common";
import type { Outcome, Scheduler } from "@octopii/interfaces";
import { createLocalError } from "../error-details.js";
import { LaneError } from "../errors.js";
import type { SinkWriter } from "./sink-writer.js";
import type { Target } from "./target.js";

/** Constructor options of {@link SinkTarget}. */
export interface SinkTargetOptions {
  /** Aborts when the transfer fails. */
  readonly signal: AbortSignal;
  readonly scheduler: Scheduler;
  /** How long the sink may take to finish after the end of the content. */
  readonly timeoutMs: number;
}

/** Receives a transfer into the application's sink, which may throw or hang at any point. */
export class SinkTarget implements Target {
  readonly basis = null;
  readonly #writer: SinkWriter;
  readonly #options: SinkTargetOptions;

  constructor(writer: SinkWriter, options: SinkTargetOptions) {
    this.#writer = writer;
    this.#options = options;
  }

  write(data: Uint8Array): Promise<void> {
    const { signal } = this.#options;
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const unwatch = onAbort(signal, reject);
      // Copied, because the sink may modify or transfer the buffer, which other streams may share.
      this.#writer
        .write(new Uint8Array(data))
        .then(resolve, (error: unknown) => reject(createSinkError(error, "failed")))
        .finally(unwatch);
    });
  }

  /** The sink now has the whole content and may commit it, so a failure has an unknown outcome. */
  publish(): Promise<void> {
    const { scheduler, timeoutMs } = this.#options;
    return new Promise((resolve, reject) => {
      const timer = scheduler.setTimer(timeoutMs, () => {
        const message = `The sink did not finish within ${timeoutMs} ms after the end of the content (noProgressTimeoutMs).`;
        reject(new LaneError("OCTOPII_LANE_INTERRUPTED", message, { outcome: "unknown" }));
      });
      this.#writer
        .close()
        .then(resolve, (error: unknown) => reject(createSinkError(error, "unknown")))
        .finally(() => timer.cancel());
    });
  }

  async abandon(reason: unknown): Promise<void> {
    // Not awaited: a web stream delays its abort until a pending write has settled.
    this.#writer.abort(reason).catch(() => undefined);
  }
}

function createSinkError(cause: unknown, outcome: Outcome): LaneError {
  const message = `The sink failed: ${describeCause(cause)}.`;
  return createLocalError("OCTOPII_LANE_STORAGE_FAILED", message, "its sink failed", {
    cause,
    outcome,
  });
}
