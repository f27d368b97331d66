import { describe, expect, it, vi } from "vitest";
import { cborCodec, defineOneWay } from "../src/index.ts";
import { bytesMethod, bytesOneWay } from "./support/bytes-method.ts";
import { createHarness } from "./support/harness.ts";
import { blobs, read } from "./support/streaming.ts";

const listValues = (bytes: Uint8Array): string => [...new Set(bytes)].join();

describe.each([10, 20_000, 100_000])("a reused buffer of %i bytes", (size) => {
  const buffer = Buffer.alloc(size);

  it("does not change the request of an aborted call", async () => {
    const { client, server, time } = createHarness();
    const received: string[] = [];
    server.router.handle(bytesMethod("store"), (payload) => {
      received.push(listValues(payload));
      return payload;
    });
    const controller = new AbortController();
    const call = client.call(bytesMethod("store"), buffer.fill(1), { signal: controller.signal });
    // The request reaches the transport in a microtask.
    await Promise.resolve();
    controller.abort(new Error("aborted"));
    await expect(call).rejects.toThrow("aborted");
    buffer.fill(2);
    await time.settle();
    expect(received).toEqual(["1"]);
  });

  it("does not change the request of a call that has timed out", async () => {
    const { client, server, time } = createHarness();
    const received: Uint8Array[] = [];
    server.router.handle(bytesMethod("store"), (payload) => {
      received.push(payload);
      return payload;
    });
    const delayed: (() => void)[] = [];
    const delay = vi.spyOn(time, "deliver").mockImplementation((one) => void delayed.push(one));
    const call = client.call(bytesMethod("store"), buffer.fill(1), { timeoutMs: 100 });
    const failure = call.catch((error: unknown) => error);
    await time.advance(200);
    expect(await failure).toMatchObject({ status: "DEADLINE_EXCEEDED" });
    expect(received).toEqual([]);
    buffer.fill(2);
    delay.mockRestore();
    for (const one of delayed) time.deliver(one);
    await time.settle();
    expect(received.map(listValues)).toEqual(["1"]);
  });

  it("does not change one-way messages, whether the caller or a codec reuses it", async () => {
    const { client, server, time } = createHarness();
    const received: string[] = [];
    server.router.onOneWay(bytesOneWay("note"), (bytes) => void received.push(listValues(bytes)));
    const codec = { ...cborCodec<number>(), encode: (value: number) => buffer.fill(value) };
    client.notify(bytesOneWay("note"), buffer.fill(1));
    for (const value of [2, 3]) client.notify(defineOneWay("note", codec), value);
    await time.settle();
    expect(received).toEqual(["1", "2", "3"]);
  });

  it("does not change a handler's earlier responses", async () => {
    const { client, server, time } = createHarness();
    server.router.handle(bytesMethod("fill"), (payload) => buffer.fill(payload));
    const calls = [1, 2].map((value) => client.call(bytesMethod("fill"), Uint8Array.of(value)));
    await time.settle();
    expect((await Promise.all(calls)).map(listValues)).toEqual(["1", "2"]);
  });

  it("does not change the messages of a stream, in either direction", async () => {
    const { client, server, time } = createHarness();
    server.router.handleStream(blobs, async function* (requests) {
      const response = Buffer.alloc(size);
      for await (const request of requests) yield response.fill(request);
    });
    function* generate(): Generator<Uint8Array> {
      for (const value of [1, 2, 3]) yield buffer.fill(value);
    }
    const reading = read(client.stream(blobs, generate()));
    await time.settle();
    expect(reading.messages.map(listValues)).toEqual(["1", "2", "3"]);
  });
});
