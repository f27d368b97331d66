import { maxTimerMs, onAbort } from "@octopii/common";

type Messages = AsyncIterableIterator<unknown>;
type Caller = (request: unknown, options?: { signal?: AbortSignal }) => Promise<unknown> | Messages;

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
  #isClosed = false;

  /** Returns a client whose calls and streams hold the process. */
  wrapClient<Client extends object>(client: Client): Client {
    const wrap =
      (call: Caller): Caller =>
      (request, options) => {
        const result = call(request, options);
        return "then" in result ? this.#during(result) : this.#wrapStream(result, options?.signal);
      };
    const entries = Object.entries(client as Record<string, Caller>);
    return Object.fromEntries(entries.map(([key, call]) => [key, wrap(call)])) as Client;
  }

  /**
   * Holds the process until the client has closed, and then frees the timer. That has ended every
   * stream, also one whose reader will never ask for its end.
   */
  close(closing: Promise<void>): Promise<void> {
    return this.#during(closing).then(() => {
      this.#isClosed = true;
      clearInterval(this.#timer ?? undefined);
      this.#timer = null;
    });
  }

  /** Holds the process until `work` has settled. */
  #during<T>(work: Promise<T>): Promise<T> {
    this.#acquire();
    return work.then(this.#releaseAndReturn, this.#releaseAndThrow);
  }

  /** A stream starts at its first `next()`. It ends when it is done, throws, returns or aborts. */
  #wrapStream(source: Messages, signal: AbortSignal | undefined): Messages {
    let stopListening: (() => void) | undefined;
    let state: "new" | "running" | "ended" = "new";
    const end = (): void => {
      if (state === "running") this.#release();
      state = "ended";
      stopListening?.();
    };
    const onStep = (step: IteratorResult<unknown>): IteratorResult<unknown> => {
      if (step.done) end();
      return step;
    };
    const onError = (error: unknown): never => {
      end();
      throw error;
    };
    return {
      next: () => {
        if (state === "new") {
          state = "running";
          this.#acquire();
          stopListening = onAbort(signal, end);
        }
        return source.next().then(onStep, onError);
      },
      return: (reason) => (source as Required<Messages>).return(reason).finally(end),
      [Symbol.asyncIterator]() {
        // This throws if the stream is spent.
        source[Symbol.asyncIterator]();
        return this;
      },
    };
  }

  #acquire(): void {
    this.#running += 1;
    if (this.#isClosed) return;
    this.#timer ??= setInterval(() => undefined, maxTimerMs);
    this.#timer.ref();
  }

  #release(): void {
    this.#running -= 1;
    if (this.#running === 0) this.#timer?.unref();
  }

  readonly #releaseAndReturn = <T>(value: T): T => {
    this.#release();
    return value;
  };

  readonly #releaseAndThrow = (error: unknown): never => {
    this.#release();
    throw error;
  };
}
