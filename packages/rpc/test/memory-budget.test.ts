import { describe, expect, it } from "vitest";
import { createRpc, type RpcOptions, rpcStreamCodes } from "../src/index.ts";
import { bytesMethod } from "./support/bytes-method.ts";
import { createConnectionPair } from "./support/fake-connection.ts";
import { openRawStream, rejection } from "./support/harness.ts";
import { ManualTime } from "./support/manual-time.ts";

const none = new Uint8Array(0);
const maxMemoryBytes = 1_048_576;
const large = 300_000;
const exhausted = { status: "RESOURCE_EXHAUSTED", message: expect.stringMatching(/memory budget/) };

/** Encodes a request for the method "e" that declares `payloadBytes` but has `sentBytes`. */
function encodeRequest(id: number, payloadBytes = 0, sentBytes = payloadBytes): Uint8Array {
  const bytes = new Uint8Array(17 + sentBytes);
  bytes.set([0, 0, 0, 0, 0x11, 0, 1, 0, 0, 0, 0, 0, 0xff, 0xff, 0, 0, 0x65]);
  new DataView(bytes.buffer).setUint32(0, 13 + payloadBytes, true);
  new DataView(bytes.buffer).setUint32(8, id, true);
  return bytes;
}

function setUp(responseBytes = large, options: RpcOptions = {}) {
  const time = new ManualTime();
  const dependencies = { clock: time, scheduler: time };
  const server = createRpc(
    { ...dependencies, priorityMethods: ["status"] },
    { maxMemoryBytes, ...options },
  );
  const runs = { count: 0 };
  server.router.handle(bytesMethod("e"), () => {
    runs.count += 1;
    return new Uint8Array(responseBytes);
  });
  server.router.handle(bytesMethod("status"), () => new Uint8Array(5_000));
  server.router.handle(bytesMethod("put"), () => none);
  const connect = () => {
    const [near, far] = createConnectionPair(time, { windowBytes: 65_536, chunkBytes: 16_384 });
    server.serve(far);
    return near;
  };
  const client = createRpc(dependencies).client(connect());
  const call = async (method: string, size = 0): Promise<unknown> => {
    const result = client
      .call(bytesMethod(method), new Uint8Array(size))
      .catch((error: unknown) => error);
    await time.settle();
    return result;
  };
  /** Sends `request` on each of `count` new connections, and reads nothing. */
  const stall = async (count: number, request: Uint8Array) => {
    const streams = Array.from({ length: count }, () => openRawStream(connect()));
    for (const stream of streams) stream.write(request.slice());
    await time.settle();
    return streams;
  };
  return { time, server, client, runs, call, stall };
}

const repeat = (count: number): Uint8Array =>
  new Uint8Array(Buffer.concat(Array.from({ length: count }, (_, i) => encodeRequest(i + 1))));

describe("maxMemoryBytes", () => {
  it.each([
    ["unread responses", encodeRequest(1)],
    ["incomplete requests", encodeRequest(1, large, large - 1)],
  ])("bounds %s across connections, and frees them after 10 seconds", async (_, request) => {
    const { time, server, call, stall } = setUp();
    const streams = await stall(20, request);
    // Requests that arrive together are skipped together, so fill what remains.
    for (let i = 0; i < 4; i++) streams.push(...(await stall(1, request)));
    expect(server.stats().memoryBytes).toBeLessThan(maxMemoryBytes + large + 10_000);
    for (const size of [2_000, large])
      expect(await call("put", size)).toMatchObject({ ...exhausted, outcome: "failed" });
    expect(await call("e")).toMatchObject({ ...exhausted, outcome: "unknown" });
    expect(await call("put", 100)).toEqual(none);
    expect(await call("status")).toHaveLength(5_000);
    await time.advance(10_000);
    expect(await call("put", large)).toEqual(none);
    expect(streams.some(({ resetCode }) => resetCode === rpcStreamCodes.tooSlow)).toBe(true);
    for (const stream of streams) {
      stream.reset(0);
      stream.stop(0);
    }
    await time.settle();
    expect(server.stats().memoryBytes).toBe(0);
  });

  it("limits one connection to a quarter", async () => {
    const { server, call, stall } = setUp();
    await stall(1, repeat(20));
    expect(server.stats().memoryBytes).toBeLessThan(maxMemoryBytes / 4 + large);
    expect(await call("e")).toHaveLength(large);
  });

  it("stops reading from a peer that does not read its empty responses", async () => {
    const { runs, stall } = setUp(0);
    await stall(1, repeat(50_000));
    expect(runs.count).toBeLessThan(20_000);
  });

  it("serves a request and a response that are each larger than the budget", async () => {
    const { server, call } = setUp(2 * maxMemoryBytes);
    expect(await call("e", 2 * maxMemoryBytes)).toHaveLength(2 * maxMemoryBytes);
    expect(server.stats().memoryBytes).toBe(0);
  });

  it("counts the requests and reservations of running handlers", async () => {
    const { time, server, client, call } = setUp();
    const gate = Promise.withResolvers<Uint8Array>();
    server.router.handle(bytesMethod("slow"), (_, context) => {
      context.reserveMemory(large);
      return gate.promise;
    });
    const slow = client.call(bytesMethod("slow"), new Uint8Array(5_000));
    await time.settle();
    expect(server.stats().memoryBytes).toBe(large + 5_000);
    expect(await call("put", 2_000)).toMatchObject(exhausted);
    gate.resolve(new Uint8Array(large));
    await time.settle();
    expect(await slow).toHaveLength(large);
    expect(server.stats().memoryBytes).toBe(0);
  });
});

describe("an overloaded server", () => {
  it("serves priority methods beyond maxHandlers", async () => {
    const { server, client, call } = setUp(0, { maxHandlers: 1 });
    server.router.handle(bytesMethod("slow"), () => Promise.withResolvers<Uint8Array>().promise);
    void rejection(client.call(bytesMethod("slow"), none));
    expect(String(await call("put"))).toMatch(/maxHandlers/);
    expect(await call("status")).toHaveLength(5_000);
  });

  it("yields to the event loop during a flood of requests", async () => {
    const { time, server, stall } = setUp(0, { maxMemoryBytes: 2 ** 30 });
    const perTurn: number[] = [];
    let count = 0;
    server.router.remove("e");
    server.router.handle(bytesMethod("e"), () => {
      if (count++ === 0)
        time.nextTurn(() => {
          perTurn.push(count);
          count = 0;
        });
      return none;
    });
    const [stream] = await stall(1, none);
    for (let i = 0; i < 30; i++) stream?.write(repeat(100));
    await time.settle();
    expect(perTurn.reduce((sum, one) => sum + one)).toBe(3_000);
    expect(Math.max(...perTurn)).toBeLessThanOrEqual(1_124);
  });
});
