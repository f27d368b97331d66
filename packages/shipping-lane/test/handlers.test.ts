import { PassThrough, Writable } from "node:stream";
import { describe, expect, it } from "vitest";
import type { IncomingOffer, ShippingLaneOptions } from "../src/index.ts";
import { captureError, content, LaneHarness } from "./support/harness.ts";

const bytes = content(40_000);
const named = { name: "x" };
const never = (): Promise<never> => new Promise(() => undefined);

/** Longer than `noProgressTimeoutMs`, and shorter than `handlerTimeoutMs`. */
const slowMs = 3_000;

async function setUp(options: ShippingLaneOptions = {}) {
  const limits = { chunkBytes: 10_000, noProgressTimeoutMs: 1_000, handlerTimeoutMs: 5_000 };
  const harness = await LaneHarness.open(1, { ...limits, ...options });
  const connection = await harness.connect();
  return {
    harness,
    connection,
    send: () => harness.sender.sendBytes(connection, bytes, named),
    work: () => new Promise<void>((done) => harness.b.scheduler.setTimer(slowMs, done)),
  };
}

type Step = () => Promise<void>;

const consume = (offer: IncomingOffer, perChunk?: Step, atEnd?: Step) =>
  offer.pipeTo(async (chunks) => {
    for await (const _ of chunks) await perChunk?.();
    await atEnd?.();
  });

/** The places where a handler can run `step`, and the outcome if the step fails there. */
const places: [string, string, (offer: IncomingOffer, step: Step) => Promise<unknown>][] = [
  ["before it accepts", "failed", (offer, step) => step().then(() => offer.toMemory())],
  ["in a sink's loop", "failed", (offer, step) => consume(offer, step)],
  ["at a sink's end", "unknown", (offer, step) => consume(offer, undefined, step)],
  ["after toMemory()", "unknown", (offer, step) => offer.toMemory().then(step)],
  ["after pipeTo()", "unknown", (offer, step) => consume(offer).then(step)],
];

describe.each(places)("an offer handler %s", (_place, outcome, handle) => {
  it("keeps its sender and a queued one waiting while it works", async () => {
    const { harness, send, work } = await setUp({ maxReceivingPerPeer: 1 });
    let finished = 0;
    harness.receiver.onOffer = async (offer) => {
      await handle(offer, work);
      finished += 1;
    };
    await harness.wait(Promise.all([send(), send()]));
    expect([finished, harness.warnings]).toEqual([2, []]);
  });

  it("fails its sender if it throws", async () => {
    const { harness, send } = await setUp();
    harness.receiver.onOffer = (offer) => handle(offer, () => Promise.reject(new Error("secret")));
    const message = expect.not.stringContaining("secret");
    await expect(harness.wait(send())).rejects.toMatchObject({ outcome, message });
  });

  it("fails its sender and a queued one if it hangs", async () => {
    const { harness, send } = await setUp({ maxReceivingPerPeer: 1 });
    harness.receiver.onOffer = (offer) => handle(offer, never);
    const errors = await harness.wait(Promise.all([send(), send()].map(captureError)));
    const code = "OCTOPII_LANE_INTERRUPTED";
    const message = expect.stringContaining("handlerTimeoutMs");
    expect(errors).toMatchObject([{ code, outcome, message }, { code }]);
  });
});

describe.each([
  ["on a chunk", "failed", () => new Writable({ highWaterMark: 1, write: () => undefined })],
  ["at its end", "unknown", () => new Writable({ highWaterMark: 1e6, write: () => undefined })],
])("a sink that hangs %s", (_place, outcome, createSink) => {
  it("is destroyed when its handler throws", async () => {
    const { harness, send, work } = await setUp();
    const sink = createSink();
    const upload = () => work().then(() => Promise.reject(new Error("Forbidden")));
    harness.receiver.onOffer = (offer) => Promise.all([offer.pipeTo(sink), upload()]);
    const error = { code: "OCTOPII_LANE_STORAGE_FAILED", outcome };
    await expect(harness.wait(send())).rejects.toMatchObject(error);
    expect(sink.destroyed).toBe(true);
  });

  it("is destroyed when the signal of pipeTo() aborts", async () => {
    const { harness, send, work } = await setUp();
    const sink = createSink();
    const controller = new AbortController();
    const { signal } = controller;
    let failure: unknown;
    harness.receiver.onOffer = async (offer) => {
      void work().then(() => controller.abort());
      failure = await captureError(offer.pipeTo(sink, { signal }));
    };
    const error = { code: "OCTOPII_LANE_CANCELLED", outcome };
    await expect(harness.wait(send())).rejects.toMatchObject(error);
    expect(failure).toBe(signal.reason);
    expect(sink.destroyed).toBe(true);
  });
});

it("confirms a saved file at once, and keeps a queued sender waiting for the handler", async () => {
  const { harness, send, work } = await setUp({ maxReceivingPerPeer: 1 });
  harness.receiver.onOffer = (offer) => offer.saveTo("/in/x").then(work);
  const start = harness.world.now();
  const [first, second] = [send(), send()];
  await harness.wait(first);
  expect(harness.world.now() - start).toBeLessThan(slowMs);
  await harness.wait(second);
});

it("confirms a buffer if the lane is closed just as the handler returns", async () => {
  const { harness, send } = await setUp();
  const received = new Promise((resolve) => {
    harness.receiver.onOffer = async (offer) => resolve(await offer.toMemory());
  });
  const closed = received.then(() => harness.receiver.close());
  await harness.wait(Promise.all([send(), closed]));
  expect(harness.sender.stats().sent).toBe(1);
});

it("closes the source of a call whose options are invalid", async () => {
  const { harness, connection } = await setUp();
  const source = new PassThrough();
  const sending = harness.sender.sendStream(connection, source, {} as never);
  await expect(sending).rejects.toThrow("options.name");
  expect(source.destroyed).toBe(true);
});

it("closes within noProgressTimeoutMs although a sink hangs at its end", async () => {
  const { harness, send } = await setUp();
  harness.receiver.onOffer = (offer) => consume(offer, undefined, never);
  const sending = captureError(send());
  await harness.world.runFor(500);
  const start = harness.world.now();
  await harness.wait(harness.receiver.close());
  expect(harness.world.now() - start).toBeLessThan(1_500);
  const error = { code: "OCTOPII_LANE_CLOSED", outcome: "unknown" };
  expect(await harness.wait(sending)).toMatchObject(error);
});

it("keeps a fetch waiting for a slow request handler, but not for one that hangs", async () => {
  const { harness, connection, send, work } = await setUp({ maxReceivingPerPeer: 1 });
  await harness.wait(send());
  const fetch = () => harness.sender.fetchFile(connection, "x", "/out/x");
  harness.receiver.onRequest = async (request) => {
    await work();
    await request.sendFile("/in/x");
    await work();
  };
  await harness.wait(Promise.all([fetch(), fetch()]));
  harness.receiver.onRequest = never;
  await expect(harness.wait(fetch())).rejects.toThrow("handlerTimeoutMs");
});

it("rejects, and does not throw, if a callback accepts after its handler has ended", async () => {
  const { harness, connection, send } = await setUp();
  await harness.wait(send());
  const callbacks: (() => Promise<unknown>)[] = [];
  harness.receiver.onOffer = (offer) => callbacks.push(() => offer.saveTo("/in/late"));
  harness.receiver.onRequest = (request) => callbacks.push(() => request.sendFile("/in/x"));
  const calls = [send(), harness.sender.fetchFile(connection, "x", "/out/x")];
  const code = "OCTOPII_LANE_REJECTED";
  const errors = await harness.wait(Promise.all(calls.map(captureError)));
  expect(errors).toMatchObject([{ code }, { code }]);
  const late = await harness.wait(Promise.all(callbacks.map((accept) => captureError(accept()))));
  const error = { code, message: expect.stringContaining("Return or await") };
  expect([late, await harness.names()]).toMatchObject([[error, error], ["x"]]);
});

it("spares the new temporary file of another lane in the same directory", async () => {
  const { harness, connection, send } = await setUp();
  const first = harness.receiver;
  let resume = (): void => undefined;
  async function* paused(): AsyncGenerator<Uint8Array> {
    await new Promise<void>((resolve) => {
      resume = resolve;
    });
    yield bytes;
  }
  const sending = harness.sender.sendStream(connection, paused(), { name: "slow" });
  await harness.world.runFor(200);
  harness.receiver = Object.assign(harness.lane(harness.b), { onOffer: first.onOffer });
  await harness.wait(send());
  resume();
  await harness.wait(sending);
  expect((await harness.names()).sort()).toEqual(["slow", "x"]);
});
