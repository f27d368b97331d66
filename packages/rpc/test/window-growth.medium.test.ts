/**
 * A window that grows can fail in these ways:
 * - It does not grow, because of the message size, the round trip or the transport's own window.
 * - It grows on a slow link, after a pause or for a slow reader, and delays the other traffic.
 * - It stays wide after the link has become slow.
 * - Paused readers keep the pool, and the other calls stall or fail.
 * - A call that ends in an unusual way keeps its part of the pool.
 * - A sender that has not offered growth gets more credit than it accepts.
 */
import { readU32 } from "@octopii/common";
import type { Connection } from "@octopii/interfaces";
import { createSimulation } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { FrameDecoder } from "../src/frames/frame-decoder.ts";
import { frameFlags, frameTypes, noTimeout } from "../src/frames/frame-format.ts";
import { createRpc, defineStream, type RpcOptions } from "../src/index.ts";
import { bytesMethod } from "./support/bytes-method.ts";
import { bytes, createHarness, drainBytes, openRawStream } from "./support/harness.ts";
import { blobs, createSource, encodeFrame } from "./support/streaming.ts";

const kib = 1_024;
const mib = 1_024 * kib;
const windowBytes = 256 * kib;
const sink = defineStream("sink", { request: blobs.request, response: blobs.response });
const ping = bytesMethod("ping");

/** Connects two endpoints over a simulated link, with the windows of the real transports. */
async function connect(roundTripMs: number, bytesPerSecond: number, options: RpcOptions = {}) {
  const transport = { streamWindowBytes: mib, connectionWindowBytes: 64 * mib };
  const world = createSimulation({ seed: 1, transport: { ...transport, idleTimeoutMs: 60_000 } });
  world.network.configure({ minDelayMs: roundTripMs / 2, meanDelayMs: 0, bytesPerSecond });
  const [near, far] = [world.process("near"), world.process("far")];
  const server = createRpc({ clock: far.clock, scheduler: far.scheduler }, options);
  const caller = createRpc({ clock: near.clock, scheduler: near.scheduler }, options);
  const onConnection = (accepted: Connection) => server.serve(accepted);
  await world.runUntilSettled(far.transport.listen({ address: "far:1", onConnection }));
  const connection = await world.runUntilSettled(near.transport.connect("far:1"));
  const client = caller.client(connection);
  const sleep = (ms: number) => new Promise<void>((done) => near.scheduler.setTimer(ms, done));
  const state = { messageBytes: 64 * kib, uploadedBytes: 0, maxUploadBytes: Infinity };
  server.router.handle(ping, (payload) => payload);
  server.router.handleStream(blobs, () => createSource(new Uint8Array(state.messageBytes)));
  server.router.handleStream(sink, async function* (requests) {
    let count = 0;
    for await (const { length } of requests) {
      state.uploadedBytes += length;
      count += length;
      if (count >= state.maxUploadBytes) await new Promise(() => undefined);
    }
    yield* [];
  });
  const open = (signal?: AbortSignal) =>
    client.stream(blobs, [], signal && { signal })[Symbol.asyncIterator]();
  /** Reads `total` bytes, and then pauses. */
  async function read(stream: AsyncIterator<Uint8Array>, total: number, pauseMs = 0) {
    for (let count = 0; count < total;) {
      count += (await stream.next()).value.length;
      if (pauseMs > 0) await sleep(pauseMs);
    }
  }
  async function time(work: Promise<unknown>): Promise<number> {
    const startedAt = world.now();
    await world.runUntilSettled(work);
    return world.now() - startedAt;
  }
  const timeCall = (size = 1) => time(client.call(ping, new Uint8Array(size), { timeoutMs: 99e3 }));
  const getGrownBytes = () => caller.stats().memoryBytes;
  const helpers = { open, read, time, timeCall, getGrownBytes };
  return { world, server, client, connection, state, ...helpers };
}

describe("on a fast link with a long round trip", () => {
  it.each([64 * kib, 256 * kib, mib])("a read of %i-byte messages fills it", async (size) => {
    const { state, open, read, time } = await connect(50, 50 * mib);
    state.messageBytes = size;
    const stream = open();
    expect(await time(read(stream, 16 * mib))).toBeLessThan(800);
    expect(await time(read(stream, 16 * mib))).toBeLessThan(360);
  });

  it.each([
    [7, 64 * kib],
    [9, 256 * kib],
  ])("a new read of 32 MiB takes %i round trips with %i-byte messages", async (count, size) => {
    const { state, open, read, time } = await connect(50, 500 * mib);
    state.messageBytes = size;
    expect(await time(read(open(), 32 * mib))).toBeLessThan(count * 50);
  });

  it("a small call waits little while a new read widens its window", async () => {
    const { open, read, timeCall } = await connect(50, 20 * mib);
    void read(open(), Infinity);
    for (let round = 0; round < 10; round++) expect(await timeCall()).toBeLessThan(100);
  });

  it("an upload fills it", async () => {
    const { world, client, state } = await connect(50, 50 * mib);
    void client
      .stream(sink, createSource(new Uint8Array(64 * kib)))
      [Symbol.asyncIterator]()
      .next();
    await world.runFor(1_000);
    expect(state.uploadedBytes).toBeGreaterThan(24 * mib);
  });

  it("many reads together fill it", async () => {
    const { open, read, time } = await connect(50, 50 * mib);
    const reads = Array.from({ length: 32 }, () => read(open(), mib));
    expect(await time(Promise.all(reads))).toBeLessThan(1_100);
  });

  it("a small call waits little longer than the round trip", async () => {
    const { world, open, read, timeCall } = await connect(50, 20 * mib);
    void read(open(), Infinity);
    await world.runFor(1_000);
    expect(await timeCall()).toBeLessThan(90);
  });

  it("a reader that is slow, or takes only a few messages, gets no growth", async () => {
    const { open, read, time, getGrownBytes } = await connect(50, 50 * mib);
    await time(Promise.all([read(open(), 2 * mib, 30), read(open(), 128 * kib)]));
    expect(getGrownBytes()).toBe(0);
  });

  it("the window shrinks again when the link becomes slow", async () => {
    const { world, open, read, timeCall, getGrownBytes } = await connect(50, 20 * mib);
    void read(open(), Infinity);
    await world.runFor(700);
    expect(getGrownBytes()).toBeGreaterThan(mib / 2);
    world.network.configure({ bytesPerSecond: mib });
    await world.runFor(5_000);
    expect(getGrownBytes()).toBe(0);
    expect(await timeCall()).toBeLessThan(300);
  });
});

describe("on a slow link", () => {
  it.each([
    [20, 125_000, 64 * kib],
    [700, 125_000, 64 * kib],
    [50, 1_250_000, 64 * kib],
    [50, 1_250_000, mib],
  ])("no window grows at %i ms and %i B/s with %i-byte messages", async (roundTrip, rate, size) => {
    const { world, state, open, read, time, timeCall, getGrownBytes } = await connect(
      roundTrip,
      rate,
    );
    state.messageBytes = size;
    const stream = open();
    await time(read(stream, 2 * size));
    // The reader then empties a full buffer at once.
    await world.runFor(3_000);
    void read(stream, Infinity);
    for (let round = 0; round < 6; round++) {
      const queueMs = (1_030 * Math.max(size, windowBytes)) / rate;
      expect(await timeCall()).toBeLessThan(roundTrip + queueMs);
      expect(getGrownBytes()).toBe(0);
      await world.runFor(130);
    }
  });

  it("no window grows if a new read takes a whole window at once after a pause", async () => {
    const { world, open, read, time, getGrownBytes } = await connect(50, 250_000);
    const stream = open();
    const first = stream.next();
    await world.runFor(1_500);
    await time(first.then(() => read(stream, windowBytes)));
    expect(getGrownBytes()).toBe(0);
  });

  it("a small call passes the queued messages of many streams", async () => {
    const { world, open, read, timeCall } = await connect(20, mib);
    for (let index = 0; index < 100; index++) void read(open(), Infinity);
    await world.runFor(500);
    // It waits only for the transport's window and send buffer.
    expect(await timeCall()).toBeLessThan(1_500);
  });
});

describe("paused streams with grown windows", () => {
  const limits = { maxMemoryBytes: 16 * mib };

  it("keep at most the pool, and leave other reads their initial window", async () => {
    const { world, open, read, time, getGrownBytes } = await connect(50, 50 * mib, limits);
    for (let index = 0; index < 4; index++) await time(read(open(), 4 * mib));
    await world.runFor(200);
    expect(getGrownBytes()).toBe(2 * mib);
    expect(await time(read(open(), 4 * windowBytes))).toBeLessThan(300);
  });

  it("take no room from a server's other calls", async () => {
    const { world, server, client, state, timeCall } = await connect(50, 50 * mib, limits);
    state.maxUploadBytes = 4 * mib;
    const errors: unknown[] = [];
    for (let index = 0; index < 6; index++) {
      const upload = client.stream(sink, createSource(new Uint8Array(64 * kib)));
      Array.fromAsync(upload).catch((error: unknown) => errors.push(error));
      await world.runFor(1_200);
    }
    await world.runFor(4_000);
    await timeCall(2 * mib);
    expect([errors, state.uploadedBytes]).toEqual([[], 24 * mib]);
    expect(server.stats().memoryBytes).toBeGreaterThan(2 * mib);
    expect(server.stats().memoryBytes).toBeLessThan(4 * mib);
  });

  it.each(["return", "abort", "disconnect"])("release their growth after %s", async (how) => {
    const { world, connection, open, read, time, getGrownBytes } = await connect(50, 50 * mib);
    const abort = new AbortController();
    const stream = open(abort.signal);
    await time(read(stream, 2 * mib));
    await world.runFor(200);
    expect(getGrownBytes()).toBeGreaterThan(0);
    if (how === "return") await stream.return?.();
    else if (how === "abort") abort.abort();
    else connection.close(0, "");
    await world.runFor(200);
    expect(getGrownBytes()).toBe(0);
  });
});

it.each([
  [0, false],
  [frameFlags.growable, true],
])("grants more than it received only to a sender with the flag (%i)", async (flags, isGrown) => {
  const { server, near, time } = createHarness();
  server.router.handleStream(sink, async function* (requests) {
    await Array.fromAsync(requests);
    yield* [];
  });
  const stream = openRawStream(near);
  const request = { frameType: frameTypes.request, flags: frameFlags.stream, callId: 1 };
  stream.write(encodeFrame({ ...request, methodBytes: bytes("sink") }, noTimeout));
  const payload = new Uint8Array(64 * kib);
  for (let index = 0; index < 20; index++) {
    stream.write(encodeFrame({ frameType: frameTypes.message, flags, callId: 1, payload }));
    await time.settle();
  }
  let granted = 0;
  new FrameDecoder(kib, {
    onFrame: (type, _flags, _extra, _callId, body, start) => {
      if (type === frameTypes.credit) granted += readU32(body, start);
      return null;
    },
  }).push(drainBytes(stream));
  expect(granted).toBeGreaterThanOrEqual(20 * payload.length);
  expect(granted > 20 * (payload.length + 256)).toBe(isGrown);
});
