/** A condition variable for readers that wait for the log to change. */
export class ChangeNotifier {
  /** Maps each waiter's wake function to its condition. */
  readonly #waiting = new Map<() => void, () => boolean>();

  /** Wakes the waiters whose condition now holds. */
  notify(): void {
    for (const [wake, isDue] of this.#waiting) {
      if (!isDue()) continue;
      this.#waiting.delete(wake);
      wake();
    }
  }

  /**
   * Resolves once `isDue` returns true, or rejects with the signal's reason.
   * @param isDue - evaluated now and after every change. It must depend only on the log state, so
   *   that no change is missed, and be cheap, because each commit evaluates all conditions.
   */
  until(isDue: () => boolean, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal.aborted) return reject(signal.reason);
      if (isDue()) return resolve();
      const wake = (): void => {
        signal.removeEventListener("abort", abort);
        resolve();
      };
      const abort = (): void => {
        this.#waiting.delete(wake);
        reject(signal.reason);
      };
      signal.addEventListener("abort", abort, { once: true });
      this.#waiting.set(wake, isDue);
    });
  }
}
