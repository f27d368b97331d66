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
