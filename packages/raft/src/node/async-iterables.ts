import { orAborted, TimeShare } from "@octopii/common";
import type { Clock, Scheduler } from "@octopii/interfaces";

/** Yields the chunks of `source`. Throws the signal's reason on abort, even while waiting. */
export async function* untilAborted(
  source: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, void> {
  const iterator = source[Symbol.asyncIterator]();
  let isDone = false;
  try {
    for (;;) {
      const next = await orAborted(iterator.next(), signal);
      isDone = next.done === true;
      if (isDone) return;
      yield next.value as Uint8Array;
    }
  } finally {
    // Not awaited, because a source that hangs in `next` would block here too.
    if (!isDone) iterator.return?.().catch(() => undefined);
  }
}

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
  time: { readonly clock: Clock; readonly scheduler: Scheduler },
): AsyncGenerator<Uint8Array, void, void> {
  const share = new TimeShare(time, maxHoldMs);
  for await (const chunk of chunks) {
    yield chunk;
    await share.step();
  }
}
