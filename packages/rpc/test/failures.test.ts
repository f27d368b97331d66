import { describe, expect, it } from "vitest";
import { cborCodec, defineMethod, isRpcError, RpcError } from "../src/index.ts";
import { bytesMethod, bytesOneWay } from "./support/bytes-method.ts";
import { bytes, createHarness, rejection, text } from "./support/harness.ts";

const none = new Uint8Array(0);

describe("errors", () => {
  it("passes a handler's RpcError on with its status, message, outcome and details", async () => {
    const { client, server, time } = createHarness();
    server.router.handle(bytesMethod("sync"), () => {
      throw new RpcError("NOT_FOUND", "There is no such key.", {
        details: { key: "k", near: [1, 2] },
      });
    });
    server.router.handle(bytesMethod("async"), async () => {
      throw new RpcError("FAILED_PRECONDITION", "This node is not the leader.", {
        outcome: "failed",
        details: { leader: 3 },
      });
    });
    const errors = Promise.all([
      rejection(client.call(bytesMethod("sync"), none)),
      rejection(client.call(bytesMethod("async"), none)),
    ]);
    await time.settle();
    const [sync, async] = await errors;
    expect(sync).toMatchObject({
      code: "OCTOPII_RPC_NOT_FOUND",
      message: "There is no such key.",
      outcome: "unknown",
      method: "sync",
    });
    expect(sync).toMatchObject({ details: { key: "k", near: [1, 2] } });
    expect(async).toMatchObject({
      code: "OCTOPII_RPC_FAILED_PRECONDITION",
      outcome: "failed",
      details: { leader: 3 },
    });
    expect(server.stats().handlersFailed).toBe(0);
  });

  it("reports an unknown outcome if a codec fails inside a handler", async () => {
    const { client, server, time } = createHarness();
    server.router.handle(bytesMethod("pay"), () =>
      cborCodec<Uint8Array>().decode(bytes("paid, and no CBOR")),
    );
    const error = rejection(client.call(bytesMethod("pay"), none));
    await time.settle();
    expect(await error).toMatchObject({ outcome: "unknown" });
  });

  it("logs other errors and returns INTERNAL without their text", async () => {
    const { client, server, time, log } = createHarness();
    const secret = new Error("password is 1234");
    server.router.handle(bytesMethod("throws"), () => {
      throw secret;
    });
    server.router.handle(bytesMethod("rejects"), () => Promise.reject("a string"));
    server.router.handle(bytesMethod("returns-string"), () => "text" as unknown as Uint8Array);
    const errors = Promise.all(
      ["throws", "rejects", "returns-string"].map((method) =>
        rejection(client.call(bytesMethod(method), none)),
      ),
    );
    await time.settle();
    for (const error of await errors) {
      expect(error).toMatchObject({ code: "OCTOPII_RPC_INTERNAL", outcome: "unknown" });
      expect(JSON.stringify(error) + String(error)).not.toMatch(/1234|a string/);
    }
    const logged = log.filter(({ level }) => level === "error");
    expect(logged.map(({ fields }) => fields.method)).toEqual([
      "throws",
      "returns-string",
      "rejects",
    ]);
    expect(logged[0]?.fields.err).toBe(secret);
    expect(server.stats()).toMatchObject({ handlersFailed: 3, runningHandlers: 0 });
  });

  it("rejects a payload that is not a Uint8Array", async () => {
    const { client, server, time } = createHarness();
    let received = 0;
    server.router.handle(bytesMethod("raw"), (payload) => payload.subarray(received++));
    server.router.onOneWay(bytesOneWay("raw"), () => void received++);
    for (const value of ["text", [1, 2], new ArrayBuffer(3), new Uint16Array([258]), undefined]) {
      expect(await rejection(client.call(bytesMethod("raw"), value as never))).toBeInstanceOf(
        TypeError,
      );
      expect(() => client.notify(bytesOneWay("raw"), value as never)).toThrow(TypeError);
    }
    await time.settle();
    expect(received).toBe(0);
  });

  it("fails with UNIMPLEMENTED if there is no handler", async () => {
    const { client, time } = createHarness();
    const error = rejection(client.call(bytesMethod("nowhere"), none));
    await time.settle();
    expect(await error).toMatchObject({
      code: "OCTOPII_RPC_UNIMPLEMENTED",
      outcome: "failed",
      message: 'There is no handler for "nowhere".',
    });
  });

  it("reports an unknown outcome if a nested call fails", async () => {
    const { client, server, caller, near, time } = createHarness();
    caller.serve(near);
    server.router.handle(bytesMethod("outer"), async (_, context) =>
      server.client(context.connection).call(bytesMethod("missing"), none),
    );
    const error = rejection(client.call(bytesMethod("outer"), none));
    await time.settle();
    expect(await error).toMatchObject({
      code: "OCTOPII_RPC_UNIMPLEMENTED",
      outcome: "unknown",
      method: "outer",
    });
  });

  it("maps codec errors to a status and outcome by where they occur", async () => {
    const { client, server, time } = createHarness();
    let runs = 0;
    const number = cborCodec<number>({
      check: (value) => {
        if (typeof value !== "number") throw new RpcError("OUT_OF_RANGE", "It must be a number.");
        return value;
      },
    });
    const text = cborCodec<string>();
    const half = defineMethod("half", { request: number, response: number });
    const lying = defineMethod("half", { request: cborCodec<unknown>(), response: text });
    const misread = defineMethod("half", {
      request: number,
      response: { ...text, decode: () => number.decode(text.encode("x")) as never },
    });
    server.router.handle(half, (value) => {
      runs += 1;
      return value / 2;
    });
    const raw = rejection(client.call(bytesMethod("half"), new Uint8Array([0xff])));
    const wrong = rejection(client.call(lying, "four"));
    const unencodable = rejection(client.call(lying, () => 1));
    const unreadable = rejection(client.call(misread, 4));
    await time.settle();
    expect(await raw).toMatchObject({ code: "OCTOPII_RPC_INVALID_ARGUMENT", outcome: "failed" });
    expect(await wrong).toMatchObject({
      code: "OCTOPII_RPC_OUT_OF_RANGE",
      outcome: "failed",
      message: "It must be a number.",
    });
    expect(await unencodable).toMatchObject({
      code: "OCTOPII_RPC_INVALID_ARGUMENT",
      outcome: "failed",
      method: "half",
    });
    expect(await unreadable).toMatchObject({ code: "OCTOPII_RPC_INTERNAL", outcome: "unknown" });
    expect(runs).toBe(1);
  });
});

describe("deadlines", () => {
  it("fails the call and aborts the handler at the deadline", async () => {
    const { client, server, time } = createHarness();
    let signal: AbortSignal | undefined;
    server.router.handle(bytesMethod("hang"), (_, context) => {
      signal = context.signal;
      return new Promise<Uint8Array>((_resolve, reject) =>
        context.signal.addEventListener("abort", () => reject(context.signal.reason)),
      );
    });
    const error = rejection(client.call(bytesMethod("hang"), none, { timeoutMs: 250 }));
    await time.advance(249);
    expect(signal?.aborted).toBe(false);
    await time.advance(1);
    expect(await error).toMatchObject({
      code: "OCTOPII_RPC_DEADLINE_EXCEEDED",
      outcome: "unknown",
      method: "hang",
    });
    expect(String(await error)).toMatch(
      /right at fake:1 did not respond to "hang" within 250 ms.*timeoutMs/,
    );
    expect(signal?.reason).toMatchObject({ status: "DEADLINE_EXCEEDED" });
    expect(server.stats()).toMatchObject({ runningHandlers: 0, handlersFailed: 0, lateResults: 1 });
  });

  it("gives a call 10 seconds by default", async () => {
    const { client, server, time } = createHarness();
    server.router.handle(bytesMethod("left"), (_, context) => bytes(`${context.remainingMs()}`));
    const response = client.call(bytesMethod("left"), none);
    await time.settle();
    expect(text(await response)).toBe("10000");
  });

  it("applies the default timeout", async () => {
    const { client, server, time } = createHarness({ caller: { defaultTimeoutMs: 40 } });
    server.router.handle(bytesMethod("hang"), () => new Promise(() => undefined));
    const error = rejection(client.call(bytesMethod("hang"), none));
    await time.advance(40);
    expect(await error).toMatchObject({ code: "OCTOPII_RPC_DEADLINE_EXCEEDED" });
  });

  it("sends the time that remains when the request is written", async () => {
    const { client, server, far, time } = createHarness({ windowBytes: 10 });
    const left: number[] = [];
    server.router.handle(bytesMethod("left"), (payload, context) => {
      left.push(context.remainingMs());
      return payload;
    });
    far.onStream = () => undefined;
    const first = client.call(bytesMethod("left"), new Uint8Array(100), { timeoutMs: 1_000 });
    await time.settle();
    const second = client.call(bytesMethod("left"), none, { timeoutMs: 1_000 });
    await time.advance(300);
    const stream = far.streams[0];
    if (stream === undefined) throw new Error("No stream was opened.");
    expect(server.acceptStream(stream, far)).toBe(true);
    await time.settle();
    await Promise.all([first, second]);
    // The first request was written immediately, and transit time is not deducted. The second was
    // queued for 300 ms.
    expect(left).toEqual([1_000, 700]);
  });

  it("reports outcome 'failed' if the deadline expires before sending", async () => {
    const { client, server, far, time } = createHarness({
      windowBytes: 10,
      caller: { maxTimeoutMs: 20_000 },
    });
    far.onStream = () => undefined;
    const sent = rejection(client.call(bytesMethod("a"), new Uint8Array(100), { timeoutMs: 300 }));
    await time.settle();
    const unsent = rejection(client.call(bytesMethod("b"), none, { timeoutMs: 200 }));
    await time.advance(300);
    expect(await sent).toMatchObject({ code: "OCTOPII_RPC_DEADLINE_EXCEEDED", outcome: "unknown" });
    expect(await unsent).toMatchObject({
      code: "OCTOPII_RPC_DEADLINE_EXCEEDED",
      outcome: "failed",
    });
    expect(String(await unsent)).toMatch(/before it could be sent/);
    expect(server.stats().requestsReceived).toBe(0);
  });

  it("fails immediately for a timeout of zero or less, and rejects invalid timeouts", async () => {
    const { client, caller } = createHarness();
    for (const timeoutMs of [0, -5]) {
      expect(await rejection(client.call(bytesMethod("x"), none, { timeoutMs }))).toMatchObject({
        code: "OCTOPII_RPC_DEADLINE_EXCEEDED",
        outcome: "failed",
      });
    }
    for (const timeoutMs of [Number.NaN, Number.POSITIVE_INFINITY, 600_001]) {
      expect(await rejection(client.call(bytesMethod("x"), none, { timeoutMs }))).toBeInstanceOf(
        RangeError,
      );
    }
    expect(caller.stats()).toMatchObject({ callsRejected: 5, pendingCalls: 0 });
  });

  it("caps the timeout at the server's maxTimeoutMs", async () => {
    const { client, server, time } = createHarness({ server: { maxTimeoutMs: 10_000 } });
    server.router.handle(bytesMethod("hang"), () => new Promise(() => undefined));
    const error = rejection(client.call(bytesMethod("hang"), none, { timeoutMs: 60_000 }));
    await time.advance(10_000);
    expect(await error).toMatchObject({
      code: "OCTOPII_RPC_DEADLINE_EXCEEDED",
      outcome: "unknown",
    });
    expect(String(await error)).toMatch(/expired while its handler was running/);
    expect(server.stats()).toMatchObject({ requestsTimedOut: 1, runningHandlers: 1 });
  });
});

describe("cancellation", () => {
  it("rejects with the signal's reason and aborts the handler's signal", async () => {
    const { client, server, caller, time } = createHarness();
    const seen = Promise.withResolvers<AbortSignal>();
    const gate = Promise.withResolvers<Uint8Array>();
    server.router.handle(bytesMethod("hang"), (_, context) => {
      seen.resolve(context.signal);
      return gate.promise;
    });
    const controller = new AbortController();
    const reason = new Error("changed my mind");
    const error = rejection(client.call(bytesMethod("hang"), none, { signal: controller.signal }));
    await time.settle();
    controller.abort(reason);
    expect(await error).toBe(reason);
    await time.settle();
    expect((await seen.promise).reason).toMatchObject({ status: "CANCELLED" });
    expect(caller.stats()).toMatchObject({ callsCancelled: 1, pendingCalls: 0 });
    expect(server.stats()).toMatchObject({ requestsCancelled: 1, runningHandlers: 1 });
    gate.resolve(bytes("too late"));
    await time.settle();
    expect(server.stats()).toMatchObject({ lateResults: 1, runningHandlers: 0 });
    expect(caller.stats().lateResponses).toBe(0);
  });

  it("sends nothing if the call is cancelled before it is written", async () => {
    const { client, server, near, time } = createHarness();
    const controller = new AbortController();
    const error = rejection(client.call(bytesMethod("x"), none, { signal: controller.signal }));
    controller.abort();
    expect(await error).toBe(controller.signal.reason);
    expect(
      await rejection(client.call(bytesMethod("x"), none, { signal: controller.signal })),
    ).toBe(controller.signal.reason);
    await time.settle();
    expect(near.streams[0]?.written).toEqual([]);
    expect(server.stats().requestsReceived).toBe(0);
  });

  it("aborts a signal that the handler reads after the cancellation", async () => {
    const { client, server, time } = createHarness();
    const gate = Promise.withResolvers<void>();
    const aborted = Promise.withResolvers<boolean>();
    server.router.handle(bytesMethod("slow"), async (payload, context) => {
      await gate.promise;
      aborted.resolve(context.signal.aborted);
      return payload;
    });
    const controller = new AbortController();
    const error = rejection(client.call(bytesMethod("slow"), none, { signal: controller.signal }));
    await time.settle();
    controller.abort();
    await error;
    await time.settle();
    gate.resolve();
    expect(await aborted.promise).toBe(true);
  });

  it("leaves no listener behind on a signal that many calls share", async () => {
    const { client, caller, near, server, time } = createHarness();
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    const controller = new AbortController();
    let listeners = 0;
    const { signal } = controller;
    const add = signal.addEventListener.bind(signal);
    const remove = signal.removeEventListener.bind(signal);
    signal.addEventListener = (...args: Parameters<typeof add>) => {
      listeners += 1;
      add(...args);
    };
    signal.removeEventListener = (...args: Parameters<typeof remove>) => {
      listeners -= 1;
      remove(...args);
    };
    const calls = Promise.allSettled([
      ...Array.from({ length: 20 }, () => client.call(bytesMethod("echo"), none, { signal })),
      client.call(bytesMethod("missing"), none, { signal }),
      // Simulates a fan-out to many peers. Node.js warns about more than ten listeners.
      ...Array.from({ length: 4 }, () =>
        caller.client(near).call(bytesMethod("echo"), none, { signal }),
      ),
    ]);
    expect(listeners).toBe(1);
    await time.settle();
    await calls;
    expect(listeners).toBe(0);
  });

  it("counts each call once if onDrain closes the client during cancellation", async () => {
    const { client, caller, far, time } = createHarness({
      windowBytes: 100,
      caller: { maxFrameBytes: 32_768, maxQueuedBytes: 40_000 },
    });
    far.onStream = () => undefined; // The peer never reads.
    const controller = new AbortController();
    const call = (size: number) =>
      rejection(
        client.call(bytesMethod("hang"), new Uint8Array(size), { signal: controller.signal }),
      );
    const first = call(200);
    await time.settle();
    const calls = [first, call(20_000), call(10)];
    expect(client.notify(bytesOneWay("hang"), new Uint8Array(30_000))).toBe(false);
    client.onDrain = () => void client.close({ timeoutMs: 0 });
    controller.abort("enough");
    await time.settle();
    await Promise.all(calls);
    expect(caller.stats()).toMatchObject({
      pendingCalls: 0,
      callsStarted: 3,
      callsCancelled: 2,
      callsFailed: 1,
    });
  });

  it("discards and counts a response that races with the cancellation", async () => {
    const { client, server, caller, time } = createHarness();
    const gate = Promise.withResolvers<Uint8Array>();
    server.router.handle(bytesMethod("slow"), () => gate.promise);
    const controller = new AbortController();
    const error = rejection(client.call(bytesMethod("slow"), none, { signal: controller.signal }));
    await time.settle();
    gate.resolve(bytes("response"));
    await Promise.resolve();
    controller.abort();
    await error;
    await time.settle();
    expect(caller.stats().lateResponses).toBe(1);
    expect(server.stats()).toMatchObject({ requestsCancelled: 0, ignoredFrames: 0 });
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    const next = client.call(bytesMethod("echo"), bytes("still fine"));
    await time.settle();
    expect(text(await next)).toBe("still fine");
  });
});

describe("isRpcError", () => {
  it("recognises the error of a failed call", async () => {
    const { client, time } = createHarness();
    const error = rejection(client.call(bytesMethod("nowhere"), none));
    await time.settle();
    expect(isRpcError(await error, "OCTOPII_RPC_UNIMPLEMENTED")).toBe(true);
  });
});
