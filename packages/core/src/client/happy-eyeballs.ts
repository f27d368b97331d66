import type { Scheduler, Timer } from "@octopii/interfaces";

/** The first attempt that succeeded. */
export interface AttemptResult<Value> {
  /** The attempt's index. */
  readonly position: number;
  readonly value: Value;
}

/** Every attempt failed, or the timeout expired first. */
export class AllAttemptsFailedError extends Error {
  /** The error of each attempt; `undefined` if it was pending or not started at the timeout. */
  readonly failures: readonly unknown[];

  constructor(failures: readonly unknown[]) {
    super("No connection attempt succeeded.");
    this.name = "AllAttemptsFailedError";
    this.failures = failures;
  }
}

/** Options of {@link happyEyeballs}. */
export interface HappyEyeballsOptions {
  /** The delay before the next attempt starts. It starts immediately if the previous one fails. */
  readonly connectionAttemptDelayMs: number;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

/**
 * Starts the attempts one after another, with a delay between them, until one succeeds (RFC 8305
 * §5). The other attempts are not cancelled; the caller owns their results.
 * @throws {AllAttemptsFailedError} if all fail or the timeout expires; or the signal's reason.
 */
export function happyEyeballs<Value>(
  starts: readonly (() => Promise<Value>)[],
  scheduler: Scheduler,
  options: HappyEyeballsOptions,
): Promise<AttemptResult<Value>> {
  return new Promise((resolve, reject) =>
    new HappyEyeballs(starts, scheduler, options, resolve, reject).begin(),
  );
}

class HappyEyeballs<Value> {
  readonly #starts: readonly (() => Promise<Value>)[];
  readonly #scheduler: Scheduler;
  readonly #options: HappyEyeballsOptions;
  readonly #resolve: (result: AttemptResult<Value>) => void;
  readonly #reject: (error: unknown) => void;
  readonly #failures: unknown[];
  #started = 0;
  #failed = 0;
  #isFinished = false;
  #delayTimer: Timer | null = null;
  #deadline: Timer | null = null;

  constructor(
    starts: readonly (() => Promise<Value>)[],
    scheduler: Scheduler,
    options: HappyEyeballsOptions,
    resolve: (result: AttemptResult<Value>) => void,
    reject: (error: unknown) => void,
  ) {
    this.#starts = starts;
    this.#scheduler = scheduler;
    this.#options = options;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#failures = starts.map(() => undefined);
  }

  begin(): void {
    const { timeoutMs, signal } = this.#options;
    signal?.addEventListener("abort", this.#onAbort, { once: true });
    this.#deadline = this.#scheduler.setTimer(timeoutMs, () =>
      this.#fail(new AllAttemptsFailedError(this.#failures)),
    );
    this.#startNext();
  }

  #startNext(): void {
    this.#delayTimer?.cancel();
    this.#delayTimer = null;
    const position = this.#started++;
    const start = this.#starts[position];
    if (start === undefined) return;
    start().then(
      (value) => {
        if (this.#finish()) this.#resolve({ position, value });
      },
      (error: unknown) => this.#onFailure(position, error),
    );
    this.#delayTimer = this.#scheduler.setTimer(this.#options.connectionAttemptDelayMs, () =>
      this.#startNext(),
    );
  }

  #onFailure(position: number, error: unknown): void {
    if (this.#isFinished) return;
    this.#failures[position] = error;
    this.#failed += 1;
    if (this.#failed === this.#starts.length)
      this.#fail(new AllAttemptsFailedError(this.#failures));
    else if (position === this.#started - 1) this.#startNext();
  }

  readonly #onAbort = (): void => this.#fail(this.#options.signal?.reason);

  #fail(error: unknown): void {
    if (this.#finish()) this.#reject(error);
  }

  /** @returns False if it had already finished. */
  #finish(): boolean {
    if (this.#isFinished) return false;
    this.#isFinished = true;
    this.#delayTimer?.cancel();
    this.#deadline?.cancel();
    this.#options.signal?.removeEventListener("abort", this.#onAbort);
    return true;
  }
}
