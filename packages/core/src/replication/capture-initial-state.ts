import type { StateMachine } from "../types/state-machine.js";

/**
 * Keeps the state of a new state machine, so that it can begin again.
 * @param maxBytes - how much may be kept.
 * @returns puts the state back; null if it is larger, or cannot leave the state machine.
 */
export async function captureInitialState(
  machine: StateMachine,
  maxBytes: number,
): Promise<(() => Promise<void>) | null> {
  if (machine.snapshot === undefined || machine.restore === undefined) return null;
  const kept: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of machine.snapshot()) {
    size += chunk.length;
    if (size > maxBytes) return null;
    kept.push(new Uint8Array(chunk));
  }
  async function* chunks(): AsyncGenerator<Uint8Array, void, void> {
    for (const chunk of kept) yield chunk.slice();
  }
  return async () => machine.restore?.(chunks());
}
