import { onAbort } from "@octopii/common";
import type { WalrusEntry } from "../types.ts";

type CursorResult = IteratorResult<WalrusEntry, undefined>;

/**
 * The iterator of `Cursor.tail()`. A generator queues `return()` behind a pending `next()`, so a
 * destroyed stream would wait for another append. This class aborts the generator's wait first.
 */
export class CursorIterator implements AsyncIterableIterator<WalrusEntry> {
  readonly #stop = new AbortController();
  readonly #entries: AsyncGenerator<WalrusEntry, undefined>;
  #hasReturned = false;

  constructor(follow: (stop: AbortSignal) => AsyncIterable<WalrusEntry>, signal?: AbortSignal) {
    this.#entries = this.#iterate(follow(this.#stop.signal), signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<CursorResult> {
    const result = this.#entries.next();
    // A caller may abandon a pending `next()` and then abort. That must not end the process.
    result.catch(() => undefined);
    return result;
  }

  return(): Promise<CursorResult> {
    this.#hasReturned = true;
    this.#stop.abort();
    return this.#entries.return(undefined);
  }

  async *#iterate(
    entries: AsyncIterable<WalrusEntry>,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<WalrusEntry, undefined> {
    signal?.throwIfAborted();
    const stopListening = onAbort(signal, (reason) => this.#stop.abort(reason));
    try {
      yield* entries;
    } catch (error) {
      if (!this.#hasReturned) throw error;
    } finally {
      stopListening();
    }
    return undefined;
  }
}
