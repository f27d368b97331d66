import { isThenable } from "@octopii/common";
import type { SnapshotSource as RaftSnapshotSource } from "@octopii/raft";
import { isSnapshotView, openChunks, restoreMachine } from "@octopii/raft/internal";
import type { SnapshotSource, SnapshotView, StateMachine } from "../types/state-machine.ts";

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
  const view: SnapshotView = isSnapshotView(source) ? source : { chunks: source };
  try {
    for await (const chunk of openChunks("snapshot()", view.chunks)) {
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
  return () => restoreMachine(machine, chunks());
}

/**
 * Converts the result of a state machine's `snapshot()` to the one that Raft expects.
 * @param head - Core's own state, which comes first.
 * @param persisted - The snapshot stays incomplete, and the log uncompacted, until it resolves.
 * @param damaged - Fails a read of the live state, which a repair is about to replace.
 * @param filterError - Converts an error of the state machine's chunks.
 */
export function toRaftSnapshot(
  head: Iterable<Uint8Array>,
  source: SnapshotSource,
  persisted: Promise<void> | undefined,
  damaged: AbortSignal,
  filterError: (error: unknown) => unknown = (error) => error,
): RaftSnapshotSource {
  // A failure surfaces after the last chunk. It must not be an unhandled rejection before that.
  persisted?.catch(() => undefined);
  async function* read(chunks: SnapshotView["chunks"]): AsyncGenerator<Uint8Array, void, void> {
    try {
      yield* openChunks("snapshot()", chunks, head);
    } catch (error) {
      throw filterError(error);
    }
    await persisted;
  }
  if (isSnapshotView(source))
    return { chunks: read(source.chunks), release: () => source.release?.() };
  // An array may hold the state's own buffers, which later commands modify. Commands would
  // therefore have to wait until the snapshot is written. A copy lets them continue at once.
  if (Array.isArray(source) && source.every((chunk) => chunk instanceof Uint8Array))
    return { chunks: read(source.map((chunk) => new Uint8Array(chunk))) };
  return readUntilAborted(read(source), damaged);
}

/** Calls a method of the state machine, and converts what it throws or rejects with. */
export function callFiltered<Result>(
  call: () => Result | Promise<Result>,
  filterError: (error: unknown) => unknown,
): Result | Promise<Result> {
  const fail = (error: unknown): never => {
    throw filterError(error);
  };
  try {
    const result = call();
    return isThenable(result) ? Promise.resolve(result).catch(fail) : result;
  } catch (error) {
    return fail(error);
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
