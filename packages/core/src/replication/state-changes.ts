import { onAbort } from "@octopii/common";

/** Counts the moments at which a replica's state may have changed, and wakes its watchers. */
export class StateChanges {
  readonly #waiting = new Set<() => void>();
  #count = 0;

  get count(): number {
    return this.#count;
  }

  notify(): void {
    this.#count++;
    if (this.#waiting.size === 0) return;
    for (const wake of this.#waiting) wake();
  }

  /** Resolves once {@link count} exceeds `seen`, or `signal` has aborted. */
  async waitBeyond(seen: number, signal: AbortSignal | undefined): Promise<void> {
    if (this.#count > seen || signal?.aborted) return;
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        this.#waiting.delete(wake);
        stopListening();
        resolve();
      };
      const stopListening = onAbort(signal, wake);
      this.#waiting.add(wake);
    });
  }
}
