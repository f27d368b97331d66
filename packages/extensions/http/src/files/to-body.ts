import type { Readable } from "node:stream";
import { onAbort } from "@octopii/common";
import { backgroundScheduler } from "@octopii/system";

/** Reads a small file into a body. `new Response(bytes)` would copy the bytes twice. */
export async function readWholeBody(opened: Readable): Promise<ReadableStream<Uint8Array>> {
  const chunks: Uint8Array[] = [];
  await new Promise((resolve, reject) => {
    opened.on("data", (chunk: Uint8Array) => chunks.push(chunk));
    opened.on("end", resolve).on("error", reject);
  });
  return new ReadableStream({
    start(controller) {
      for (const chunk of chunks) controller.enqueue(chunk);
      controller.close();
    },
  });
}

/**
 * Converts an open file to the body of a response, which reads a chunk only on demand.
 *
 * An open stream keeps its file on the disk, and a framework drops a response without cancelling it
 * if a middleware throws or replaces it. A server normally starts to read in the same turn of the
 * event loop. So the body closes a stream that is still unread after that turn, and calls `reopen`
 * if a reader comes later.
 *
 * @param reopen - Must resolve with the same bytes as `opened`, or reject.
 * @param request - The abort of its signal closes the stream, and fails any read. The body keeps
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
  async function start(): Promise<Readable> {
    unreadTimer.cancel();
    // Only a read reports the abort. A server cancels the body of a client that has left, and
    // Hono's would log an error if the body had failed before that.
    stopListening = onAbort(request.signal, close);
    return stream ?? hold(await reopen());
  }

  hold(opened);
  const unreadTimer = backgroundScheduler.setTimer(0, release);
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        try {
          request.signal?.throwIfAborted();
          chunks ??= (await start()).iterator();
          const { done, value } = await chunks.next();
          request.signal?.throwIfAborted();
          if (isClosed) return;
          if (!done) return controller.enqueue(value);
          close();
          controller.close();
        } catch (error) {
          close();
          throw request.signal?.aborted ? request.signal.reason : error;
        }
      },
      cancel: close,
    },
    { highWaterMark: 0 },
  );
}
