import type { LogState } from "../state/log-state.ts";

/** Maps each waiter's wake function to its condition. */
type Waiters = Map<() => void, () => boolean>;

/** A condition variable for each topic, for readers that wait for it to change. */
export class ChangeNotifier {
  readonly #waiting = new Map<string, Waiters>();
  readonly #deferred = new Set<string>();

  /** Wakes the waiters of one topic whose condition now holds. */
  notify(topic: string): void {
    for (const [wake, isDue] of this.#waiting.get(topic) ?? []) {
      if (isDue()) wake();
    }
  }

  /** Notifies every topic, because the log has closed or failed. */
  notifyAll(): void {
    for (const topic of this.#waiting.keys()) this.notify(topic);
  }

  /** Makes the next write notify `topic`, whichever topics that write changes. */
  defer(topic: string): void {
    this.#deferred.add(topic);
  }

  /** Notifies the topics of a write, so that its cost does not depend on the readers of others. */
  notifyWritten(records: { topics: ArrayLike<number>; count: number }, state: LogState): void {
    this.#notifyDeferred();
    if (this.#waiting.size === 0) return;
    const { topics, count } = records;
    const notified = new Set<number>();
    for (let at = 0; at < count; at++) {
      const id = topics[at] ?? 0;
      if ((at > 0 && id === topics[at - 1]) || notified.has(id)) continue;
      notified.add(id);
      // The readers of a deleted topic were notified by `deleteTopic()`.
      const topic = state.topicById(id);
      if (topic !== undefined) this.notify(topic.name);
    }
  }

  #notifyDeferred(): void {
    if (this.#deferred.size === 0) return;
    for (const topic of this.#deferred) this.notify(topic);
    this.#deferred.clear();
  }

  /**
   * Resolves once `isDue` returns true, or rejects with the signal's reason.
   * @param isDue - evaluated now and at each notification of `topic`. It must depend only on that
   *   topic and on whether the log is open, so that no change is missed.
   */
  until(topic: string, isDue: () => boolean, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal.aborted) return reject(signal.reason);
      if (isDue()) return resolve();
      const waiters: Waiters = this.#waiting.get(topic) ?? new Map();
      const wake = (): void => {
        signal.removeEventListener("abort", wake);
        waiters.delete(wake);
        if (waiters.size === 0) this.#waiting.delete(topic);
        if (signal.aborted) reject(signal.reason);
        else resolve();
      };
      signal.addEventListener("abort", wake);
      waiters.set(wake, isDue);
      this.#waiting.set(topic, waiters);
    });
  }
}
