import type { Scheduler, Timer } from "@octopii/interfaces";
import { untilAborted } from "../async-iterables.js";

/** The timeouts of a {@link Watchdog}. */
export interface WatchdogTimeouts {
  /** For a chunk to be produced or consumed. */
  readonly stallMs: number;
  /**
   * From the last chunk until the snapshot is durable. Storage may fsync only then, without visible
   * progress.
   */
  readonly syncMs: number;
}

/** Aborts its signal when a stream makes no progress for too long, or when `parent` is aborted. */
export class Watchdog {
  readonly #scheduler: Scheduler;
  readonly #timeouts: WatchdogTimeouts;
  readonly #parent: AbortSignal;
  readonly #controller = new AbortController();
  readonly #parentAborted: () => void;
  #timer: Timer | null = null;

  constructor(scheduler: Scheduler, timeouts: WatchdogTimeouts, parent: AbortSignal) {
    this.#scheduler = scheduler;
    this.#timeouts = timeouts;
    this.#parent = parent;
    this.#parentAborted = () => this.#controller.abort(parent.reason);
    if (parent.aborted) this.#parentAborted();
    else parent.addEventListener("abort", this.#parentAborted, { once: true });
    this.#resetStallTimer();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /**
   * Yields the chunks of `source`, counting each as progress. Throws the signal's reason on abort,
   * even while waiting.
   */
  async *watch(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of untilAborted(source, this.signal)) {
      this.#resetStallTimer();
      yield chunk;
    }
    const { syncMs } = this.#timeouts;
    this.#rearm(
      syncMs,
      `The snapshot was not synced to stable storage within ${syncMs} ms of its last chunk.`,
    );
  }

  /** Stops the timer and aborts anything still waiting on the transfer. */
  end(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#parent.removeEventListener("abort", this.#parentAborted);
    this.#controller.abort(new Error("The transfer has ended."));
  }

  #resetStallTimer(): void {
    const { stallMs } = this.#timeouts;
    this.#rearm(stallMs, `No progress for ${stallMs} ms.`);
  }

  #rearm(delayMs: number, message: string): void {
    this.#timer?.cancel();
    if (this.signal.aborted) return;
    this.#timer = this.#scheduler.setTimer(delayMs, () =>
      this.#controller.abort(new Error(message)),
    );
  }
}
