import { type Rule, rule } from "@octopii/common";
import type { NodeWritable, Sink, SinkFunction } from "../transfer.js";

/**
 * The common form of all kinds of {@link Sink}. Calls of `write()` and `close()` do not overlap.
 */
export interface SinkWriter {
  /** Resolves once the sink has taken `data`. */
  write(data: Uint8Array): Promise<void>;
  /** Signals the end of the content, and resolves once the sink has finished. */
  close(): Promise<void>;
  abort(reason: unknown): Promise<void>;
}

/** Accepts a {@link Sink}. */
export const aSink: Rule = rule("a writable stream or an async function", (value) => {
  const { getWriter, write, end, destroy, on } = Object(value) as Record<string, unknown>;
  return [[value], [getWriter], [write, end, destroy, on]].some((members) =>
    members.every((member) => typeof member === "function"),
  );
});

/** Takes over `sink`. */
export function createSinkWriter(sink: Sink): SinkWriter {
  if (typeof sink === "function") return createFunctionWriter(sink);
  return "getWriter" in sink ? sink.getWriter() : createNodeWriter(sink);
}

function createNodeWriter(stream: NodeWritable): SinkWriter {
  let failure: unknown = null;
  let rejectPending: (error: unknown) => void = () => undefined;
  const fail = (error: unknown): void => {
    failure ??= error;
    rejectPending(failure);
  };
  stream.on("error", fail);
  stream.on("close", () => fail(new Error("it was closed before the end of the content")));
  const call = (start: (done: (error?: unknown) => void) => void): Promise<void> =>
    new Promise((resolve, reject) => {
      rejectPending = reject;
      if (failure !== null) reject(failure);
      else start((error) => (error === undefined || error === null ? resolve() : fail(error)));
    });
  return {
    write: (data) => call((done) => stream.write(data, done)),
    close: () => call((done) => stream.end(done)),
    // Without an error, `destroy()` would not emit one, and a listener could miss the failure.
    abort: async (reason) =>
      void stream.destroy(
        reason instanceof Error ? reason : new Error("Transfer cancelled.", { cause: reason }),
      ),
  };
}

function createFunctionWriter(consume: SinkFunction): SinkWriter {
  let controller: TransformStreamDefaultController<Uint8Array> | undefined;
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>({
    start: (started) => {
      controller = started;
    },
  });
  const writer = writable.getWriter();
  let hasSeenEnd = false;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield* readable.values({ preventCancel: true });
    hasSeenEnd = true;
  }
  const finished = (async () => {
    await consume(chunks());
    if (!hasSeenEnd) throw new Error("it returned before the end of the content");
  })();
  finished.catch((error: unknown) => controller?.error(error));
  return {
    write: (data) => writer.write(data),
    close: () => writer.close().then(() => finished),
    abort: async (reason) => controller?.error(reason),
  };
}
