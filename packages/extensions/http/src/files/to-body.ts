import type { Readable } from "node:stream";
import { onAbort } from "@octopii/common";
import { backgroundScheduler } from "@octopii/system";

/**
 * Converts an open file to the body of a response, which reads a chunk only on demand.
 *
 * An open stream keeps its file on the disk, and a framework drops a response without cancelling it
 * if a middleware throws or replaces it. A server normally starts to read in the same turn of the
 * event loop. So the body closes a stream that is still unread after that turn, and calls `reopen`
 * if a reader comes later.
 *
 * @param reopen - Must resolve with the same bytes as `opened`, or reject.
 * @param request - The abort of its signal closes the stream, and fails the body. The body keeps
 *   the whole request, because the signal of a garbage-collected `Request` no longer aborts.
 */
export function toBody(
  opened: Readable,
  reopen: () => Promise<Readable>,
  request: { readonly signal?: AbortSignal | undefined },
): ReadableStream<Uint8Array> {
  let stream: Readable | undefined;
  let chunks: AsyncIterator<Uint8Array> | undefined;
  let isClosed = false;
  let stopListening: (() => void) | undefined;

  function hold(next: Readable): Readable {
    // Without a listener, an error would end the process. The next read reports it.
    stream = next.on("error", () => undefined);
    if (isClosed) next.destroy();
    return next;
  }
  function release(): void {
    stopListening?.();
    stream?.destroy();
    stream = undefined;
  }
  function close(): void {
    isClosed = true;
    unreadTimer.cancel();
    release();
  }
  async function start(controller: ReadableStreamDefaultController): Promise<Readable> {
    unreadTimer.cancel();
    request.signal?.throwIfAborted();
    stopListening = onAbort(request.signal, () => {
      close();
      controller.error(request.signal?.reason);
    });
    return stream ?? hold(await reopen());
  }

  hold(opened);
  const unreadTimer = backgroundScheduler.setTimer(0, release);
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        try {
          chunks ??= (await start(controller)).iterator();
          const { done, value } = await chunks.next();
          if (isClosed) return;
          if (!done) return controller.enqueue(value);
          close();
          controller.close();
        } catch (error) {
          close();
          throw error;
        }
      },
      cancel: close,
    },
    { highWaterMark: 0 },
  );
}
