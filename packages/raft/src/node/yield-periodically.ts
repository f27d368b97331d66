import type { Clock, Scheduler } from "@octopii/interfaces";

/**
 * How long a node may block the event loop before yielding: a tenth of the default heartbeat
 * interval.
 */
export const maxHoldMs = 10;

/**
 * Passes chunks through, yielding to the event loop periodically. If neither producer nor consumer
 * does real I/O they would block it throughout, and a leader could lose leadership by taking a
 * snapshot.
 */
export async function* yieldPeriodically(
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
