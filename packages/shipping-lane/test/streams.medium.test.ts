import { PassThrough, Readable, Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { describe, expect, it } from "vitest";
import type { ReceiveOptions, Sink } from "../src/transfer.ts";
import {
  captureError,
  content,
  fingerprint,
  LaneHarness,
  Pair,
  sha256,
} from "./support/harness.ts";

const bytes = content(700_000);
const pieces = [bytes.subarray(0, 3), new Uint8Array(0), bytes.subarray(3)];
const never = (): Promise<never> => new Promise(() => undefined);
const boom = new Error("boom");
const laneError = (code: string, outcome = "failed") => ({ code: `OCTOPII_LANE_${code}`, outcome });

async function* generate(last?: () => Promise<void>): AsyncGenerator<Uint8Array> {
  yield* pieces;
  await last?.();
}

/** Sends `source` to `sink`, and returns the result or error of each side. */
async function pipe(source: AsyncIterable<Uint8Array>, sink: Sink, options?: ReceiveOptions) {
  const pair = await Pair.open({ noProgressTimeoutMs: 1_000, handlerTimeoutMs: 1_000 });
  let receiving: Promise<unknown> = Promise.resolve();
  pair.receiver.onOffer = (offer) => {
    receiving = offer.pipeTo(sink, options).catch((error: unknown) => error);
  };
  const sending = pair.sender
    .sendStream(await pair.connect(), source, { name: "x" })
    .catch((error: unknown) => error);
  for (let i = 0; i < 10; i++) await pair.idle();
  pair.time.advance(1_000);
  const sides = [await pair.settle(sending), await pair.settle(receiving)];
  await pair.settle(Promise.all([pair.sender.close(), pair.receiver.close()]));
  await pair.idle();
  return sides;
}

/** What a sink does with a chunk, with the end of the content, and with a failure. */
interface Hooks {
  write(chunk: Uint8Array): Promise<unknown>;
  end(): Promise<unknown>;
  fail(error: unknown): void;
}

const sinks: Record<string, (hooks: Hooks) => Sink> = {
  function: (hooks) => async (chunks) => {
    try {
      for await (const chunk of chunks) await hooks.write(chunk);
    } catch (error) {
      hooks.fail(error);
      throw error;
    }
    await hooks.end();
  },
  "Node.js stream": (hooks) =>
    new Writable({
      write: (chunk, _encoding, done) => void hooks.write(chunk).then(() => done(), done),
      final: (done) => void hooks.end().then(() => done(), done),
    }).on("error", hooks.fail),
  "web stream": (hooks) =>
    new WritableStream<Uint8Array>({
      write: async (chunk) => void (await hooks.write(chunk)),
      close: async () => void (await hooks.end()),
      abort: hooks.fail,
    }),
};

function record() {
  const chunks: Uint8Array[] = [];
  const events: unknown[] = [];
  const hooks: Hooks = {
    write: async (chunk) => chunks.push(chunk),
    end: async () => events.push("end"),
    fail: (error) => events.push(error),
  };
  return { chunks, events, hooks };
}

describe.each(Object.entries(sinks))("a %s as sink", (_kind, createSink) => {
  it("receives the content and then its end", async () => {
    const { chunks, events, hooks } = record();
    const result = { bytes: bytes.length, checksum: sha256(bytes) };
    expect(await pipe(generate(), createSink(hooks))).toMatchObject([result, result]);
    expect([fingerprint(Buffer.concat(chunks)), events]).toEqual([fingerprint(bytes), ["end"]]);
  });

  it.each([
    ["throws", () => Promise.reject(boom), "SOURCE_FAILED"],
    ["hangs", never, "INTERRUPTED"],
  ])("gets an error instead of the end if the source %s", async (_what, last, code) => {
    const { events, hooks } = record();
    const error = laneError(code);
    expect(await pipe(generate(last), createSink(hooks))).toMatchObject([error, error]);
    expect(events).toMatchObject([error]);
  });

  it("gets an error instead of the end if the stream exceeds maxBytes", async () => {
    const { chunks, events, hooks } = record();
    const error = laneError("TOO_LARGE");
    const sides = await pipe(generate(), createSink(hooks), { maxBytes: 1_000 });
    expect([...sides, ...events]).toMatchObject([error, error, error]);
    expect(Buffer.concat(chunks).length).toBeLessThanOrEqual(1_000);
  });

  it.each([
    ["throws on a chunk", { write: () => Promise.reject(boom) }, "STORAGE_FAILED"],
    ["hangs on a chunk", { write: never }, "INTERRUPTED"],
    ["throws at the end", { end: () => Promise.reject(boom) }, "STORAGE_FAILED"],
    ["hangs at the end", { end: never }, "INTERRUPTED"],
  ])("fails both sides if it %s", async (_what, fault, code) => {
    const error = laneError(code, "end" in fault ? "unknown" : "failed");
    const sides = await pipe(generate(), createSink({ ...record().hooks, ...fault }));
    expect(sides).toMatchObject([{ code: error.code }, error]);
  });
});

describe("the chunks of a sink function", () => {
  type Chunks = AsyncIterable<Uint8Array>;
  const error = { code: "OCTOPII_LANE_STORAGE_FAILED" };

  it.each<[string, (chunks: Chunks) => Promise<unknown>]>([
    ["has finished", buffer],
    ["is still reading", async (chunks) => void captureError(buffer(chunks))],
    ["was abandoned", (chunks) => chunks[Symbol.asyncIterator]().next()],
  ])("fail a second reader and the transfer if the first %s", async (_what, readFirst) => {
    let second: unknown;
    const sides = await pipe(generate(), async (chunks) => {
      await readFirst(chunks);
      second = await captureError(buffer(chunks));
    });
    const message = expect.stringContaining("only once");
    expect([...sides, second]).toMatchObject([error, { ...error, message }, { message }]);
  });

  it("do not end normally for a retry after the transfer has failed", async () => {
    let retry: unknown;
    const source = generate(() => Promise.reject(boom));
    const sides = await pipe(source, async (chunks) => {
      await captureError(buffer(chunks));
      retry = await captureError(buffer(chunks));
    });
    expect(sides).toMatchObject([laneError("SOURCE_FAILED"), laneError("SOURCE_FAILED")]);
    expect(retry).toBeInstanceOf(Error);
  });

  it("may be read in steps through one iterator, after another was closed unread", async () => {
    const sides = await pipe(generate(), async (chunks) => {
      await chunks[Symbol.asyncIterator]().return?.();
      const iterator = chunks[Symbol.asyncIterator]();
      await iterator.next();
      await buffer({ [Symbol.asyncIterator]: () => iterator });
    });
    expect(sides).toMatchObject([{ bytes: bytes.length }, { bytes: bytes.length }]);
  });
});

describe("a stream as source", () => {
  async function* reuseBuffer(): AsyncGenerator<Uint8Array> {
    const reused = new Uint8Array(7_000);
    for (let at = 0; at < bytes.length; at += reused.length) {
      reused.set(bytes.subarray(at, at + reused.length));
      yield reused;
    }
  }

  it.each([
    ["a Node.js stream", () => Readable.from(pieces)],
    ["a web stream", () => new Blob([bytes.slice()]).stream()],
    ["a generator that reuses its buffer", reuseBuffer],
  ])("may be %s", async (_kind, createSource) => {
    const pair = await Pair.open();
    let received: unknown = null;
    pair.receiver.onOffer = async (offer) => {
      received = [offer.size, fingerprint((await offer.toMemory()).data)];
    };
    await pair.settle(pair.sender.sendStream(await pair.connect(), createSource(), { name: "x" }));
    expect(received).toEqual([null, fingerprint(bytes)]);
  });

  it("is read only as fast as the sink accepts data, and is closed after a failure", async () => {
    let readBytes = 0;
    let isClosed = false;
    async function* endless(): AsyncGenerator<Uint8Array> {
      try {
        for (; ; readBytes += bytes.length) yield bytes;
      } finally {
        isClosed = true;
      }
    }
    await pipe(endless(), never);
    expect([readBytes < 3_000_000, isClosed]).toEqual([true, true]);
  });

  it("is destroyed or cancelled while a read hangs", async () => {
    const stream = new PassThrough();
    await pipe(stream, new PassThrough());
    let isCancelled = false;
    const cancel = (): void => {
      isCancelled = true;
    };
    await pipe(new ReadableStream<Uint8Array>({ cancel }), new PassThrough());
    expect([stream.destroyed, isCancelled]).toEqual([true, true]);
  });

  it("fails if it yields text, or emits an error before the first read", async () => {
    const error = laneError("SOURCE_FAILED");
    const broken = new Readable({ read: () => undefined });
    const sink: Sink = async (chunks) => {
      for await (const _ of chunks);
    };
    expect(await pipe(Readable.from(["text"]), sink)).toMatchObject([error, error]);
    const pair = await Pair.open();
    pair.receiver.onOffer = async (offer) => void (await captureError(offer.pipeTo(sink)));
    const sending = pair.sender.sendStream(await pair.connect(), broken, { name: "x" });
    broken.destroy(boom);
    expect(await captureError(pair.settle(sending))).toMatchObject({ ...error, cause: boom });
  });

  it("fails if a sink function returns early", async () => {
    const error = { code: "OCTOPII_LANE_STORAGE_FAILED" };
    expect(await pipe(generate(), async () => undefined)).toMatchObject([error, error]);
  });

  it("is saved durably, and leaves no partial file when it is interrupted", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    await harness.wait(harness.sender.sendStream(connection, generate(), { name: "x" }));
    expect(fingerprint(harness.disk.readDurable("/in/x"))).toBe(fingerprint(bytes));
    const hung = harness.sender.sendStream(connection, generate(never), { name: "y" });
    expect(await captureError(harness.wait(hung))).toMatchObject(laneError("INTERRUPTED"));
    await harness.world.runFor(1_000);
    expect(await harness.names()).toEqual(["x"]);
  });
});
