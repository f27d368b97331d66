import { describe, expect, it } from "vitest";
import { rpcStreamCodes } from "../src/index.ts";
import { bytesMethod, bytesOneWay } from "./support/bytes-method.ts";
import {
  bytes,
  createHarness,
  drainBytes,
  openRawStream,
  rejection,
  text,
} from "./support/harness.ts";

const none = new Uint8Array(0);
const small = { maxFrameBytes: 32_768, maxQueuedBytes: 131_072, maxInboundBytes: 32_768 };

describe("client limits", () => {
  it("rejects calls above maxOutboundCalls until a slot is free", async () => {
    const { client, server, caller, time } = createHarness({ caller: { maxOutboundCalls: 2 } });
    const gate = Promise.withResolvers<Uint8Array>();
    server.router.handle(bytesMethod("slow"), () => gate.promise);
    const running = [
      client.call(bytesMethod("slow"), none),
      client.call(bytesMethod("slow"), none),
    ];
    expect(await rejection(client.call(bytesMethod("slow"), none))).toMatchObject({
      code: "OCTOPII_RPC_RESOURCE_EXHAUSTED",
      outcome: "failed",
    });
    await time.settle();
    gate.resolve(bytes("x"));
    await time.settle();
    await Promise.all(running);
    const next = client.call(bytesMethod("slow"), none);
    await time.settle();
    expect(text(await next)).toBe("x");
    expect(caller.stats()).toMatchObject({ callsStarted: 4, callsSucceeded: 3, callsRejected: 1 });
  });

  it("accepts a request of exactly maxFrameBytes and rejects a larger one", async () => {
    const { client, server, caller, time } = createHarness({ caller: small, server: small });
    server.router.handle(bytesMethod("size"), (payload) => bytes(String(payload.length)));
    // 8 bytes of header, 4 of timeout, 4 of method name.
    const maxPayloadBytes = small.maxFrameBytes - 16;
    const fits = client.call(bytesMethod("size"), new Uint8Array(maxPayloadBytes));
    const error = await rejection(
      client.call(bytesMethod("size"), new Uint8Array(maxPayloadBytes + 1)),
    );
    expect(error).toMatchObject({ code: "OCTOPII_RPC_RESOURCE_EXHAUSTED", outcome: "failed" });
    expect(() => client.notify(bytesOneWay("size"), new Uint8Array(maxPayloadBytes + 5))).toThrow(
      /maxFrameBytes is 32768/,
    );
    await time.settle();
    expect(text(await fits)).toBe(String(maxPayloadBytes));
    expect(caller.stats().callsRejected).toBe(1);
  });

  it("rejects calls and messages while the queue is full, then calls onDrain", async () => {
    const { client, server, caller, far, time } = createHarness({
      windowBytes: 1_000,
      caller: small,
      server: small,
    });
    far.onStream = () => undefined;
    let received = 0;
    server.router.onOneWay(bytesOneWay("fill"), () => {
      received += 1;
    });
    let taken = 0;
    while (client.notify(bytesOneWay("fill"), new Uint8Array(16_000))) taken += 1;
    await time.settle();
    expect(taken).toBeGreaterThanOrEqual(8);
    while (client.notify(bytesOneWay("fill"), new Uint8Array(16_000))) taken += 1;
    expect(caller.stats().queuedBytes).toBeLessThanOrEqual(small.maxQueuedBytes);
    expect(await rejection(client.call(bytesMethod("x"), new Uint8Array(16_000)))).toMatchObject({
      code: "OCTOPII_RPC_RESOURCE_EXHAUSTED",
      outcome: "failed",
    });
    let drained = 0;
    client.onDrain = () => {
      drained += 1;
    };
    const stream = far.streams[0];
    if (stream === undefined) throw new Error("No stream was opened.");
    server.acceptStream(stream, far);
    await time.settle();
    expect(drained).toBe(1);
    expect(received).toBe(taken);
    expect(client.notify(bytesOneWay("fill"), none)).toBe(true);
    expect(caller.stats()).toMatchObject({ oneWaySent: taken + 1, callsRejected: 1 });
  });

  it("removes timed-out calls from a stalled queue", async () => {
    const { client, caller, far, time } = createHarness({
      windowBytes: 10,
      caller: { maxOutboundCalls: 100 },
    });
    far.onStream = () => undefined;
    const errors: Promise<unknown>[] = [];
    for (let round = 0; round < 20; round++) {
      for (let count = 0; count < 100; count++)
        errors.push(
          rejection(client.call(bytesMethod("x"), new Uint8Array(100), { timeoutMs: 10 })),
        );
      await time.advance(10);
    }
    const outcomes = (await Promise.all(errors)).map(
      (error) => (error as { readonly outcome: string }).outcome,
    );
    expect(outcomes.filter((outcome) => outcome === "unknown")).toHaveLength(100);
    expect(outcomes.filter((outcome) => outcome === "failed")).toHaveLength(1_900);
    // Only the CANCEL frames of the first 100 calls remain queued.
    expect(caller.stats()).toMatchObject({
      pendingCalls: 0,
      queuedBytes: 1_200,
      callsTimedOut: 2_000,
    });
  });

  it("rejects metadata that is too large", async () => {
    const { client } = createHarness();
    const options = { metadata: { key: "v".repeat(8_192) } };
    expect(await rejection(client.call(bytesMethod("x"), none, options))).toMatchObject({
      code: "OCTOPII_RPC_RESOURCE_EXHAUSTED",
      outcome: "failed",
    });
    expect(() => client.notify(bytesOneWay("x"), none, options)).toThrow("metadata is too large");
  });
});

describe("server limits", () => {
  it("rejects requests above maxInboundCalls, counting handlers until they settle", async () => {
    const { client, server, time } = createHarness({ server: { maxInboundCalls: 2 } });
    const gate = Promise.withResolvers<Uint8Array>();
    server.router.handle(bytesMethod("slow"), () => gate.promise);
    const controller = new AbortController();
    const first = rejection(client.call(bytesMethod("slow"), none, { signal: controller.signal }));
    const second = client.call(bytesMethod("slow"), none);
    const third = rejection(client.call(bytesMethod("slow"), none));
    await time.settle();
    expect(await third).toMatchObject({
      code: "OCTOPII_RPC_RESOURCE_EXHAUSTED",
      outcome: "failed",
    });
    controller.abort();
    await first;
    await time.settle();
    // The first handler ignores its signal, so its slot is still taken.
    const fourth = rejection(client.call(bytesMethod("slow"), none));
    await time.settle();
    expect(await fourth).toMatchObject({
      code: "OCTOPII_RPC_RESOURCE_EXHAUSTED",
      outcome: "failed",
    });
    gate.resolve(none);
    await time.settle();
    await second;
    expect(server.stats()).toMatchObject({
      requestsReceived: 4,
      requestsRejected: 2,
      runningHandlers: 0,
    });
    const fifth = client.call(bytesMethod("slow"), none);
    await time.settle();
    await fifth;
  });

  it("rejects requests above maxInboundBytes and maxHandlers", async () => {
    const { client, server, time } = createHarness({ server: { ...small, maxHandlers: 2 } });
    const gate = Promise.withResolvers<Uint8Array>();
    server.router.handle(bytesMethod("slow"), () => gate.promise);
    const large = client.call(bytesMethod("slow"), new Uint8Array(32_000));
    const tooMuch = rejection(client.call(bytesMethod("slow"), new Uint8Array(1_000)));
    const little = client.call(bytesMethod("slow"), none);
    const tooMany = rejection(client.call(bytesMethod("slow"), none));
    await time.settle();
    expect(String(await tooMuch)).toMatch(/maxInboundBytes is 32768/);
    expect(String(await tooMany)).toMatch(/maxHandlers is 2/);
    gate.resolve(none);
    await time.settle();
    await Promise.all([large, little]);
  });

  it("drops and counts one-way messages above the limits", async () => {
    const { client, server, time } = createHarness({ server: { maxInboundCalls: 1 } });
    const gate = Promise.withResolvers<void>();
    server.router.onOneWay(bytesOneWay("slow"), () => gate.promise);
    for (let count = 0; count < 3; count++) client.notify(bytesOneWay("slow"), none);
    await time.settle();
    expect(server.stats()).toMatchObject({
      oneWayReceived: 3,
      oneWayDropped: 2,
      runningHandlers: 1,
    });
    gate.resolve();
    await time.settle();
    expect(server.stats().runningHandlers).toBe(0);
  });

  it("rejects streams beyond the eighth until one closes", async () => {
    const { near, server, time } = createHarness();
    const streams = Array.from({ length: 9 }, () => openRawStream(near));
    await time.settle();
    expect(streams[8]?.closeError).toMatchObject({ code: rpcStreamCodes.tooManyStreams });
    expect(server.stats().openStreams).toBe(8);
    streams[0]?.end();
    await time.settle();
    openRawStream(near);
    await time.settle();
    expect(server.stats().openStreams).toBe(8);
  });

  it("accepts a response of exactly maxFrameBytes and rejects a larger one", async () => {
    const { client, server, time } = createHarness({ caller: small, server: small });
    server.router.handle(
      bytesMethod("size"),
      (extra) => new Uint8Array(small.maxFrameBytes - 8 + extra.length),
    );
    const fits = client.call(bytesMethod("size"), none);
    const error = rejection(client.call(bytesMethod("size"), new Uint8Array(1)));
    await time.settle();
    expect(await fits).toHaveLength(small.maxFrameBytes - 8);
    expect(String(await error)).toMatch(/too large/);
  });

  it("replaces an oversized response with an error", async () => {
    const { client, server, time } = createHarness({ server: small });
    server.router.handle(bytesMethod("large"), () => new Uint8Array(small.maxFrameBytes));
    const error = rejection(client.call(bytesMethod("large"), none));
    await time.settle();
    expect(await error).toMatchObject({
      code: "OCTOPII_RPC_RESOURCE_EXHAUSTED",
      outcome: "unknown",
    });
  });

  it("pauses reading while the peer does not read its responses", async () => {
    const { near, server, time } = createHarness({ windowBytes: 4_096, server: small });
    let runs = 0;
    server.router.handle(bytesMethod("e"), () => {
      runs += 1;
      return new Uint8Array(8_000);
    });
    const raw = openRawStream(near);
    const request = (id: number) =>
      new Uint8Array([13, 0, 0, 0, 0x11, 0, 1, 0, id, 0, 0, 0, 0xff, 0xff, 0, 0, 0x65]);
    for (let id = 1; id <= 100; id++) raw.write(request(id));
    await time.settle();
    expect(runs).toBeLessThan(20);
    expect(server.stats().queuedBytes).toBeLessThanOrEqual(small.maxQueuedBytes);
    const stuckAt = runs;
    let received = 0;
    raw.onReadable = () => {
      for (let chunk = raw.read(); chunk !== null; chunk = raw.read()) received += chunk.length;
    };
    raw.onReadable();
    await time.settle();
    expect(stuckAt).toBeGreaterThan(0);
    expect(runs).toBe(100);
    expect(received).toBe(100 * 8_012);
    expect(server.stats().queuedBytes).toBe(0);
  });

  it("delivers a response that forces a flush after the peer has ended its side", async () => {
    const { near, server, time } = createHarness({ server: small });
    const gate = Promise.withResolvers<Uint8Array>();
    server.router.handle(bytesMethod("e"), () => gate.promise);
    const raw = openRawStream(near);
    // Sixteen responses fit in maxQueuedBytes, so the seventeenth forces a flush.
    for (let id = 1; id <= 17; id++)
      raw.write(new Uint8Array([13, 0, 0, 0, 0x11, 0, 1, 0, id, 0, 0, 0, 0xff, 0xff, 0, 0, 0x65]));
    raw.end();
    await time.settle();
    gate.resolve(new Uint8Array(8_000));
    await time.settle();
    expect(drainBytes(raw)).toHaveLength(17 * 8_012);
    expect(raw.ended).toBe(true);
    await time.settle();
    expect(raw.closeError).toBeNull();
    expect(server.stats().openStreams).toBe(0);
  });
});
