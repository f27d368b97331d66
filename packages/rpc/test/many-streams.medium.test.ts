import { expect, it } from "vitest";
import { frameFlags, frameTypes, noTimeout } from "../src/frames/frame-format.ts";
import { defineStream } from "../src/index.ts";
import { bytesMethod } from "./support/bytes-method.ts";
import { bytes, createHarness, openRawStream } from "./support/harness.ts";
import { blobs, chat, createSource, encodeFrame, read } from "./support/streaming.ts";

const kib = 1_024;
const mib = 1_024 * kib;
const upload = defineStream("upload", { request: blobs.request, response: blobs.response });
const echo = bytesMethod("echo");

async function count(messages: AsyncIterable<Uint8Array>): Promise<number> {
  let total = 0;
  for await (const { length } of messages) total += length;
  return total;
}

it("runs 1,000 downloads and 300 uploads on one client while half of them pause", async () => {
  // The limits and the messages are an eighth of a node's and its client's.
  const limits = { maxFrameBytes: 128 * kib, maxInboundBytes: 8 * mib, maxMemoryBytes: 32 * mib };
  const { server, client, time } = createHarness({
    server: { ...limits, maxQueuedBytes: 8 * mib },
    caller: { ...limits, maxQueuedBytes: 512 * kib },
  });
  const resume = Promise.withResolvers<void>();
  const messages = [8, 32, 32].map((size) => new Uint8Array(size * kib));
  let peakBytes = 0;
  let uploads = 0;
  server.router.handle(echo, (payload) => payload);
  server.router.handleStream(blobs, async function* () {
    for (const message of messages) {
      peakBytes = Math.max(peakBytes, server.stats().memoryBytes);
      yield message;
    }
  });
  server.router.handleStream(upload, async function* (requests) {
    if (uploads++ % 2 === 0) await resume.promise;
    yield bytes(`${await count(requests)}`);
  });
  let finished = 0;
  const run = async (isDownload: boolean, isPaused: boolean) => {
    const responses = isDownload ? client.stream(blobs, []) : client.stream(upload, messages);
    let total = 0;
    for await (const message of responses) {
      total += isDownload ? message.length : Number(Buffer.from(message));
      if (isPaused) await resume.promise;
    }
    finished += 1;
    return total;
  };
  const all = Promise.all([
    ...Array.from({ length: 1_000 }, (_, index) => run(true, index % 2 === 0)),
    ...Array.from({ length: 300 }, () => run(false, false)),
  ]);
  const calls: Promise<number>[] = [];
  const settled = time.settle();
  for (let round = 0; round < 20; round++) {
    await new Promise((resolve) => setImmediate(resolve));
    calls.push(client.call(echo, new Uint8Array(4 * kib)).then(() => finished));
  }
  await settled;
  expect(finished).toBe(650);
  expect(Math.max(...(await Promise.all(calls)))).toBeLessThan(100);
  resume.resolve();
  await time.settle();
  expect(new Set(await all)).toEqual(new Set([72 * kib]));
  expect(peakBytes).toBeLessThan(limits.maxMemoryBytes / 2);
  expect(server.stats().memoryBytes).toBe(0);
});

it.each([0, 1])("lets streams beyond the budget take turns, after %i headers", async (headers) => {
  const { server, client, time } = createHarness({ server: { maxMemoryBytes: 16 * mib } });
  const message = new Uint8Array(64 * kib);
  server.router.handleStream(blobs, async function* () {
    // The sources become ready one after the other, as those that read a disk do.
    await new Promise((resolve) => setImmediate(resolve));
    yield* Array(headers).fill(bytes(""));
    yield* [message, message];
  });
  const totals = Promise.all(Array.from({ length: 300 }, () => count(client.stream(blobs, []))));
  await time.settle();
  expect(new Set(await totals)).toEqual(new Set([2 * message.length]));
});

it("stays within the budget for peers that open streams and never read", async () => {
  const { server, client, near, time } = createHarness({
    windowBytes: 1_000,
    server: { maxMemoryBytes: 4 * mib },
  });
  server.router.handleStream(blobs, async function* () {
    // All sources produce their first message at the same time, so no call can wait for another.
    await new Promise<void>((resolve) => time.setTimer(10, resolve));
    yield* createSource(new Uint8Array(64 * kib));
  });
  server.router.handleStream(chat, (requests) => requests);
  const request = { frameType: frameTypes.request, flags: frameFlags.stream };
  const stream = openRawStream(near);
  for (let callId = 1; callId <= 200; callId++)
    stream.write(encodeFrame({ ...request, callId, methodBytes: bytes("blobs") }, noTimeout));
  await time.advance(1_000);
  expect(server.stats().memoryBytes).toBeGreaterThan(mib);
  expect(server.stats().memoryBytes).toBeLessThan(2.5 * mib);
  const other = read(client.stream(chat, ["a"]));
  await time.settle();
  expect(other).toEqual({ messages: ["a"], end: "done" });
  stream.reset(0);
  stream.stop(0);
  await time.settle();
  expect([server.stats().memoryBytes, time.liveTimers]).toEqual([0, 0]);
});

it("does not let idle sources keep the memory that they have reserved", async () => {
  const { server, client, time } = createHarness({ server: { maxMemoryBytes: 4 * mib } });
  const message = new Uint8Array(64 * kib);
  server.router.handleStream(upload, () => createSource(message, 1));
  server.router.handleStream(blobs, async function* () {
    yield* Array(20).fill(message);
  });
  for (let index = 0; index < 4; index++) read(client.stream(upload, []));
  await time.settle();
  const download = read(client.stream(blobs, []));
  await time.advance(500);
  expect([download.messages.length, download.end]).toEqual([20, "done"]);
});

it("does not delay a download behind subscriptions with large messages", async () => {
  const { server, client, time } = createHarness({ server: { maxMemoryBytes: 4 * mib } });
  const message = new Uint8Array(64 * kib);
  server.router.handleStream(upload, async function* () {
    for (;;) {
      yield message;
      await new Promise<void>((resolve) => time.setTimer(400, resolve));
    }
  });
  server.router.handleStream(blobs, async function* () {
    yield* Array(20).fill(message);
  });
  const subscriptions = Array.from({ length: 8 }, () => read(client.stream(upload, [])));
  for (let round = 0; round < 20; round++) await time.advance(100);
  const download = read(client.stream(blobs, []));
  await time.settle();
  expect([download.messages.length, download.end]).toEqual([20, "done"]);
  expect(Math.min(...subscriptions.map(({ messages }) => messages.length))).toBeGreaterThan(2);
});

it("pulls no message from a source without credit", async () => {
  const { server, client, time } = createHarness();
  const source = createSource(new Uint8Array(64 * kib));
  server.router.handleStream(blobs, () => source);
  void client.stream(blobs, [])[Symbol.asyncIterator]().next();
  await time.advance(10_000);
  // The reader has taken one message, and four fill its window.
  expect([source.pulled, server.stats().memoryBytes]).toEqual([5, 0]);
});
