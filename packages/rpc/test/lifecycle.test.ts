import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { createRpc, rpcStreamCodes } from "../src/index.ts";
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
const frame = (...body: number[]) => new Uint8Array([body.length, 0, 0, 0, ...body]);

describe("when the connection is lost", () => {
  it("fails pending calls with the right outcome and aborts their handlers", async () => {
    const { client, server, caller, near, time } = createHarness();
    let signal: AbortSignal | undefined;
    server.router.handle(bytesMethod("hang"), (_, context) => {
      signal = context.signal;
      return new Promise(() => undefined);
    });
    const sent = rejection(client.call(bytesMethod("hang"), none));
    await time.settle();
    const unsent = rejection(client.call(bytesMethod("hang"), none));
    near.close(7, "going away");
    await time.settle();
    expect(await sent).toMatchObject({
      code: "OCTOPII_RPC_UNAVAILABLE",
      outcome: "unknown",
      method: "hang",
    });
    expect(await unsent).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE", outcome: "failed" });
    expect(signal?.reason).toMatchObject({ status: "CANCELLED" });
    expect(caller.stats()).toMatchObject({
      pendingCalls: 0,
      openStreams: 0,
      queuedBytes: 0,
      callsFailed: 2,
    });
    expect(server.stats()).toMatchObject({ openStreams: 0, queuedBytes: 0 });
  });

  it("rejects later calls and messages immediately and closes promptly", async () => {
    const { client, near, time } = createHarness();
    near.close(0, "maintenance");
    await time.settle();
    const error = await rejection(client.call(bytesMethod("x"), none));
    expect(error).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE", outcome: "failed" });
    expect(String(error)).toMatch(/was closed \(local: maintenance\)/);
    expect(client.notify(bytesOneWay("x"), none)).toBe(false);
    await client.close();
  });

  it("leaves no timer running", async () => {
    const { client, server, near, time } = createHarness();
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    const response = client.call(bytesMethod("echo"), none);
    await time.settle();
    await response;
    expect(time.liveTimers).toBe(2);
    near.close(0, "");
    await time.settle();
    expect(time.liveTimers).toBe(0);
  });

  it("frees a running handler's slot when it settles and discards its result", async () => {
    const { client, server, near, time } = createHarness();
    const gate = Promise.withResolvers<Uint8Array>();
    server.router.handle(bytesMethod("slow"), () => gate.promise);
    const error = rejection(client.call(bytesMethod("slow"), none));
    await time.settle();
    near.close(0, "");
    await time.settle();
    await error;
    expect(server.stats().runningHandlers).toBe(1);
    gate.resolve(none);
    await time.settle();
    expect(server.stats()).toMatchObject({ runningHandlers: 0, lateResults: 1, handlersFailed: 0 });
  });
});

describe("when only the stream is lost", () => {
  it("fails pending calls and opens a new stream for the next call", async () => {
    const { client, server, far, near, time } = createHarness();
    server.router.handle(bytesMethod("hang"), () => new Promise(() => undefined));
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    const pending = rejection(client.call(bytesMethod("hang"), none));
    await time.settle();
    far.streams[0]?.reset(55);
    far.streams[0]?.stop(55);
    await time.settle();
    expect(String(await pending)).toMatch(/code 55/);
    expect(await pending).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE", outcome: "unknown" });
    const next = client.call(bytesMethod("echo"), bytes("again"));
    await time.settle();
    expect(text(await next)).toBe("again");
    expect(near.streams).toHaveLength(2);
  });

  it("fails pending calls after a write error, with outcome 'failed' if unsent", async () => {
    const { client, server, caller, near, time } = createHarness();
    server.router.handle(bytesMethod("hang"), () => new Promise(() => undefined));
    const sent = rejection(client.call(bytesMethod("hang"), none));
    await time.settle();
    const stream = near.streams[0];
    if (stream === undefined) throw new Error("No stream was opened.");
    stream.write = () => {
      throw new Error("over its limit");
    };
    const unsent = rejection(client.call(bytesMethod("hang"), none));
    await time.settle();
    expect(await sent).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE", outcome: "unknown" });
    expect(await unsent).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE", outcome: "failed" });
    expect(String(await unsent)).toMatch(/Failed to write to the stream: over its limit/);
    expect(caller.stats()).toMatchObject({ pendingCalls: 0, openStreams: 0, queuedBytes: 0 });
  });

  it("fails calls promptly if the peer rejects the protocol", async () => {
    const { client, far, time } = createHarness();
    far.onStream = null;
    const error = rejection(client.call(bytesMethod("x"), none));
    await time.settle();
    expect(await error).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE" });
  });

  it("fails only the pending calls if the peer ends its side", async () => {
    const { client, server, near, far, time } = createHarness();
    far.onStream = () => undefined;
    const unsent = rejection(client.call(bytesMethod("x"), none));
    near.streams[0]?.receiveFin();
    await time.settle();
    expect(await unsent).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE", outcome: "failed" });
    far.onStream = (stream) => {
      stream.onReadable = () => stream.end();
    };
    const sent = rejection(client.call(bytesMethod("x"), none));
    await time.settle();
    expect(await sent).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE", outcome: "unknown" });
    server.serve(far);
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    const next = client.call(bytesMethod("echo"), bytes("again"));
    await time.settle();
    expect(text(await next)).toBe("again");
  });
});

describe("close", () => {
  it("lets running handlers finish and rejects new requests with outcome 'failed'", async () => {
    const { client, server, time } = createHarness();
    const gate = Promise.withResolvers<Uint8Array>();
    server.router.handle(bytesMethod("slow"), () => gate.promise);
    const running = client.call(bytesMethod("slow"), none);
    await time.settle();
    const closing = server.close();
    let closed = false;
    void closing.then(() => {
      closed = true;
    });
    const rejected = rejection(client.call(bytesMethod("slow"), none));
    await time.settle();
    expect(await rejected).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE", outcome: "failed" });
    expect(closed).toBe(false);
    gate.resolve(bytes("finished"));
    await time.settle();
    expect(text(await running)).toBe("finished");
    await closing;
    await server.close();
    expect(server.stats()).toMatchObject({ openStreams: 0, runningHandlers: 0 });
  });

  it("aborts handlers at the timeout and notifies their callers", async () => {
    const { client, server, time } = createHarness();
    let signal: AbortSignal | undefined;
    server.router.handle(bytesMethod("hang"), (_, context) => {
      signal = context.signal;
      return new Promise(() => undefined);
    });
    const error = rejection(client.call(bytesMethod("hang"), none));
    await time.settle();
    const closing = server.close({ timeoutMs: 300 });
    await time.advance(299);
    expect(signal?.aborted).toBe(false);
    await time.advance(1);
    await closing;
    expect(await error).toMatchObject({
      code: "OCTOPII_RPC_UNAVAILABLE",
      outcome: "unknown",
      message: "The server closed while the handler was running.",
    });
    expect(signal?.reason).toMatchObject({ status: "UNAVAILABLE" });
    expect(server.stats().openStreams).toBe(0);
  });

  it("closes the endpoint's clients after its handlers finish", async () => {
    const { client, server, caller, near, time } = createHarness();
    caller.serve(near);
    const gate = Promise.withResolvers<void>();
    caller.router.handle(bytesMethod("name"), () => bytes("near"));
    server.router.handle(bytesMethod("call-back"), async (_, context) => {
      const back = server.client(context.connection);
      await gate.promise;
      return back.call(bytesMethod("name"), none);
    });
    const response = client.call(bytesMethod("call-back"), none);
    await time.settle();
    const closing = server.close();
    gate.resolve();
    await time.settle();
    await closing;
    expect(text(await response)).toBe("near");
  });

  it("waits for a client's pending calls and rejects new ones", async () => {
    const { client, server, caller, time } = createHarness();
    const gate = Promise.withResolvers<Uint8Array>();
    server.router.handle(bytesMethod("slow"), () => gate.promise);
    const running = client.call(bytesMethod("slow"), none);
    await time.settle();
    const closing = client.close();
    expect(await rejection(client.call(bytesMethod("slow"), none))).toMatchObject({
      code: "OCTOPII_RPC_UNAVAILABLE",
      outcome: "failed",
    });
    expect(client.notify(bytesOneWay("x"), none)).toBe(false);
    gate.resolve(bytes("done"));
    await time.settle();
    await closing;
    expect(text(await running)).toBe("done");
    await time.settle();
    expect(caller.stats().openStreams).toBe(0);
    expect(server.stats().openStreams).toBe(0);
    expect(time.liveTimers).toBe(0);
  });

  it("cancels a client's pending calls at the timeout and aborts their handlers", async () => {
    const { client, server, time } = createHarness();
    let signal: AbortSignal | undefined;
    server.router.handle(bytesMethod("hang"), (_, context) => {
      signal = context.signal;
      return new Promise(() => undefined);
    });
    const sent = rejection(client.call(bytesMethod("hang"), none));
    await time.settle();
    const unsent = rejection(client.call(bytesMethod("hang"), none));
    await client.close({ timeoutMs: 0 });
    await time.settle();
    expect(await sent).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE", outcome: "unknown" });
    expect(await unsent).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE", outcome: "failed" });
    expect(signal?.reason).toMatchObject({ status: "CANCELLED" });
    expect(server.stats().requestsReceived).toBe(1);
  });

  it("rejects all later calls and streams", async () => {
    const { server, caller, near, far, time } = createHarness();
    await Promise.all([server.close(), caller.close()]);
    expect(await rejection(caller.client(near).call(bytesMethod("x"), none))).toMatchObject({
      code: "OCTOPII_RPC_UNAVAILABLE",
      outcome: "failed",
    });
    const other = createRpc({ clock: time, scheduler: time }).client(near);
    const error = rejection(other.call(bytesMethod("x"), none));
    await time.settle();
    expect(await error).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE" });
    expect(far.streams[0]?.closeError).toMatchObject({ code: rpcStreamCodes.closed });
    expect(await rejection(server.close({ timeoutMs: -1 }))).toMatchObject({
      code: "OCTOPII_INVALID_ARGUMENT",
    });
    await server[Symbol.asyncDispose]();
  });
});

describe("streams of other protocols", () => {
  it("are ignored by acceptStream() and rejected by serve()", async () => {
    const { server, near, far, time } = createHarness();
    const stream = near.openStream("octopii/raft/1");
    await time.settle();
    expect(stream.isClosed).toBe(true);
    far.onStream = null;
    const untouched = near.openStream("octopii/lane/1");
    const end = far.streams.at(-1);
    if (end === undefined) throw new Error("No stream was opened.");
    expect(server.acceptStream(end, far)).toBe(false);
    expect(end.onReadable).toBeNull();
    expect(untouched.isClosed).toBe(false);
  });
});

describe("protocol violations", () => {
  it.each([
    [
      "a frame without a method",
      frame(0x11, 0, 0, 0, 1, 0, 0, 0, 9, 0, 0, 0),
      rpcStreamCodes.malformedFrame,
    ],
    [
      "a method name beyond its frame",
      frame(0x12, 0, 9, 0, 0, 0, 0, 0, 0x61),
      rpcStreamCodes.malformedFrame,
    ],
    [
      "a request without an id",
      frame(0x11, 0, 1, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0x61),
      rpcStreamCodes.malformedFrame,
    ],
    [
      "metadata beyond its frame",
      frame(0x12, 1, 1, 0, 0, 0, 0, 0, 0x61, 9, 0),
      rpcStreamCodes.malformedFrame,
    ],
    ["another version", frame(0x21, 0, 0, 0, 0, 0, 0, 0), rpcStreamCodes.unsupportedVersion],
    ["a huge frame", new Uint8Array([0xff, 0xff, 0xff, 0xff]), rpcStreamCodes.frameTooLarge],
  ])("resets only the offending stream after %s", async (_, bytesSent, code) => {
    const { client, server, near, time, log } = createHarness();
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    const raw = openRawStream(near);
    raw.write(bytesSent);
    await time.settle();
    expect(raw.closeError).toMatchObject({ code });
    expect(log.filter(({ level }) => level === "warn")).toHaveLength(1);
    expect(server.stats()).toMatchObject({
      malformedStreams: 1,
      openStreams: 0,
      requestsReceived: 0,
    });
    const response = client.call(bytesMethod("echo"), bytes("fine"));
    await time.settle();
    expect(text(await response)).toBe("fine");
  });

  it("resets a stream that ends in the middle of a frame", async () => {
    const { near, server, time } = createHarness();
    const raw = openRawStream(near);
    raw.write(new Uint8Array([20, 0, 0]));
    raw.end();
    await time.settle();
    expect(raw.closeError).toMatchObject({ code: rpcStreamCodes.malformedFrame });
    expect(server.stats().malformedStreams).toBe(1);
  });

  it("resets the stream and fails its calls if the server sends a malformed frame", async () => {
    const { client, far, caller, time } = createHarness();
    far.onStream = (stream) => {
      stream.onReadable = () => void stream.write(frame(0x14, 0, 5, 0, 1, 0, 0, 0, 99));
    };
    const error = rejection(client.call(bytesMethod("x"), none));
    await time.settle();
    expect(await error).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE", outcome: "unknown" });
    expect(caller.stats()).toMatchObject({ malformedStreams: 1, pendingCalls: 0, openStreams: 0 });
  });

  it("ignores and counts frames with an unknown type, wrong direction or duplicate ID", async () => {
    const { near, server, time } = createHarness();
    const gate = Promise.withResolvers<Uint8Array>();
    let runs = 0;
    server.router.handle(bytesMethod("a"), () => {
      runs += 1;
      return gate.promise;
    });
    const raw = openRawStream(near);
    const request = frame(0x11, 0, 1, 0, 5, 0, 0, 0, 0xff, 0, 0, 0, 0x61);
    raw.write(request);
    raw.write(request);
    raw.write(frame(0x1f, 0, 0, 0, 1, 0, 0, 0));
    raw.write(frame(0x13, 0, 0, 0, 5, 0, 0, 0));
    raw.write(frame(0x15, 0, 0, 0, 77, 0, 0, 0));
    await time.settle();
    expect(runs).toBe(1);
    expect(server.stats()).toMatchObject({
      requestsReceived: 1,
      ignoredFrames: 3,
      malformedStreams: 0,
    });
    gate.resolve(bytes("k"));
    await time.settle();
    expect([...drainBytes(raw)]).toEqual([9, 0, 0, 0, 0x13, 0, 0, 0, 5, 0, 0, 0, 0x6b]);
  });

  it("responds with UNIMPLEMENTED to a request with an unknown flag", async () => {
    const { near, server, time } = createHarness();
    server.router.handle(bytesMethod("a"), (payload) => payload);
    const raw = openRawStream(near);
    raw.write(frame(0x11, 0x80, 1, 0, 5, 0, 0, 0, 0xff, 0, 0, 0, 0x61));
    await time.settle();
    const response = drainBytes(raw);
    expect([...response.slice(4, 12)]).toEqual([0x14, 2, 12, 0, 5, 0, 0, 0]);
    expect(server.stats()).toMatchObject({ requestsRejected: 1, malformedStreams: 0 });
  });

  it("ignores and counts responses to unknown or unsent calls", async () => {
    const { client, near, far, caller, time } = createHarness();
    const response = (id: number) => frame(0x13, 0, 0, 0, id, 0, 0, 0, 0x6b);
    far.onStream = (stream) => {
      stream.onReadable = () => {
        for (const id of [1, 1, 2, 0]) stream.write(response(id));
      };
    };
    const call = client.call(bytesMethod("x"), none);
    // Call 1 exists but its request is not written yet, so this cannot be its response.
    near.streams[0]?.receive(response(1));
    await time.settle();
    expect(text(await call)).toBe("k");
    expect(caller.stats()).toMatchObject({
      callsSucceeded: 1,
      lateResponses: 1,
      ignoredFrames: 3,
      pendingCalls: 0,
    });
  });

  it("never throws on arbitrary input to either side", async () => {
    const head = fc.tuple(
      fc.constantFrom(0x11, 0x12, 0x13, 0x14, 0x15, 0x16, 0x21),
      fc.nat(3),
      fc.nat(4),
      fc.constant(0),
      fc.nat(3),
    );
    const body = fc.array(fc.constantFrom(0, 1, 0x61, 0xff), { maxLength: 24 });
    const plausible = fc
      .tuple(head, body)
      .map(([fields, rest]) => frame(...fields, 0, 0, 0, ...rest));
    const chunk = fc.oneof(plausible, plausible, fc.uint8Array({ maxLength: 30 }));
    await fc.assert(
      fc.property(fc.array(chunk, { maxLength: 12 }), async (chunks) => {
        const { client, server, caller, near, far, time } = createHarness();
        server.router.handle(bytesMethod("a"), (payload) => payload);
        server.router.onOneWay(bytesOneWay("a"), () => Promise.reject(new Error("on purpose")));
        const raw = openRawStream(near);
        for (const bytesSent of chunks) raw.write(bytesSent);
        await time.settle();
        far.onStream = (stream) => {
          stream.onReadable = () => {
            stream.onReadable = null;
            for (const bytesSent of chunks) stream.write(bytesSent);
          };
        };
        const calls = Promise.allSettled([
          client.call(bytesMethod("x"), none),
          client.call(bytesMethod("y"), none),
        ]);
        await time.settle();
        near.close(0, "");
        await time.settle();
        await calls;
        expect(caller.stats()).toMatchObject({ pendingCalls: 0, openStreams: 0, queuedBytes: 0 });
        expect(server.stats()).toMatchObject({
          openStreams: 0,
          queuedBytes: 0,
          runningHandlers: 0,
        });
      }),
      { numRuns: 150 },
    );
  });
});
