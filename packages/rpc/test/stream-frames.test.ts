import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { FrameDecoder } from "../src/frames/frame-decoder.ts";
import { encodeCredit, frameFlags, frameTypes, noTimeout } from "../src/frames/frame-format.ts";
import { isRpcError, rpcStreamCodes } from "../src/index.ts";
import { bytesMethod } from "./support/bytes-method.ts";
import type { FakeStream } from "./support/fake-connection.ts";
import { bytes, createHarness, openRawStream, rejection } from "./support/harness.ts";
import { blobs, chat, createSource, encodeFrame, read } from "./support/streaming.ts";

const frame = (frameType: number, payload: Uint8Array, callId = 1): Uint8Array =>
  encodeFrame({ frameType, callId, payload });
const open = (method: string): Uint8Array =>
  encodeFrame(
    {
      frameType: frameTypes.request,
      flags: frameFlags.stream,
      callId: 1,
      methodBytes: bytes(method),
    },
    noTimeout,
  );
const fragment = (content: Uint8Array): Uint8Array =>
  Buffer.concat([frame(frameTypes.fragment, bytes(""), content.length), content]);

const { malformedFrame, flowControl } = rpcStreamCodes;
const tooMany = (count: number, size: number) =>
  Buffer.concat(Array(count).fill(frame(frameTypes.message, new Uint8Array(size))));

describe.each<[string, Uint8Array, number]>([
  ["an empty batch", frame(frameTypes.batch, bytes("")), malformedFrame],
  ["a truncated batch", frame(frameTypes.batch, Uint8Array.of(2, 0, 0, 0, 1)), malformedFrame],
  ["a short credit", frame(frameTypes.credit, Uint8Array.of(1)), malformedFrame],
  ["nested fragments", fragment(fragment(bytes("x"))), malformedFrame],
  ["unearned credit", frame(frameTypes.credit, encodeCredit(1)), flowControl],
  ["bytes beyond the window", tooMany(6, 100_000), flowControl],
  ["empty messages beyond the window", tooMany(1_100, 0), flowControl],
])("a peer that sends %s", (_name, input, code) => {
  it("is reset by the server, which ends the handler", async () => {
    const { server, near, time } = createHarness();
    const responses = createSource(bytes(""), 0);
    server.router.handleStream(blobs, () => responses);
    const stream = openRawStream(near);
    stream.write(Buffer.concat([open("blobs"), input]));
    await time.settle();
    expect([stream.resetCode, responses.returned]).toEqual([code, true]);
    expect(server.stats()).toMatchObject({ runningHandlers: 0, memoryBytes: 0 });
  });

  it("is reset by the client, which ends the call", async () => {
    const { client, far, time } = createHarness();
    far.onStream = (stream) => {
      stream.onReadable = () => {
        stream.onReadable = null;
        stream.write(input);
      };
    };
    const responses = client.stream(blobs, [])[Symbol.asyncIterator]();
    const first = responses.next();
    first.catch(() => undefined);
    await time.settle();
    const error = await rejection(
      first.then(async () => {
        while (!(await responses.next()).done);
      }),
    );
    expect(error).toMatchObject({
      status: "UNAVAILABLE",
      outcome: "unknown",
      details: { streamCode: code },
    });
  });
});

describe("fuzzing", () => {
  const body = fc.oneof(
    fc.uint8Array({ maxLength: 12 }),
    fc.nat(600).map(encodeCredit),
    fc
      .uint8Array({ maxLength: 4 })
      .map((message) => Buffer.concat([encodeCredit(message.length), message])),
  );
  const frames = fc.array(
    fc
      .tuple(fc.integer({ min: 3, max: 11 }), body, fc.nat(2), fc.boolean())
      .map(([type, payload, callId, isFragment]) => {
        const encoded = frame(type, payload, callId);
        return isFragment ? fragment(encoded) : encoded;
      }),
    { maxLength: 8 },
  );

  it("ends the streams of both sides after arbitrary frames", async () => {
    await fc.assert(
      fc.property(frames, async (input) => {
        const { server, caller, client, near, far, time } = createHarness();
        server.router.handleStream(chat, (requests) => requests);
        const toServer = openRawStream(near);
        toServer.write(Buffer.concat([open("chat"), ...input]));
        toServer.end();
        await time.settle();
        far.onStream = () => undefined;
        const reading = read(client.stream(chat, createSource("a", 1)));
        await time.settle();
        const toClient = far.streams[1] as FakeStream;
        toClient.write(Buffer.concat(input));
        toClient.end();
        await time.settle();
        expect(reading.end === "done" || isRpcError(reading.end)).toBe(true);
        expect(server.stats()).toMatchObject({ runningHandlers: 0, memoryBytes: 0 });
        expect(caller.stats()).toMatchObject({ pendingCalls: 0, queuedBytes: 0 });
      }),
      { numRuns: 200 },
    );
  });

  it("reassembles interleaved fragments across arbitrary chunk boundaries", async () => {
    const size = fc.integer({ min: 1, max: 40 });
    await fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 100 }),
        size,
        size,
        (payload, fragmentBytes, chunkBytes) => {
          const whole = frame(frameTypes.message, payload);
          const parts: Uint8Array[] = [];
          for (let at = 0; at < whole.length; at += fragmentBytes)
            parts.push(
              frame(frameTypes.end, bytes("")),
              fragment(whole.subarray(at, at + fragmentBytes)),
            );
          const bodies: number[][] = [];
          const decoder = new FrameDecoder(1_024, {
            onFrame: (_type, _flags, _extra, _callId, source, start, end) => {
              bodies.push([...source.subarray(start, end)]);
              return null;
            },
          });
          const input = Buffer.concat(parts);
          for (let at = 0; at < input.length; at += chunkBytes)
            expect(decoder.push(input.subarray(at, at + chunkBytes))).toBeNull();
          expect(bodies).toEqual([...Array(parts.length / 2).fill([]), [...payload]]);
          expect(decoder.allocatedBytes).toBe(0);
        },
      ),
    );
  });
});

describe("the memory budget", () => {
  it("queues one batch for a peer that does not read", async () => {
    const { server, near, time } = createHarness({ windowBytes: 1_000 });
    server.router.handleStream(blobs, () => createSource(new Uint8Array(64)));
    const stream = openRawStream(near);
    stream.write(open("blobs"));
    for (let round = 0; round < 20; round++) {
      await time.settle();
      stream.write(frame(frameTypes.credit, encodeCredit(1_000)));
    }
    expect(server.stats().queuedBytes).toBeGreaterThan(0);
    expect(server.stats().queuedBytes).toBeLessThan(25_000);
  });

  it("rejects a large request or message before all of it is written", async () => {
    const { server, client, time } = createHarness({
      windowBytes: 1_000,
      server: { maxMemoryBytes: 1_048_576 },
    });
    server.router.handleStream(blobs, (requests) => requests);
    server.router.handle(bytesMethod("reserve"), (_payload, context) => {
      context.reserveMemory(300_000);
      return new Promise(() => undefined);
    });
    void client.call(bytesMethod("reserve"), bytes(""));
    const call = rejection(client.call(bytesMethod("reserve"), new Uint8Array(3_000_000)));
    const reading = read(client.stream(blobs, [new Uint8Array(3_000_000)]));
    await time.settle();
    expect(await call).toMatchObject({ status: "RESOURCE_EXHAUSTED", outcome: "failed" });
    expect(reading.end).toMatchObject({ status: "RESOURCE_EXHAUSTED", outcome: "unknown" });
  });
});
