import type { Scheduler, Timer } from "@octopii/interfaces";
import { untilAborted } from "../or-aborted.js";

/** How long a {@link Watchdog} waits. */
export interface Patience {
  /** For the next chunk, or until it is taken. */
  readonly stallMs: number;
  /** After the last one, until all of it is safe: storage may flush only then, and nobody can see how far it is. */
  readonly flushMs: number;
}

/** Ends a stream that makes no progress: its signal is aborted when nothing came, or was taken, for too long, or when `parent` is. */
export class Watchdog {
  readonly #scheduler: Scheduler;
  readonly #patience: Patience;
  readonly #parent: AbortSignal;
  readonly #controller = new AbortController();
  readonly #parentAborted: () => void;
  #timer: Timer | null = null;

  constructor(scheduler: Scheduler, patience: Patience, parent: AbortSignal) {
    this.#scheduler = scheduler;
    this.#patience = patience;
    this.#parent = parent;
    this.#parentAborted = () => this.#controller.abort(parent.reason);
    if (parent.aborted) this.#parentAborted();
    else parent.addEventListener("abort", this.#parentAborted, { once: true });
    this.#stalls();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** The chunks of `source`; each of them is progress. Ends with the signal's reason if it is aborted, even in the midst of a wait. */
  async *watch(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of untilAborted(source, this.signal)) {
      this.#stalls();
      yield chunk;
    }
    const { flushMs } = this.#patience;
    this.#rearm(
      flushMs,
      `All of it was there, and ${flushMs} ms later it was still not on stable storage.`,
    );
  }

  /** The transfer is over, one way or the other: whatever still waits in it is let go of. */
  end(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#parent.removeEventListener("abort", this.#parentAborted);
    this.#controller.abort(new Error("The transfer is over."));
  }

  #stalls(): void {
    const { stallMs } = this.#patience;
    this.#rearm(stallMs, `Nothing moved for ${stallMs} ms.`);
  }

  #rearm(delayMs: number, message: string): void {
    this.#timer?.cancel();
    if (this.signal.aborted) return;
    this.#timer = this.#scheduler.setTimer(delayMs, () =>
      this.#controller.abort(new Error(message)),
    );
  }
}
