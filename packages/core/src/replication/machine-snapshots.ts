import { findBytesError } from "../types/errors.js";
import type { StateMachine } from "../types/state-machine.js";

/**
 * Calls a state machine's `restore()`, and rejects if it reports success without having restored.
 * The replica would otherwise continue with a partial state, and write it to its next snapshot.
 */
export async function restoreMachine(
  machine: Pick<StateMachine, "restore">,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  const readErrors: unknown[] = [];
  let hasRead = false;
  async function* watchChunks(): AsyncGenerator<Uint8Array, void, void> {
    hasRead = true;
    try {
      yield* chunks;
    } catch (error) {
      readErrors.push(error);
      throw error;
    }
  }
  const watched = watchChunks();
  const restored = machine.restore?.(watched);
  // Only an empty snapshot can be restored synchronously.
  if (typeof restored?.then !== "function" && (hasRead || (await watched.next()).done !== true)) {
    throw new TypeError(
      "restore() must return a Promise that resolves after it has read the snapshot. Make it an async function that uses for await.",
    );
  }
  await restored;
  if (readErrors.length > 0) throw readErrors[0];
}

/**
 * Captures the state of a new state machine, so that it can be reset later.
 * @param maxBytes - The largest state to keep.
 * @returns A function that restores it; null if it is too large or the state machine has no
 *   snapshots.
 */
export async function captureInitialState(
  machine: StateMachine,
  maxBytes: number,
): Promise<(() => Promise<void>) | null> {
  if (machine.snapshot === undefined || machine.restore === undefined) return null;
  const kept: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of concatChunks([], machine.snapshot())) {
    size += chunk.length;
    if (size > maxBytes) return null;
    kept.push(new Uint8Array(chunk));
  }
  async function* chunks(): AsyncGenerator<Uint8Array, void, void> {
    for (const chunk of kept) yield chunk.slice();
  }
  return async () => machine.restore?.(chunks());
}

/**
 * Yields `head`, then `rest`. Starts `rest` immediately: a generator would otherwise run only after
 * the head had been read, and capture a later state.
 * @param rest - The return value of a state machine's `snapshot()`.
 * @throws {TypeError} if `rest` is not an iterable of chunks. The generator throws at the first
 *   chunk that is not a Uint8Array, so an invalid snapshot is never completed.
 */
export function concatChunks(
  head: readonly Uint8Array[],
  rest: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  const invalid = describeInvalidChunks(rest);
  if (invalid !== null) {
    if (rest instanceof Promise) rest.catch(() => undefined);
    throw new TypeError(
      `snapshot() must return an iterable or async iterable of Uint8Array chunks, but it returned ${invalid}. Return [bytes], or use a generator.`,
    );
  }
  const iterator =
    Symbol.asyncIterator in rest ? rest[Symbol.asyncIterator]() : rest[Symbol.iterator]();
  const first = Promise.resolve(iterator.next());
  // The reader receives any error. Avoid an unhandled rejection if there is no reader.
  first.catch(() => undefined);
  return yieldChunks(head, first, iterator);
}

/** Bytes and strings are iterable too, and an empty one has no chunk that could fail the check. */
function describeInvalidChunks(value: unknown): string | null {
  if (value === null || value === undefined) return String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  if (ArrayBuffer.isView(value)) return `a single ${value.constructor.name}`;
  if (Symbol.asyncIterator in value || Symbol.iterator in value) return null;
  return value instanceof Promise ? "a Promise" : "an object that is not iterable";
}

async function* yieldChunks(
  head: readonly Uint8Array[],
  first: Promise<IteratorResult<Uint8Array>>,
  iterator: Iterator<Uint8Array> | AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  let isDone = false;
  try {
    yield* head;
    for (let next = await first; next.done !== true; next = await iterator.next()) {
      const invalid = findBytesError("Each chunk of snapshot()", next.value);
      if (invalid !== null) throw invalid;
      yield next.value;
    }
    isDone = true;
  } finally {
    if (!isDone) await iterator.return?.();
  }
}

/** Keeps a snapshot incomplete, and so the log uncompacted, until the state is durable too. */
export function endAfter(
  chunks: AsyncIterable<Uint8Array>,
  persisted: Promise<void>,
): AsyncIterable<Uint8Array> {
  // A failure surfaces after the last chunk. It must not be an unhandled rejection before that.
  persisted.catch(() => undefined);
  return (async function* (): AsyncGenerator<Uint8Array, void, void> {
    yield* chunks;
    await persisted;
  })();
}

/** Yields `chunks`, and throws as soon as `signal` has aborted. */
export async function* readUntilAborted(
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, void> {
  for await (const chunk of chunks) {
    signal.throwIfAborted();
    yield chunk;
  }
}
