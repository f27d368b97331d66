import { onAbort } from "./abort.ts";

/** A counting semaphore that grants permits in request order. */
export class Semaphore {
  readonly permits: number;
  /** The number of permits in use. Only the semaphore may change it. */
  active = 0;
  readonly #waiters = new Set<{ readonly count: number; readonly grant: () => void }>();

  constructor(permits: number) {
    this.permits = permits;
  }

  /** The number of callers that wait for permits. */
  get waiting(): number {
    return this.#waiters.size;
  }

  /** Resolves with permits, which the caller must release. Rejects with the signal's reason. */
  async acquire(signal: AbortSignal, count = 1): Promise<void> {
    signal.throwIfAborted();
    if (this.#waiters.size === 0 && this.tryAcquire(count)) return;
    await new Promise<void>((resolve, reject) => {
      const unsubscribe = onAbort(signal, (reason) => {
        this.#waiters.delete(waiter);
        unsubscribe();
        reject(reason);
        // The next caller may need fewer permits.
        this.release(0);
      });
      const grant = (): void => {
        unsubscribe();
        resolve();
      };
      const waiter = { count, grant };
      this.#waiters.add(waiter);
    });
  }

  /** Takes permits if they are free, even if other callers wait. Returns whether it did. */
  tryAcquire(count: number): boolean {
    if (this.active + count > this.permits) return false;
    this.active += count;
    return true;
  }

  /** Frees permits, and passes them on to the longest-waiting callers. */
  release(count = 1): void {
    this.active -= count;
    for (const waiter of this.#waiters) {
      if (!this.tryAcquire(waiter.count)) return;
      this.#waiters.delete(waiter);
      waiter.grant();
    }
  }

  /** Runs `work` with a permit. */
  async run<Value>(signal: AbortSignal, work: () => Promise<Value>): Promise<Value> {
    await this.acquire(signal);
    try {
      return await work();
    } finally {
      this.release();
    }
  }
}
