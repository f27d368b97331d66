import { isThenable, plainView } from "@octopii/common";
import type { StateMachine } from "../../interfaces.ts";

type Step = IteratorResult<Uint8Array>;

const finished: Step = { done: true, value: undefined };

/**
 * Calls a state machine's `restore()`, and closes `chunks`. Rejects if `restore()` resolves while
 * bytes are unread, or after it has caught a read error. The node would otherwise continue with a
 * partial state, and write it to its next snapshot.
 *
 * A layer that reads its own data from the start of a snapshot must call this for the rest. It has
 * consumed a whole chunk, so the node cannot see whether the application read the remainder.
 */
export async function restoreMachine(
  machine: Pick<StateMachine<unknown>, "restore">,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  const reader = new RestoreReader(chunks[Symbol.asyncIterator]());
  try {
    const restored = machine.restore?.(reader);
    // Chunks arrive asynchronously, so a read cannot have finished when `restore()` returns.
    if (!isThenable(restored) && reader.hasStarted) throw createUnreadError();
    await restored;
    await reader.expectEnd();
  } finally {
    await reader.close();
  }
}

function createUnreadError(): TypeError {
  return new TypeError(
    "restore() must return a Promise that resolves after it has read the snapshot to the end, but it finished earlier. Read the chunks with for await, or await the end of the stream that reads them.",
  );
}

/** The chunks that `restore()` receives. It may stop iterating without closing their source. */
class RestoreReader implements AsyncIterableIterator<Uint8Array> {
  readonly #source: AsyncIterator<Uint8Array>;
  /** Reads run in order, so this settles last. After a read error, it stays rejected. */
  #lastRead: Promise<Step> | null = null;
  #isRestoreOver = false;
  #hasUnreadBytes = false;
  #hasReadBytes = false;
  /** Whether a reader has reached the end, or has left its loop. */
  #hasEnded = false;
  #pendingReads = 0;
  /**
   * The result of each read that outlives `restore()`. It stays pending if the restore failed: an
   * end would make that reader keep a partial state, and an error would reach a stream that has no
   * listener, and end the process before the node has reported the cause.
   */
  readonly #end = Promise.withResolvers<Step>();

  constructor(source: AsyncIterator<Uint8Array>) {
    this.#source = source;
  }

  get hasStarted(): boolean {
    return this.#lastRead !== null;
  }

  [Symbol.asyncIterator](): this {
    // A second pass, as after a checksum or a failed parse, would get only the remaining bytes, and
    // concurrent readers would each get a part. Either would restore an incomplete state.
    if (this.#pendingReads > 0 || (this.#hasEnded && this.#hasReadBytes))
      throw new TypeError(
        "restore() can read its chunks only once, but it started a second loop or stream on them. Keep them in memory or in a file for a retry or a second pass. Read a header with next().",
      );
    return this;
  }

  async next(): Promise<Step> {
    if (this.#isRestoreOver) return this.#end.promise;
    this.#pendingReads++;
    try {
      const step = await this.#read();
      if (step.done) this.#hasEnded = true;
      else if (step.value.length > 0) this.#hasReadBytes = true;
      if (!this.#isRestoreOver)
        return step.done ? step : { done: false, value: plainView(step.value) };
      if (!step.done && step.value.length > 0) this.#hasUnreadBytes = true;
    } catch (error) {
      if (!this.#isRestoreOver) throw error;
    } finally {
      this.#pendingReads--;
    }
    return this.#end.promise;
  }

  return(): Promise<Step> {
    this.#hasEnded = true;
    return Promise.resolve(finished);
  }

  /** Throws an earlier read error, or a `TypeError` if `restore()` has not received all bytes. */
  async expectEnd(): Promise<void> {
    this.#isRestoreOver = true;
    for (;;) {
      const step = await this.#read();
      if (this.#hasUnreadBytes || (!step.done && step.value.length > 0)) throw createUnreadError();
      if (step.done) return this.#end.resolve(finished);
    }
  }

  async close(): Promise<void> {
    this.#isRestoreOver = true;
    await this.#source.return?.();
  }

  #read(): Promise<Step> {
    const readAfter = (step: Step) => (step.done ? step : this.#source.next());
    this.#lastRead = this.#lastRead?.then(readAfter) ?? this.#source.next();
    return this.#lastRead;
  }
}
