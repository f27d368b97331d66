import { maxTimerMs, onAbort } from "@octopii/common";

type Messages<Message> = AsyncIterableIterator<Message> & AsyncDisposable;

/**
 * Keeps the process alive while a client's calls run.
 *
 * The sockets and timers of the client are unreferenced, so that an idle one lets a script exit.
 * Without another handle, the script would also exit in the middle of an awaited call. This class
 * therefore references a timer for as long as any call, started stream or close is running. It
 * keeps that timer between calls, because creating one would slow down every sequential call.
 */
export class ProcessHold {
  #running = 0;
  #timer: NodeJS.Timeout | null = null;
  #isEnabled: boolean;

  /**
   * @param isEnabled - False for a client that was given a scheduler. Its time may be simulated,
   *   and a call that is never run to its end would then keep the real process alive.
   */
  constructor(isEnabled = true) {
    this.#isEnabled = isEnabled;
  }

  /** Holds the process until the matching {@link end}. */
  begin(): void {
    this.#running += 1;
    if (this.#running > 1 || !this.#isEnabled) return;
    this.#timer ??= setInterval(() => undefined, maxTimerMs);
    this.#timer.ref();
  }

  end(): void {
    this.#running -= 1;
    if (this.#running === 0) this.#timer?.unref();
  }

  /**
   * Holds the process until the client has closed, and then frees the timer. That has ended every
   * stream, also one whose reader will never ask for its end.
   */
  close(closing: Promise<void>): Promise<void> {
    return this.during(closing).then(() => {
      this.#isEnabled = false;
      clearInterval(this.#timer ?? undefined);
      this.#timer = null;
    });
  }

  /** Holds the process until `work` has settled. */
  during<T>(work: Promise<T>): Promise<T> {
    if (!this.#isEnabled) return work;
    this.begin();
    return work.then(this.#releaseAndReturn, this.#releaseAndThrow);
  }

  /** A stream starts at its first `next()`. It ends when it is done, throws, returns or aborts. */
  duringStream<Message>(
    messages: AsyncIterable<Message> & AsyncDisposable,
    signal: AbortSignal | undefined,
  ): AsyncIterable<Message> & AsyncDisposable {
    if (!this.#isEnabled) return messages;
    const source = messages[Symbol.asyncIterator]() as Required<Messages<Message>>;
    let stopListening: (() => void) | undefined;
    let state: "new" | "running" | "ended" = "new";
    const end = (): void => {
      if (state === "running") this.end();
      state = "ended";
      stopListening?.();
    };
    const onStep = (step: IteratorResult<Message>): IteratorResult<Message> => {
      if (step.done) end();
      return step;
    };
    const onError = (error: unknown): never => {
      end();
      throw error;
    };
    const held: Messages<Message> = {
      next: () => {
        if (state === "new") {
          state = "running";
          this.begin();
          stopListening = onAbort(signal, end);
        }
        return source.next().then(onStep, onError);
      },
      return: (reason) => source.return(reason).finally(end),
      [Symbol.asyncIterator]() {
        // This throws if the stream is spent.
        source[Symbol.asyncIterator]();
        return this;
      },
      [Symbol.asyncDispose]: () => Promise.resolve(source[Symbol.asyncDispose]()).finally(end),
    };
    return held;
  }

  readonly #releaseAndReturn = <T>(value: T): T => {
    this.end();
    return value;
  };

  readonly #releaseAndThrow = (error: unknown): never => {
    this.end();
    throw error;
  };
}
