import { concatChunks } from "../storage/snapshots/concat-chunks.js";
import type { StateMachine } from "../types/state-machine.js";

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
