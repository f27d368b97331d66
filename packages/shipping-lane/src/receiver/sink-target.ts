import {
  describeCause,
  isObject,
  orAborted,
  type Rule,
  rule,
  settlesWithin,
} from "@octopii/common";
import type { Outcome, Scheduler } from "@octopii/interfaces";
import { createLocalError, LaneError } from "../errors.js";
import type { NodeWritable, Sink, SinkFunction } from "../transfer.js";
import type { Target } from "./target.js";

/** Constructor options of {@link SinkTarget}. */
export interface SinkTargetOptions {
  /** Aborts when the transfer fails. */
  readonly signal: AbortSignal;
  readonly scheduler: Scheduler;
  /** How long the sink may take to finish after the end of the content. */
  readonly timeoutMs: number;
}

/** Receives a transfer into the application's sink, which may throw or hang at any point. */
export class SinkTarget implements Target {
  readonly basis = null;
  readonly #writer: SinkWriter;
  readonly #options: SinkTargetOptions;

  constructor(writer: SinkWriter, options: SinkTargetOptions) {
    this.#writer = writer;
    this.#options = options;
  }

  async write(data: Uint8Array): Promise<void> {
    const { signal } = this.#options;
    signal.throwIfAborted();
    // Copied, because the sink may modify or transfer the buffer, which other streams may share.
    const written = this.#writer.write(new Uint8Array(data)).catch((error: unknown) => {
      throw createSinkError(error, "failed");
    });
    await orAborted(written, signal);
  }

  /** The sink now has the whole content and may commit it, so a failure has an unknown outcome. */
  async publish(): Promise<void> {
    const { scheduler, timeoutMs } = this.#options;
    const closed = this.#writer.close().catch((error: unknown) => {
      throw createSinkError(error, "unknown");
    });
    if (await settlesWithin(closed, timeoutMs, scheduler)) return;
    const message = `The sink did not finish within ${timeoutMs} ms after the end of the content (noProgressTimeoutMs).`;
    throw new LaneError("OCTOPII_LANE_INTERRUPTED", message, { outcome: "unknown" });
  }

  async abandon(reason: unknown): Promise<void> {
    // Not awaited: a web stream delays its abort until a pending write has settled.
    this.#writer.abort(reason).catch(() => undefined);
  }
}

function createSinkError(cause: unknown, outcome: Outcome): LaneError {
  const message = `The sink failed: ${describeCause(cause)}.`;
  return createLocalError("OCTOPII_LANE_STORAGE_FAILED", message, "its sink failed", {
    cause,
    outcome,
  });
}

/**
 * The common form of all kinds of {@link Sink}. Calls of `write()` and `close()` do not overlap.
 */
interface SinkWriter {
  /** Resolves once the sink has taken `data`. */
  write(data: Uint8Array): Promise<void>;
  /** Signals the end of the content, and resolves once the sink has finished. */
  close(): Promise<void>;
  abort(reason: unknown): Promise<void>;
}

/** Accepts a {@link Sink}. */
export const aSink: Rule = rule("a writable stream or an async function", (value) => {
  if (!isObject(value)) return false;
  const { getWriter, write, end, destroy, on } = value;
  // A function, a web stream or a Node.js stream, in that order.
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
    // If the sink leaves its loop early, canceling would fail the writer without the sink's error.
    // The stream stays open instead, until `finished` fails it with that error.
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
