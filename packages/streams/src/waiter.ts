/** A pending promise that an `AbortSignal` can reject. */
export class Waiter<Value> {
  readonly promise: Promise<Value>;
  #resolve: (value: Value) => void = () => undefined;
  #reject: (reason: unknown) => void = () => undefined;
  readonly #signal: AbortSignal | undefined;
  readonly #onAbort: () => void;

  /** @param onAbort - Called if the signal aborts before the promise settles. */
  constructor(signal: AbortSignal | undefined, onAbort: () => void) {
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#signal = signal;
    this.#onAbort = () => {
      onAbort();
      this.reject(signal?.reason);
    };
    signal?.addEventListener("abort", this.#onAbort, { once: true });
  }

  resolve(value: Value): void {
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#resolve(value);
  }

  reject(reason: unknown): void {
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#reject(reason);
  }
}
