import { AsyncLocalStorage } from "node:async_hooks";
import { describe, expect, it } from "vitest";
import { defineMethod, defineStream, RpcError, textCodec } from "../src/index.ts";
import { bytesMethod } from "./support/bytes-method.ts";
import { bytes, createHarness, type Harness } from "./support/harness.ts";
import { blobs, chat, createSource, read } from "./support/streaming.ts";

const feed = defineStream("feed", { request: textCodec, response: textCodec, cancelOnClose: true });
const rest = { pendingCalls: 0, runningHandlers: 0, memoryBytes: 0, queuedBytes: 0 };

function expectAtRest({ server, caller }: Harness): void {
  expect(server.stats()).toMatchObject(rest);
  expect(caller.stats()).toMatchObject(rest);
}

describe("streaming calls", () => {
  it.each([{}, { chunkBytes: 1_001, windowBytes: 4_096 }])(
    "keeps messages of all sizes in order with %o",
    async (options) => {
      const harness = createHarness(options);
      harness.server.router.handleStream(chat, (requests) => requests);
      const sizes = [0, 1, 8_191, 8_192, 5, 65_536, 65_537, 0, 700_000, 2, 20_000, 3];
      const sent = sizes.map((size, index) => "abcdefghijkl".charAt(index).repeat(size));
      const reading = read(harness.client.stream(chat, sent));
      await harness.time.settle();
      expect(reading).toEqual({ messages: sent, end: "done" });
      expectAtRest(harness);
    },
  );

  it("batches small messages", async () => {
    const { server, client, time } = createHarness();
    server.router.handleStream(blobs, async function* () {
      for (let index = 0; index < 10_000; index++) yield new Uint8Array(64);
    });
    const reading = read(client.stream(blobs, []));
    await time.settle();
    expect(reading.messages).toHaveLength(10_000);
    expect(server.stats().writes).toBeLessThan(100);
  });

  it("has no deadline and no timer by default, and a clean async context", async () => {
    const { server, client, time } = createHarness();
    const storage = new AsyncLocalStorage<string>();
    server.router.handleStream(chat, async function* (requests, context) {
      yield `${context.deadline} ${context.remainingMs()} ${context.metadata.id} ${storage.getStore()}`;
      yield* requests;
    });
    const responses = client.stream(chat, createSource("", 0), { metadata: { id: "7" } });
    const reading = storage.run("caller", () => read(responses));
    await time.advance(86_400_000);
    expect(reading).toEqual({ messages: ["Infinity 600000 7 undefined"] });
    expect(time.timersSet).toBe(0);
    expect(server.stats().memoryBytes).toBe(0);
  });

  it("rejects a method of the wrong kind, and requests that are not iterable", async () => {
    const { server, client } = createHarness();
    const unary = defineMethod("unary", { request: textCodec, response: textCodec });
    expect(() => client.stream(unary as never, [])).toThrow(/defineStream/);
    expect(() => client.stream(chat, "text")).toThrow(/iterable/);
    expect(() => server.router.handleStream(unary as never, (all) => all)).toThrow(/defineStream/);
    await expect(client.call(chat, "")).rejects.toThrow(/defineMethod/);
  });
});

describe("flow control", () => {
  it.each([0, 64, 20_000])(
    "pauses both sources for readers that stall on %i-byte messages",
    async (size) => {
      const { server, client, time } = createHarness();
      const requests = createSource(new Uint8Array(size));
      const responses = createSource(new Uint8Array(size));
      server.router.handleStream(blobs, () => responses);
      server.router.handleStream(chat, (all) => all);
      server.router.handle(bytesMethod("echo"), (payload) => payload);
      const stalled = client.stream(blobs, requests)[Symbol.asyncIterator]();
      void stalled.next();
      await time.settle();
      const { pulled } = responses;
      expect(pulled * (size + 4)).toBeLessThan(300_000);
      expect(requests.pulled * (size + 4)).toBeLessThan(300_000);
      expect(server.stats().memoryBytes).toBeGreaterThan(250_000);

      const other = read(client.stream(chat, ["a"]));
      const call = client.call(bytesMethod("echo"), bytes("b"));
      await time.settle();
      expect(other).toEqual({ messages: ["a"], end: "done" });
      expect(await call).toEqual(bytes("b"));

      for (let index = 1; index < pulled; index++) await stalled.next();
      await time.settle();
      expect(responses.pulled).toBeGreaterThan(1.5 * pulled);
    },
  );

  it.each([
    ["maxMemoryBytes", { maxMemoryBytes: 1_048_576 }],
    ["maxInboundBytes", { maxFrameBytes: 65_536, maxInboundBytes: 300_000 }],
  ])("ends streams whose unread messages exceed %s", async (_name, options) => {
    const { server, client, time } = createHarness({ server: options });
    server.router.handleStream(blobs, () => createSource(bytes(""), 0));
    const readings = [1, 2, 3, 4].map(() =>
      read(client.stream(blobs, createSource(bytes("x".repeat(100))))),
    );
    await time.settle();
    const ends = readings.flatMap(({ end }) => end ?? []);
    expect(ends.length).toBeGreaterThanOrEqual(3);
    for (const end of ends) expect(end).toMatchObject({ status: "RESOURCE_EXHAUSTED" });
    expect(server.stats().memoryBytes).toBeLessThan(300_000);
  });

  it.each([
    { server: { maxInboundCalls: 1 } },
    { server: { maxHandlers: 1 } },
    { caller: { maxOutboundCalls: 1 } },
  ])("counts a stream against %o", async (options) => {
    const { server, client, time } = createHarness(options);
    server.router.handleStream(chat, (all) => all);
    read(client.stream(chat, createSource("", 0)));
    const second = read(client.stream(chat, []));
    await time.settle();
    expect(second.end).toMatchObject({ status: "RESOURCE_EXHAUSTED", outcome: "failed" });
  });
});

describe("cancellation", () => {
  const reason = new Error("enough");
  const unavailable = { status: "UNAVAILABLE", outcome: "unknown" };
  type Stop = (harness: Harness, controller: AbortController) => unknown;

  function start() {
    const harness = createHarness();
    const seen = { aborted: false };
    harness.server.router.handleStream(chat, async function* (requests, { signal }) {
      try {
        yield* requests;
      } finally {
        seen.aborted = signal.aborted;
      }
    });
    return { harness, seen, requests: createSource("a", 1) };
  }

  it.each<[string, Stop, object]>([
    ["an abort signal", (_, controller) => controller.abort(reason), reason],
    [
      "a deadline",
      ({ time }) => time.advance(1_000),
      { status: "DEADLINE_EXCEEDED", outcome: "unknown" },
    ],
    ["a lost connection", ({ near }) => near.close(0, ""), unavailable],
    ["closing the client", ({ client }) => client.close({ timeoutMs: 0 }), unavailable],
    ["closing the server", ({ server }) => server.close({ timeoutMs: 0 }), unavailable],
  ])("ends both sides after %s", async (_name, stop, expected) => {
    const { harness, seen, requests } = start();
    const controller = new AbortController();
    const reading = read(
      harness.client.stream(chat, requests, { signal: controller.signal, timeoutMs: 1_000 }),
    );
    await harness.time.settle();
    const stopped = stop(harness, controller);
    await harness.time.settle();
    await stopped;
    expect(reading).toMatchObject({ messages: ["a"], end: expected });
    expect([seen.aborted, requests.returned]).toEqual([true, true]);
    expectAtRest(harness);
  });

  it("cancels the handler when the caller leaves the loop", async () => {
    const { harness, seen, requests } = start();
    void (async () => {
      for await (const _ of harness.client.stream(chat, requests)) break;
    })();
    await harness.time.settle();
    expect([seen.aborted, requests.returned]).toEqual([true, true]);
    expectAtRest(harness);
  });

  it("runs a cancelled handler's cleanup in the handler's async context", async () => {
    const { server, client, time } = createHarness();
    const storage = new AsyncLocalStorage<string>();
    let seen: string | undefined;
    server.router.handleStream(chat, () => {
      storage.enterWith("handler");
      return (async function* () {
        try {
          for (;;) yield "x".repeat(10_000);
        } finally {
          seen = storage.getStore();
        }
      })();
    });
    const responses = client.stream(chat, [])[Symbol.asyncIterator]();
    void responses.next();
    await time.settle();
    await responses.return?.();
    await time.settle();
    expect(seen).toBe("handler");
  });

  it("reports no other call's outcome after an abort", async () => {
    const { client, time } = start().harness;
    const cause = Object.assign(new Error("Another call has failed."), { outcome: "failed" });
    const controller = new AbortController();
    const { signal } = controller;
    const call = () =>
      client
        .stream(chat, createSource("a", 0), { signal })
        [Symbol.asyncIterator]()
        .next()
        .catch((error: unknown) => error);
    const pending = call();
    await time.settle();
    controller.abort(cause);
    for (const one of [pending, call()])
      expect(await one).toMatchObject({ name: "AbortError", cause });
  });

  it("discards buffered messages when the signal aborts", async () => {
    const { harness } = start();
    const controller = new AbortController();
    const responses = harness.client.stream(chat, ["a", "b"], { signal: controller.signal });
    const iterator = responses[Symbol.asyncIterator]();
    void iterator.next();
    await harness.time.settle();
    controller.abort(reason);
    await expect(iterator.next()).rejects.toBe(reason);
  });

  it("does not wait in close() for an idle handler that ignores its signal", async () => {
    const { server, client, time } = createHarness();
    server.router.handleStream(feed, async function* () {
      yield await new Promise<string>(() => undefined);
    });
    const reading = read(client.stream(feed, []));
    await time.settle();
    const closed = server.close();
    await time.settle();
    await closed;
    expect(reading.end).toMatchObject(unavailable);
  });
});

describe.each(["server", "client"] as const)("closing the %s", (side) => {
  /** Opens a stream whose handler responds after `finish()`, and begins to close. */
  async function closeDuring(method: typeof chat) {
    const harness = createHarness();
    let finish = (): void => undefined;
    harness.server.router.handleStream(method, async function* () {
      await new Promise<void>((resolve) => {
        finish = resolve;
      });
      yield "last";
    });
    const reading = read(harness.client.stream(method, []));
    await harness.time.settle();
    const closed = harness[side].close({ timeoutMs: 300 });
    await harness.time.settle();
    return { time: harness.time, reading, closed, finish };
  }

  it("lets a running stream finish", async () => {
    const { time, reading, closed, finish } = await closeDuring(chat);
    await time.advance(299);
    finish();
    await time.settle();
    await closed;
    expect(reading).toEqual({ messages: ["last"], end: "done" });
  });

  it("ends an unfinished stream at the timeout", async () => {
    const { time, reading, closed } = await closeDuring(chat);
    await time.advance(300);
    await time.settle();
    await closed;
    expect(reading.end).toMatchObject({ status: "UNAVAILABLE", outcome: "unknown" });
  });

  it("does not wait for a cancelOnClose stream", async () => {
    const { reading, closed } = await closeDuring(feed);
    await closed;
    expect(reading.end).toMatchObject({ status: "UNAVAILABLE" });
  });
});

describe("stream errors", () => {
  it.each([
    [new RpcError("NOT_FOUND", "gone"), "NOT_FOUND"],
    [new Error("secret"), "INTERNAL"],
  ])("delivers the messages sent before %s", async (error, status) => {
    const { server, client, time } = createHarness();
    const sent = ["a", "b".repeat(200_000), "c"];
    server.router.handleStream(chat, async function* () {
      yield* sent;
      throw error;
    });
    const reading = read(client.stream(chat, []));
    await time.settle();
    expect(reading).toMatchObject({ messages: sent, end: { status, outcome: "unknown" } });
  });

  it("fails both sides if the request iterable throws", async () => {
    const harness = createHarness();
    const cause = new Error("disk");
    let inbound = read(createSource("", 0));
    harness.server.router.handleStream(chat, (requests) => {
      inbound = read(requests);
      return createSource("", 0);
    });
    async function* requests() {
      yield "a";
      await harness.time.settle();
      throw cause;
    }
    const reading = read(harness.client.stream(chat, requests()));
    while (inbound.end === undefined) await harness.time.settle();
    expect(reading.end).toMatchObject({ status: "CANCELLED", outcome: "unknown", cause });
    expect(inbound).toMatchObject({ messages: ["a"], end: { status: "CANCELLED" } });
  });

  it("returns the request iterator if the handler returns early", async () => {
    const harness = createHarness();
    let unread: AsyncIterable<string> = createSource("", 0);
    harness.server.router.handleStream(chat, async function* (requests) {
      unread = requests;
      yield "enough";
    });
    const requests = createSource("a");
    const reading = read(harness.client.stream(chat, requests));
    await harness.time.settle();
    expect(reading).toEqual({ messages: ["enough"], end: "done" });
    expect(requests.returned).toBe(true);
    await expect(unread[Symbol.asyncIterator]().next()).rejects.toMatchObject({
      status: "CANCELLED",
    });
    expectAtRest(harness);
  });

  const invalidText = Uint8Array.of(0xff);
  const huge = new Uint8Array(4_194_304);
  const asText = { ...blobs, request: textCodec, response: textCodec };
  it.each<[string, unknown, unknown, unknown, unknown, string]>([
    ["an undecodable request", blobs, asText, invalidText, null, "INVALID_ARGUMENT"],
    ["an undecodable response", asText, blobs, "", invalidText, "INTERNAL"],
    ["an unencodable request", blobs, blobs, "text", null, "INVALID_ARGUMENT"],
    ["an unencodable response", blobs, blobs, invalidText, "text", "INTERNAL"],
    ["an oversized request", blobs, blobs, huge, null, "RESOURCE_EXHAUSTED"],
    ["an oversized response", blobs, blobs, invalidText, huge, "RESOURCE_EXHAUSTED"],
    ["an unknown method", chat, blobs, "", null, "UNIMPLEMENTED"],
  ])("ends after %s", async (_name, called, served, request, response, status) => {
    const harness = createHarness();
    harness.server.router.handleStream(served as typeof blobs, async function* (requests) {
      for await (const _ of requests) yield response as Uint8Array;
    });
    const requests = createSource(request as Uint8Array, 1);
    const reading = read(harness.client.stream(called as typeof blobs, requests));
    await harness.time.settle();
    expect(reading).toMatchObject({ messages: [], end: { code: `OCTOPII_RPC_${status}` } });
    expect(requests.returned).toBe(true);
    expectAtRest(harness);
  });
});
