import { claimOnce, findBytesError, isIterable, isObject, openSource } from "@octopii/common";
import type { SnapshotView } from "../../interfaces.ts";

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
type Step = IteratorResult<Uint8Array>;

/** The result of {@link openChunks}. */
export interface ChunkIterator extends AsyncIterableIterator<Uint8Array> {
  return(): Promise<Step>;
}

/** Whether the result of `snapshot()` is a view. {@link openChunks} validates its chunks. */
export function isSnapshotView(source: unknown): source is Pick<SnapshotView, "release"> & {
  readonly chunks: Chunks;
} {
  return isObject(source) && !isIterable(source) && "chunks" in source;
}

/**
 * Returns an iterator over `head`, and then over `chunks`, which come from the application.
 *
 * The first read of `chunks` starts immediately. A stream would otherwise lose the data and errors
 * that it emits before it is read, and `return()` does not clean up an unstarted generator.
 * @param call - the method that returned `chunks`, such as `snapshot()`.
 * @throws {TypeError} if `chunks` is not an iterable of chunks, or is a used stream or generator.
 *   The iterator rejects at a chunk that is not a `Uint8Array`. Each of these would otherwise pass
 *   for an empty or shorter snapshot.
 */
export function openChunks(
  call: string,
  chunks: Chunks,
  head: Iterable<Uint8Array> = [],
): ChunkIterator {
  const iterator = openIterator(call, chunks);
  const close = async (): Promise<Step> => {
    await iterator.return?.();
    return { done: true, value: undefined };
  };
  const read = async (): Promise<Step> => {
    const step = await iterator.next();
    const invalid = step.done ? null : findBytesError(`Each chunk of ${call}`, step.value);
    if (invalid === null) return step;
    // A reader does not call `return()` after a rejection. Report the chunk even if closing fails.
    await close().catch(() => undefined);
    throw invalid;
  };
  let first: Promise<Step> | null = read();
  // A reader still gets the rejection. This only prevents an unhandled one if there is no reader.
  first.catch(() => undefined);
  const headChunks = head[Symbol.iterator]();
  return {
    [Symbol.asyncIterator]() {
      return this;
    },
    next() {
      const headStep = headChunks.next();
      if (!headStep.done) return Promise.resolve(headStep);
      const next = first ?? read();
      first = null;
      return next;
    },
    return: close,
  };
}

function openIterator(
  call: string,
  chunks: Chunks,
): Iterator<Uint8Array> | AsyncIterator<Uint8Array> {
  const invalid = describeInvalidChunks(chunks);
  if (invalid !== null) {
    throw new TypeError(
      `${call} must return an iterable or async iterable of Uint8Array chunks, but it returned ${invalid}. Return [bytes], a generator or a stream.`,
    );
  }
  if (Symbol.asyncIterator in chunks) return openSource(call, chunks);
  const iterator = chunks[Symbol.iterator]();
  claimOnce(call, iterator);
  return iterator;
}

/** Bytes and strings are iterable too, and an empty one has no chunk that could fail the check. */
function describeInvalidChunks(value: unknown): string | null {
  if (value === null || value === undefined) return String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  if (ArrayBuffer.isView(value)) return `a single ${value.constructor.name}`;
  if (value instanceof Promise) return "a Promise in place of the chunks";
  return isIterable(value) ? null : "an object that is not iterable";
}
