import { isIterable } from "@octopii/common";
import type { SnapshotSource as RaftSnapshotSource } from "@octopii/raft";
import { findBytesError } from "../types/errors.js";
import type { SnapshotSource, SnapshotView, StateMachine } from "../types/state-machine.js";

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
  // The chunks arrive asynchronously, so a `restore()` that returns no promise cannot have finished
  // reading them. Accept that only if it read nothing and the snapshot is empty.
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
  const source = await machine.snapshot();
  const view = isView(source) ? source : { chunks: source };
  try {
    for await (const chunk of concatChunks([], view.chunks)) {
      size += chunk.length;
      if (size > maxBytes) return null;
      kept.push(new Uint8Array(chunk));
    }
  } finally {
    await view.release?.();
  }
  async function* chunks(): AsyncGenerator<Uint8Array, void, void> {
    for (const chunk of kept) yield chunk.slice();
  }
  return async () => machine.restore?.(chunks());
}

const isView = (source: SnapshotSource): source is SnapshotView =>
  !isIterable(source) && describeInvalidChunks(source?.chunks) === null;

/**
 * Converts the result of a state machine's `snapshot()` to the one that Raft expects.
 * @param head - Core's own state, which comes first.
 * @param persisted - The snapshot stays incomplete, and the log uncompacted, until it resolves.
 * @param damaged - Fails a read of the live state, which a repair is about to replace.
 */
export function toRaftSnapshot(
  head: readonly Uint8Array[],
  source: SnapshotSource,
  persisted: Promise<void> | undefined,
  damaged: AbortSignal,
): RaftSnapshotSource {
  // A failure surfaces after the last chunk. It must not be an unhandled rejection before that.
  persisted?.catch(() => undefined);
  async function* read(chunks: SnapshotView["chunks"]): AsyncGenerator<Uint8Array, void, void> {
    yield* concatChunks(head, chunks);
    await persisted;
  }
  if (isView(source)) return { chunks: read(source.chunks), release: () => source.release?.() };
  // An array may hold the state's own buffers, which later commands modify. Commands would
  // therefore have to wait until the snapshot is written. A copy lets them continue at once.
  if (Array.isArray(source) && source.every((chunk) => chunk instanceof Uint8Array))
    return { chunks: read(source.map((chunk) => new Uint8Array(chunk))) };
  return readUntilAborted(read(source), damaged);
}

/**
 * Yields `head`, then `rest`. Starts `rest` immediately, because `return` does not clean up a
 * generator or a stream that has not started.
 * @param rest - The chunks of a state machine's `snapshot()`.
 * @throws {TypeError} if `rest` is not an iterable of chunks. The generator throws at the first
 *   chunk that is not a Uint8Array, so an invalid snapshot is never completed.
 */
export function concatChunks(
  head: readonly Uint8Array[],
  rest: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  const invalid = describeInvalidChunks(rest);
  if (invalid !== null) {
    throw new TypeError(
      `snapshot() must return an iterable or async iterable of Uint8Array chunks, but it returned ${invalid}. Return [bytes], a generator, or a view with such chunks.`,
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
  return isIterable(value) ? null : "an object that is not iterable";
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

/** Yields `chunks`, and throws as soon as `signal` has aborted. */
export async function* readUntilAborted(
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, void> {
  for await (const chunk of chunks) {
    signal.throwIfAborted();
    yield chunk;
  }
  signal.throwIfAborted();
}
