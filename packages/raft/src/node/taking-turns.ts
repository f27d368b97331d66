import type { Clock, Scheduler } from "@octopii/interfaces";

/** For how long a node keeps the thread before it lets the event loop turn, in milliseconds: a tenth of the default time between heartbeats. */
export const maxHoldMs = 10;

/**
 * The same chunks, with a turn of the event loop between them now and then. Where neither their maker nor their taker waits for anything real, they
 * would keep the thread from the first to the last, and a leader that took a snapshot would lose its office by it.
 */
export async function* takingTurns(
  chunks: AsyncIterable<Uint8Array>,
  { clock, scheduler }: { readonly clock: Clock; readonly scheduler: Scheduler },
): AsyncGenerator<Uint8Array, void, void> {
  let turnedAt = clock.now();
  for await (const chunk of chunks) {
    yield chunk;
    if (clock.now() - turnedAt < maxHoldMs) continue;
    await new Promise<void>((resolve) => scheduler.nextTurn(resolve));
    turnedAt = clock.now();
  }
}
