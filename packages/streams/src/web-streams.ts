import {
  ReadableStream,
  WritableStream,
  type WritableStreamDefaultController,
} from "node:stream/web";
import { aNumber, aStream, checkArgument, checkOptions, rule } from "@octopii/common";
import type { AsyncStream } from "./async-stream.js";

const anAsyncStream = rule(
  "the result of asyncStream()",
  (value) => aStream.accepts(value) && Symbol.asyncIterator in (value as object),
);

/** The two directions of a stream as web streams. Created by {@link webStreams}. */
export interface WebStreams {
  /**
   * The receiving side. `cancel()` stops the stream. It errors on a reset or a closed connection.
   */
  readonly readable: ReadableStream<Uint8Array>;
  /**
   * The sending side. `close()` ends the stream and `abort()` resets it. If the peer stops reading,
   * the next write errors.
   */
  readonly writable: WritableStream<Uint8Array>;
}

/** Options of {@link webStreams}. */
export interface WebStreamsOptions {
  /**
   * The code that the peer receives on `cancel()` and `abort()`, from 0 to 2^32-1. Their `reason`
   * is not transmitted. Default: 0.
   */
  readonly abortCode?: number;
}

/**
 * Exposes a stream as a `ReadableStream` and a `WritableStream`. Neither buffers data: nothing is
 * read ahead, and a write completes when the transport has queued it. Errors are `StreamError`s.
 */
export function webStreams(view: AsyncStream, options: WebStreamsOptions = {}): WebStreams {
  checkArgument("webStreams()", "view", view, anAsyncStream);
  checkOptions("webStreams()", options, { abortCode: aNumber });
  const { abortCode = 0 } = options;
  if (!(Number.isInteger(abortCode) && abortCode >= 0 && abortCode < 2 ** 32)) {
    throw new RangeError(`abortCode must be an integer from 0 to 2^32-1, not ${abortCode}.`);
  }
  return { readable: createReadable(view, abortCode), writable: createWritable(view, abortCode) };
}

function createReadable(view: AsyncStream, abortCode: number): ReadableStream<Uint8Array> {
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        const bytes = await view.read();
        if (bytes === null) controller.close();
        else controller.enqueue(bytes);
      },
      cancel: () => view.stop(abortCode),
    },
    { highWaterMark: 0 },
  );
}

function createWritable(view: AsyncStream, abortCode: number): WritableStream<Uint8Array> {
  const failWith = (controller: WritableStreamDefaultController): void => {
    void view.closed.then(async ({ error }) => {
      if (error === null) return;
      // An empty write reveals whether the error concerns the sending side, and has no other
      // effect.
      await view.write(new Uint8Array(0)).catch((reason: unknown) => controller.error(reason));
    });
  };
  return new WritableStream<Uint8Array>({
    start(controller) {
      failWith(controller);
      // The sink's `abort` callback waits for the current write, which never completes if the peer
      // is not reading.
      getAbortSignal(controller).addEventListener("abort", () => view.reset(abortCode), {
        once: true,
      });
    },
    write: (bytes, controller) => view.write(bytes, { signal: getAbortSignal(controller) }),
    close: () => view.end(),
  });
}

/**
 * Returns the signal that fires on `writer.abort()`. It exists at run time but is missing from
 * `@types/node` 20.
 */
function getAbortSignal(controller: WritableStreamDefaultController): AbortSignal {
  return (controller as WritableStreamDefaultController & { readonly signal: AbortSignal }).signal;
}
