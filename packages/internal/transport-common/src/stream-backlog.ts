import { isThenable, returnToBacklog } from "@octopii/common";
import type { Scheduler, Stream } from "@octopii/interfaces";
import type { BaseStream } from "./base-stream.ts";
import { transportCodes } from "./close.ts";

/**
 * Passes the peer's streams to `onStream`, in order. While that is null, they wait if the promise
 * of `onConnection` is pending, and are rejected otherwise.
 *
 * A waiting stream keeps its share of the peer's stream credit, even if the peer has already reset
 * it. The stream limit and the flow control windows therefore bound the backlog.
 */
export class StreamBacklog {
  /** Called when a stream stops waiting, so that a finished one can return its credit. */
  onRelease: (stream: BaseStream) => void = () => undefined;
  readonly #scheduler: Scheduler;
  readonly #call: (callback: () => void) => void;
  readonly #waiting: BaseStream[] = [];
  #onStream: ((stream: Stream) => unknown) | null = null;
  #isAccepting = false;

  /** @param call - Runs an application callback. */
  constructor(scheduler: Scheduler, call: (callback: () => void) => void) {
    this.#scheduler = scheduler;
    this.#call = call;
  }

  get onStream(): ((stream: Stream) => void) | null {
    return this.#onStream;
  }

  set onStream(callback: ((stream: Stream) => void) | null) {
    this.#onStream = callback;
    this.#scheduleFlush();
  }

  /**
   * Keeps streams waiting until `result` settles, if it is a promise. Its rejection stays
   * unhandled, like that of an asynchronous listener of a `net.Server`.
   *
   * @param result - The return value of `onConnection`.
   */
  waitFor(result: unknown): void {
    if (!isThenable(result)) return;
    this.#isAccepting = true;
    void Promise.resolve(result).finally(() => {
      this.#isAccepting = false;
      this.#scheduleFlush();
    });
  }

  /** @param stream - Has had `isInBacklog` set since before it could finish. */
  add(stream: BaseStream): void {
    this.#waiting.push(stream);
    this.#flush();
  }

  /** Forgets the waiting streams, because their connection is closing. */
  clear(): void {
    this.#waiting.length = 0;
  }

  /**
   * The application may set `onStream` several times in a row, to combine protocols, and expects no
   * callback from within its own call. The streams are therefore delivered in the next turn.
   */
  #scheduleFlush(): void {
    if (this.#waiting.length > 0) this.#scheduler.nextTurn(() => this.#flush());
  }

  #flush(): void {
    while (this.#onStream !== null || !this.#isAccepting) {
      const stream = this.#waiting.shift();
      if (stream === undefined) return;
      stream.isInBacklog = false;
      this.#deliver(stream);
      this.onRelease(stream);
    }
  }

  #deliver(stream: BaseStream): void {
    const onStream = this.#onStream;
    if (onStream === null) {
      stream.abortSend(transportCodes.streamRejected);
      stream.abortReceive(transportCodes.streamRejected);
      return;
    }
    this.#call(() => {
      if (onStream(stream) !== returnToBacklog) return;
      stream.isInBacklog = true;
      this.#waiting.unshift(stream);
    });
  }
}
