import type { DeadlineEntry } from "@octopii/common";
import type { Endpoint } from "./endpoint.ts";

/**
 * Implements a graceful close: waits until the work is done or a deadline expires, then calls
 * `finish`.
 */
export class Drain implements DeadlineEntry {
  readonly deadline: number;
  heapIndex = -1;
  readonly #finished = Promise.withResolvers<void>();
  readonly finished: Promise<void> = this.#finished.promise;
  readonly #endpoint: Endpoint;
  readonly #isDone: () => boolean;
  readonly #finish: () => void;
  #isFinished = false;

  /**
   * @param finish - Called once, when `isDone` returns true or `deadline` expires. May be called
   *   synchronously.
   */
  constructor(endpoint: Endpoint, deadline: number, isDone: () => boolean, finish: () => void) {
    this.#endpoint = endpoint;
    this.deadline = deadline;
    this.#isDone = isDone;
    this.#finish = finish;
    endpoint.deadlines.add(this);
    if (endpoint.clock.now() >= deadline) this.expire();
    else this.check();
  }

  /** Call this whenever `isDone` may have become true. */
  check(): void {
    if (!this.#isFinished && this.#isDone()) this.expire();
  }

  expire(): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#endpoint.deadlines.remove(this);
    this.#finish();
    this.#endpoint.deadlines.release();
    this.#finished.resolve();
  }
}
