import { PassThrough } from "node:stream";
import { describe, expect, it } from "vitest";
import type { ConnectionClient } from "../src/connection/client.ts";
import { encodeCredit, frameFlags, frameTypes, noTimeout } from "../src/frames/frame-format.ts";
import { bytesCodec, defineStream, type RpcOptions } from "../src/index.ts";
import { bytesMethod } from "./support/bytes-method.ts";
import { bytes, createHarness, openRawStream } from "./support/harness.ts";
import { blobs, createSource, encodeFrame, read } from "./support/streaming.ts";

const kib = 1_024;
/** Four windows fill this limit. */
const limits: RpcOptions = { maxFrameBytes: 512 * kib, maxInboundBytes: 1_024 * kib };
const chunks = (count: number, size: number): Uint8Array[] =>
  Array(count).fill(new Uint8Array(size));
const echo = defineStream("echo", { request: bytesCodec, response: bytesCodec });

/** The handlers of `blobs` read `headerCount` messages, wait for `gate`, and count the rest. */
function createUploads(options: RpcOptions = limits, headerCount = 0) {
  const harness = createHarness({ server: options, caller: options });
  const gate = Promise.withResolvers<void>();
  harness.server.router.handleStream(blobs, async function* (requests) {
    const iterator = requests[Symbol.asyncIterator]();
    let count = 0;
    for (; count < headerCount; count++) await iterator.next();
    await gate.promise;
    for await (const _ of requests) count += 1;
    yield Uint8Array.of(count % 256);
  });
  harness.server.router.handleStream(echo, (requests) => requests);
  const upload = (count: number, messages: Iterable<Uint8Array> | AsyncIterable<Uint8Array>) =>
    Array.from({ length: count }, () => read(harness.client.stream(blobs, messages)));
  return { ...harness, gate, upload };
}

describe("uploads whose handlers wait", () => {
  it.each<[string, RpcOptions, number, Uint8Array[], number]>([
    ["the default limits", {}, 300, chunks(5, 64 * kib), 0],
    ["a small maxInboundBytes", limits, 40, chunks(5, 64 * kib), 0],
    ["a small maxMemoryBytes", { maxMemoryBytes: 4_096 * kib }, 40, chunks(5, 64 * kib), 0],
    ["messages above the window", limits, 10, chunks(2, 400 * kib), 0],
    ["handlers that read a header", limits, 40, [bytes("name"), ...chunks(4, 64 * kib)], 1],
    ["handlers that read one of many small messages", limits, 60, chunks(100, kib), 1],
  ])("all complete with %s", async (_name, options, count, messages, headerCount) => {
    const { upload, gate, time, server } = createUploads(options, headerCount);
    const uploads = upload(count, messages);
    await time.settle();
    expect(server.stats().runningHandlers).toBe(count);
    gate.resolve();
    await time.settle();
    const complete = { messages: [Uint8Array.of(messages.length)], end: "done" };
    expect(uploads).toEqual(Array(count).fill(complete));
  });

  it("do not stall a bidirectional stream", async () => {
    const { upload, client, time } = createUploads();
    upload(20, chunks(5, 64 * kib));
    await time.settle();
    const echoed = read(client.stream(echo, chunks(20, 64 * kib)));
    await time.settle();
    expect([echoed.messages.length, echoed.end]).toEqual([20, "done"]);
  });

  it("count against the room for a channel's unary calls", async () => {
    const { upload, client, server, time } = createUploads();
    const hang = bytesMethod("hang");
    server.router.handle(hang, () => Promise.withResolvers<Uint8Array>().promise);
    client.call(hang, new Uint8Array(450 * kib)).catch(() => undefined);
    await time.settle();
    const hasRoom = () => (client as ConnectionClient).hasRoom(450 * kib);
    expect(hasRoom()).toBe(true);
    upload(1, chunks(5, 64 * kib));
    await time.settle();
    expect(hasRoom()).toBe(false);
  });

  it("do not stall the source of a handler that has stopped reading", async () => {
    const { upload, client, server, time } = createUploads();
    const [stop, sent] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    server.router.remove("echo");
    server.router.handleStream(echo, async function* (requests) {
      await stop.promise;
      await requests[Symbol.asyncIterator]().return?.();
      await sent.promise;
      yield bytes("");
    });
    upload(20, chunks(5, 64 * kib));
    await time.settle();
    function* source() {
      yield* chunks(2, 64 * kib);
      sent.resolve();
    }
    const call = read(client.stream(echo, source()));
    await time.settle();
    stop.resolve();
    await time.settle();
    expect(call.end).toBe("done");
  });

  it("close their sources when cancelled, and leave a later upload its whole window", async () => {
    const { upload, client, time } = createUploads();
    const abort = new AbortController();
    const sources = Array.from({ length: 20 }, () => createSource(new Uint8Array(64 * kib)));
    for (const source of sources) read(client.stream(blobs, source, { signal: abort.signal }));
    await time.settle();
    abort.abort();
    await time.settle();
    expect(sources.filter((source) => !source.returned)).toEqual([]);
    const later = createSource(new Uint8Array(32 * kib));
    upload(1, later);
    await time.settle();
    expect(later.pulled).toBe(8);
  });

  it("keep a held message intact although the source reuses its buffer", async () => {
    const { upload, client, time } = createUploads();
    upload(20, chunks(5, 64 * kib));
    await time.settle();
    const buffer = new Uint8Array(64 * kib).fill(1);
    const responses = client.stream(echo, [buffer]);
    const echoed = read(responses);
    await Promise.resolve();
    buffer.fill(2);
    await time.settle();
    expect(echoed.messages.map((message) => message[0])).toEqual([1]);
  });
});

it("does not count idle streams that were read against other uploads", async () => {
  const { upload, client, time } = createUploads({ maxInboundBytes: 4_096 * kib });
  for (let index = 0; index < 20; index++)
    read(client.stream(echo, createSource(new Uint8Array(48 * kib), 1)));
  await time.settle();
  const source = createSource(new Uint8Array(32 * kib));
  upload(1, source);
  await time.settle();
  expect(source.pulled).toBe(8);
});

it("replies once to a flood of empty CREDIT frames", async () => {
  const { server, near, time } = createUploads();
  const stream = openRawStream(near);
  const request = { frameType: frameTypes.request, flags: frameFlags.stream, callId: 1 };
  const credit = encodeFrame({ frameType: frameTypes.credit, callId: 1, payload: encodeCredit(0) });
  stream.write(encodeFrame({ ...request, methodBytes: bytes("echo") }, noTimeout));
  await time.settle();
  stream.write(Buffer.concat(Array(3_000).fill(credit)));
  await time.settle();
  expect(server.stats()).toMatchObject({ framesReceived: 3_001, framesSent: 1, queuedBytes: 0 });
});

it("destroys the requests of an upload with invalid options", async () => {
  const { client } = createHarness();
  const requests = new PassThrough();
  expect(() => client.stream(echo, requests, { metadata: new Map() as never })).toThrow(/metadata/);
  await expect.poll(() => requests.destroyed).toBe(true);
});
