import type { Clock, Scheduler } from "@octopii/interfaces";
import type { JobAttempt } from "./job-attempt.ts";

/** How long handlers may compute in a row before the next one has to wait. */
const maxBlockedMs = 50;
/** Long enough for several turns, which a renewal and a node's own Raft need. */
const pauseMs = 10;

/** Starts a worker's handlers in order, and lets the process do other work between slow ones. */
export class JobStarter {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #queue: JobAttempt[] = [];
  #blockedMs = 0;
  /** When the last handler that was started returned to the worker. */
  #returnedAt = 0;

  constructor({ clock, scheduler }: { readonly clock: Clock; readonly scheduler: Scheduler }) {
    this.#clock = clock;
    this.#scheduler = scheduler;
  }

  /** The attempt's timeout begins when its handler does. Its lease is renewed while it waits. */
  start(attempt: JobAttempt): void {
    this.#queue.push(attempt);
    this.#startQueued();
  }

  #startQueued(): void {
    while (this.#blockedMs < maxBlockedMs && this.#queue.length > 0) {
      const attempt = this.#queue.shift() as JobAttempt;
      const startedAt = this.#clock.now();
      // A gap shows that the process has had time for other work.
      if (startedAt - this.#returnedAt >= 1) this.#blockedMs = 0;
      void attempt.run();
      this.#returnedAt = this.#clock.now();
      this.#blockedMs += this.#returnedAt - startedAt;
      if (this.#blockedMs < maxBlockedMs) continue;
      this.#scheduler.setTimer(pauseMs, () => {
        this.#blockedMs = 0;
        this.#startQueued();
      });
    }
  }
}
