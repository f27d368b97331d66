import { onAbort } from "./abort.js";

/** A counting semaphore that grants permits in request order. */
export class Semaphore {
  readonly #permits: number;
  readonly #waiters = new Set<() => void>();
  #active = 0;

  constructor(permits: number) {
    this.#permits = permits;
  }

  /** The number of permits in use. */
  get active(): number {
    return this.#active;
  }

  /** The number of callers that wait for a permit. */
  get waiting(): number {
    return this.#waiters.size;
  }

  /** Resolves with a permit, which the caller must release. Rejects with the signal's reason. */
  async acquire(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.#active < this.#permits) {
      this.#active += 1;
      return;
    }
    await new Promise<void>((resolve, reject) => {
      const unsubscribe = onAbort(signal, (reason) => {
        this.#waiters.delete(grant);
        unsubscribe();
        reject(reason);
      });
      const grant = (): void => {
        unsubscribe();
        resolve();
      };
      this.#waiters.add(grant);
    });
  }

  /** Passes a permit to the longest-waiting caller, or frees it. */
  release(): void {
    for (const grant of this.#waiters) {
      this.#waiters.delete(grant);
      return grant();
    }
    this.#active -= 1;
  }
}
