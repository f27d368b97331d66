import { markAllocating } from "@octopii/common";
import { describe, expect, it } from "vitest";
import { rpcProtocol } from "../src/frames/frame-format.ts";
import {
  bytesCodec,
  cborCodec,
  createRpc,
  defineMethod,
  defineOneWay,
  type RpcContext,
  RpcError,
  textCodec,
  voidCodec,
} from "../src/index.ts";
import { bytesMethod, bytesOneWay } from "./support/bytes-method.ts";
import { bytes, createHarness, rejection, text } from "./support/harness.ts";
import { ManualTime } from "./support/manual-time.ts";

describe("calls", () => {
  it("returns the response of synchronous and asynchronous handlers", async () => {
    const { client, server, time } = createHarness();
    server.router.handle(bytesMethod("now"), (payload) => bytes(`${text(payload)}!`));
    server.router.handle(bytesMethod("later"), async (payload) => bytes(`${text(payload)}?`));
    const responses = Promise.all([
      client.call(bytesMethod("now"), bytes("a")),
      client.call(bytesMethod("later"), bytes("b")),
      client.call(bytesMethod("now"), new Uint8Array(0)),
    ]);
    await time.settle();
    expect((await responses).map(text)).toEqual(["a!", "b?", "!"]);
  });

  it("works in both directions on one connection, with one stream each", async () => {
    const { client, server, caller, near, far, time } = createHarness();
    caller.serve(near);
    caller.router.handle(bytesMethod("name"), () => bytes("near"));
    server.router.handle(bytesMethod("call-back"), async (_, context) =>
      server.client(context.connection).call(bytesMethod("name"), new Uint8Array(0)),
    );
    const response = client.call(bytesMethod("call-back"), new Uint8Array(0));
    await time.settle();
    expect(text(await response)).toBe("near");
    expect(far.streams.map((stream) => stream.protocol)).toEqual([rpcProtocol, rpcProtocol]);
  });

  it("gives the handler the peer, method, metadata and deadline", async () => {
    const { client, server, far, time } = createHarness();
    let seen: RpcContext | undefined;
    let remaining = 0;
    server.router.handle(bytesMethod("look"), (payload, context) => {
      seen = context;
      remaining = context.remainingMs();
      return payload;
    });
    const response = client.call(bytesMethod("look"), bytes("x"), {
      timeoutMs: 700,
      metadata: { trace: "17", schlüssel: "wört" },
    });
    await time.settle();
    await response;
    expect(seen?.peer).toEqual({ name: "left", cluster: "test", nodeId: 1 });
    expect(seen?.connection).toBe(far);
    expect(seen?.method).toBe("look");
    expect({ ...seen?.metadata }).toEqual({ trace: "17", schlüssel: "wört" });
    expect(seen?.deadline).toBe(time.now() + 700);
    expect(remaining).toBe(700);
    expect(seen?.signal.aborted).toBe(false);
  });

  it("does not block fast calls behind a slow handler", async () => {
    const { client, server, time } = createHarness();
    const gate = Promise.withResolvers<Uint8Array>();
    server.router.handle(bytesMethod("slow"), () => gate.promise);
    server.router.handle(bytesMethod("fast"), (payload) => payload);
    const slow = client.call(bytesMethod("slow"), new Uint8Array(0));
    const fast = Promise.all(
      Array.from({ length: 100 }, (_, index) =>
        client.call(bytesMethod("fast"), new Uint8Array([index])),
      ),
    );
    let slowDone = false;
    void slow.then(() => {
      slowDone = true;
    });
    await time.settle();
    expect((await fast).map((response) => response[0])).toEqual(
      Array.from({ length: 100 }, (_, index) => index),
    );
    expect(slowDone).toBe(false);
    gate.resolve(bytes("done"));
    await time.settle();
    expect(text(await slow)).toBe("done");
  });

  it("batches the requests and the responses of one turn into one write each", async () => {
    const { client, server, near, far, time } = createHarness();
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    const responses = Promise.all(
      Array.from({ length: 500 }, (_, index) =>
        client.call(bytesMethod("echo"), bytes(`message ${index}`)),
      ),
    );
    await time.settle();
    expect((await responses).map(text)).toEqual(
      Array.from({ length: 500 }, (_, index) => `message ${index}`),
    );
    expect(near.streams[0]?.written).toHaveLength(1);
    expect(far.streams[0]?.written).toHaveLength(1);
  });

  it("gathers a whole burst that follows another, and never delays a sequence of calls", async () => {
    const { client, server, near, time } = createHarness();
    const echo = defineMethod("echo", { request: textCodec, response: textCodec, gather: true });
    server.router.handle(echo, (request) => request);
    /** Returns the writes before the end of the turn, and all writes. */
    const burst = async (count: number) => {
      const countWrites = () => near.streams[0]?.written.length ?? 0;
      const before = countWrites();
      const calls = [];
      for (let i = 0; i < count; i++) {
        calls.push(client.call(echo, "a"));
        await Promise.resolve();
      }
      const early = countWrites() - before;
      await time.settle();
      await Promise.all(calls);
      return [early, countWrites() - before];
    };
    expect(await burst(8)).toEqual([1, 2]);
    expect(await burst(8)).toEqual([0, 1]);
    expect(await burst(1)).toEqual([0, 1]);
    expect(await burst(1)).toEqual([1, 1]);
  });

  it("writes a large payload that its codec allocated in fragments, without copying", async () => {
    const { client, server, near, time } = createHarness();
    server.router.handle(bytesMethod("size"), (payload) =>
      bytes(`${payload.length}:${payload[0]}`),
    );
    // Only a built-in transport gets the chunks without a copy, so the fake poses as one.
    const openStream = near.openStream.bind(near);
    near.openStream = (...args) => Object.assign(openStream(...args), { isOctopiiStream: true });
    const large = new Uint8Array(100_000).fill(7);
    const request = { ...voidCodec, encode: markAllocating(() => large) };
    const responses = Promise.all([
      client.call(bytesMethod("size"), bytes("abc")),
      client.call(defineMethod("size", { request, response: bytesCodec }), undefined),
      client.call(bytesMethod("size"), bytes("d")),
      client.call(bytesMethod("size"), new Uint8Array(16_384).fill(9)),
    ]);
    await time.settle();
    expect((await responses).map(text)).toEqual(["3:97", "100000:7", "1:100", "16384:9"]);
    const views = near.streams[0]?.written.filter(({ buffer }) => buffer === large.buffer);
    expect(views?.map(({ length }) => length)).toEqual([65_536, 34_464]);
  });

  it("works over one-byte reads and a one-byte window", async () => {
    const { client, server, time } = createHarness({ chunkBytes: 1, windowBytes: 1 });
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    const payloads = [
      new Uint8Array(0),
      bytes("one"),
      new Uint8Array(20_000).fill(3),
      bytes("four"),
    ];
    const responses = Promise.all(
      payloads.map((payload) => client.call(bytesMethod("echo"), payload)),
    );
    await time.settle();
    expect(await responses).toEqual(payloads);
  });

  it("splits thousands of calls into ordered batches under back-pressure", async () => {
    const { client, server, near, time } = createHarness({ windowBytes: 1 });
    const order: number[] = [];
    server.router.handle(bytesMethod("order"), (payload) => {
      order.push(new DataView(payload.buffer, payload.byteOffset).getUint16(0));
      return new Uint8Array(0);
    });
    const numbers = Array.from({ length: 4_000 }, (_, index) => index);
    const responses = Promise.all(
      numbers.map((number) => {
        const payload = new Uint8Array(200);
        new DataView(payload.buffer).setUint16(0, number);
        return client.call(bytesMethod("order"), payload);
      }),
    );
    await time.settle();
    expect(await responses).toHaveLength(4_000);
    expect(order).toEqual(numbers);
    expect(near.streams[0]?.written).toHaveLength(Math.ceil((4_000 * 221) / 262_144));
  });

  it("shares one timer between all calls", async () => {
    const { client, server, time } = createHarness();
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    for (let round = 0; round < 50; round++) {
      const response = client.call(bytesMethod("echo"), new Uint8Array(1));
      await time.settle();
      await response;
    }
    // One for the caller's endpoint and one for the server's.
    expect(time.timersSet).toBe(2);
  });

  it("encodes values with the method's codecs", async () => {
    const { client, server, time } = createHarness();
    const add = defineMethod("math.add", {
      request: cborCodec<{ a: number; b: number }>(),
      response: cborCodec<number>(),
    });
    const shout = defineMethod("text.shout", { request: textCodec, response: textCodec });
    const touch = defineMethod("touch", { request: voidCodec, response: voidCodec });
    const raw = defineMethod("raw", { request: bytesCodec, response: bytesCodec });
    server.router.handle(add, ({ a, b }) => a + b);
    server.router.handle(shout, async (value) => value.toUpperCase());
    server.router.handle(touch, () => undefined);
    server.router.handle(raw, (value) => value);
    const responses = Promise.all([
      client.call(add, { a: 2, b: 3 }),
      client.call(shout, "grün"),
      client.call(touch, undefined),
      client.call(raw, bytes("r")),
    ]);
    await time.settle();
    expect(await responses).toEqual([5, "GRÜN", undefined, bytes("r")]);
  });

  it("uses the system clock and scheduler by default", async () => {
    const time = new ManualTime();
    const { near, far } = createHarness();
    const server = createRpc();
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    server.serve(far);
    const rpc = createRpc();
    const response = rpc.client(near).call(bytesMethod("echo"), bytes("x"));
    expect(rpc.stats().pendingCalls).toBe(1);
    expect(time.timersSet).toBe(0);
    await rpc.close({ timeoutMs: 0 });
    expect(await rejection(response)).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE" });
    expect(rpc.stats().pendingCalls).toBe(0);
  });

  it("rejects invalid and duplicate method names, and removes handlers", () => {
    const { server } = createHarness();
    server.router.handle(bytesMethod("a"), (payload) => payload);
    expect(() => server.router.handle(bytesMethod("a"), (payload) => payload)).toThrow(
      /"a" already has a handler/,
    );
    for (const name of ["", "has space", "grün", "x".repeat(256)]) {
      expect(() => defineMethod(name, { request: textCodec, response: textCodec })).toThrow(
        RangeError,
      );
      expect(() => bytesOneWay(name)).toThrow(RangeError);
    }
    expect(server.router.remove("a")).toBe(true);
    expect(server.router.remove("a")).toBe(false);
    expect(server.router.find("a")).toBeUndefined();
  });
});

describe("one-way messages", () => {
  it("delivers messages in order with the peer's identity and sends no response", async () => {
    const { client, server, far, time } = createHarness();
    const seen: string[] = [];
    server.router.onOneWay(
      bytesOneWay("beat"),
      (payload, context) => void seen.push(`${context.peer.name} ${text(payload)}`),
    );
    for (const beat of ["1", "2", "3"])
      expect(client.notify(bytesOneWay("beat"), bytes(beat))).toBe(true);
    await time.settle();
    expect(seen).toEqual(["left 1", "left 2", "left 3"]);
    expect(far.streams[0]?.written).toEqual([]);
    expect(server.stats()).toMatchObject({
      oneWayReceived: 3,
      oneWayDropped: 0,
      runningHandlers: 0,
    });
  });

  it("carries values and metadata", async () => {
    const { client, server, time } = createHarness();
    const seen: unknown[] = [];
    const log = defineOneWay("log", cborCodec<{ line: string }>());
    server.router.onOneWay(
      log,
      async ({ line }, context) => void seen.push([line, context.metadata.level]),
    );
    expect(client.notify(log, { line: "hello" }, { metadata: { level: "info" } })).toBe(true);
    await time.settle();
    expect(seen).toEqual([["hello", "info"]]);
  });

  it("isolates missing and failing handlers from other calls", async () => {
    const { client, server, time, log } = createHarness();
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    server.router.onOneWay(bytesOneWay("broken"), async () => {
      throw new Error("broken on purpose");
    });
    client.notify(bytesOneWay("echo"), bytes("call handlers do not receive one-way messages"));
    server.router.onOneWay(bytesOneWay("rejecting"), () => {
      throw new RpcError("ABORTED", "This error is only logged.");
    });
    client.notify(bytesOneWay("broken"), bytes("x"));
    client.notify(bytesOneWay("rejecting"), bytes("x"));
    const response = client.call(bytesMethod("echo"), bytes("y"));
    await time.settle();
    expect(text(await response)).toBe("y");
    expect(server.stats()).toMatchObject({
      oneWayDropped: 1,
      handlersFailed: 2,
      runningHandlers: 0,
    });
    const failed = log
      .filter(({ level }) => level === "error")
      .map(({ fields }) => [fields.method, fields.peer]);
    expect(failed.sort()).toEqual([
      ["broken", "left"],
      ["rejecting", "left"],
    ]);
  });

  it("aborts the handler's signal after the default timeout", async () => {
    const { client, server, time } = createHarness({ server: { defaultTimeoutMs: 100 } });
    let signal: AbortSignal | undefined;
    const gate = Promise.withResolvers<void>();
    server.router.onOneWay(bytesOneWay("work"), (_, context) => {
      signal = context.signal;
      return gate.promise;
    });
    client.notify(bytesOneWay("work"), bytes("x"));
    await time.advance(99);
    expect(signal?.aborted).toBe(false);
    await time.advance(1);
    expect(signal?.reason).toMatchObject({ status: "DEADLINE_EXCEEDED" });
    expect(server.stats().runningHandlers).toBe(1);
    gate.resolve();
    await time.settle();
    expect(server.stats().runningHandlers).toBe(0);
  });
});
