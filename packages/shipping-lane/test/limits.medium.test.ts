import type { Stream } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import { resolveShippingLaneOptions } from "../src/index.ts";
import {
  captureError,
  content,
  fingerprint,
  LaneHarness,
  Pair,
  tampered,
} from "./support/harness.ts";

const MiB = 1024 * 1024;

describe("memory use", () => {
  it("stops sending while the receiver does not accept or read", async () => {
    const pair = await Pair.open(
      { chunkBytes: 64 * 1024 },
      { streamWindowBytes: 256 * 1024, sendBufferBytes: 128 * 1024 },
    );
    const connection = await pair.connect();
    let proceed: () => void = () => undefined;
    pair.receiver.onOffer = async (offer) => {
      // No content is sent before the offer is accepted.
      await new Promise<void>((resolve) => {
        proceed = resolve;
      });
      await offer.toMemory();
    };
    let written = 0;
    const open = connection.openStream.bind(connection);
    connection.openStream = (protocol) => {
      const stream = open(protocol);
      const write = stream.write.bind(stream);
      stream.write = (bytes) => {
        written += bytes.length;
        return write(bytes);
      };
      return stream;
    };
    const sending = pair.sender.sendBytes(connection, content(4 * MiB), { name: "x" });
    await pair.idle();
    expect(written).toBeLessThan(200);
    proceed();
    await pair.settle(sending);
    expect(written).toBeGreaterThan(4 * MiB);

    // Now the receiver accepts the offer and then stops reading.
    written = 0;
    const [server] = pair.accepted;
    if (server === undefined) throw new Error("Nothing was accepted.");
    server.onStream = (stream: Stream) => {
      stream.read();
      const accept = new Uint8Array(13);
      accept.set([9, 0, 0, 0, 2]);
      stream.write(accept);
    };
    const stuck = captureError(pair.sender.sendBytes(connection, content(8 * MiB), { name: "x" }));
    await pair.idle();
    await pair.idle();
    expect(written).toBeLessThan(MiB);
    pair.time.advance(resolveShippingLaneOptions().noProgressTimeoutMs);
    expect(await pair.settle(stuck)).toMatchObject({ code: "OCTOPII_LANE_INTERRUPTED" });
  });
});

describe("a slow disk on the receiver", () => {
  it("applies back-pressure to the sender", async () => {
    const harness = await LaneHarness.open(1, { chunkBytes: 64 * 1024 });
    let isStalled = false;
    harness.receiver.onOffer = async (offer) => {
      const onProgress = (): void => {
        if (isStalled) return;
        isStalled = true;
        harness.disk.stall(20_000);
      };
      await offer.saveTo("/in/x", { onProgress });
    };
    let written = 0;
    const connection = tampered(await harness.connect(), (data) => {
      written += data.length;
      return data;
    });
    const bytes = content(8 * MiB);
    await harness.put("/out/x", bytes);
    let chunksRead = 0;
    harness.a.disk.faults.hook = (operation) => {
      if (operation === "read") chunksRead += 1;
      return null;
    };
    const sending = harness.sender.sendFile(connection, "/out/x");
    await harness.world.runFor(10_000);
    expect(isStalled).toBe(true);
    expect(Math.abs(chunksRead - written / (64 * 1024))).toBeLessThan(3);
    expect(written).toBeLessThan(MiB);
    await harness.wait(sending);
    expect(fingerprint(harness.cached("/in/x"))).toBe(fingerprint(bytes));
  });
});

describe("limits", () => {
  it("queues transfers above the send limit, in order", async () => {
    const pair = await Pair.open({ maxSendingPerConnection: 2 });
    const connection = await pair.connect();
    let running = 0;
    let most = 0;
    const order: string[] = [];
    pair.receiver.onOffer = async (offer) => {
      running += 1;
      most = Math.max(most, running);
      order.push(offer.name);
      await offer.toMemory();
      running -= 1;
    };
    const sending = Array.from({ length: 1_100 }, (_, i) =>
      captureError(
        pair.sender.sendBytes(connection, content(i < 5 ? 100_000 : 1), { name: `${i}` }),
      ),
    );
    const errors = await pair.settle(Promise.all(sending));
    expect(errors.filter((error) => error !== null)).toEqual([]);
    expect(order).toEqual(Array.from({ length: 1_100 }, (_, i) => `${i}`));
    expect(most).toBeLessThanOrEqual(2);
    // The limit applies per connection.
    const other = await pair.connect("other");
    expect(
      await captureError(pair.settle(pair.sender.sendBytes(other, content(10), { name: "o" }))),
    ).toBeNull();
  });

  it("rejects incoming transfers once 128 of a peer wait, and the waiting ones on close", async () => {
    const pair = await Pair.open({ maxSendingPerConnection: 200, maxReceivingPerPeer: 1 });
    const connection = await pair.connect();
    pair.receiver.onOffer = () => new Promise(() => undefined);
    const sending = Array.from({ length: 130 }, () =>
      captureError(pair.sender.sendBytes(connection, content(1), { name: "x" })),
    );
    await pair.idle();
    await pair.settle(pair.receiver.close());
    expect(await pair.settle(Promise.all(sending))).toMatchObject([
      ...Array(129).fill({ code: "OCTOPII_LANE_CLOSED" }),
      { code: "OCTOPII_LANE_BUSY", message: expect.stringContaining("maxReceivingPerPeer") },
    ]);
  });

  it("frees the places of queued incoming transfers that the sender cancels", async () => {
    const pair = await Pair.open({ maxSendingPerConnection: 200, maxReceivingPerPeer: 1 });
    const connection = await pair.connect();
    const names: string[] = [];
    let proceed = (): void => undefined;
    const gate = new Promise<void>((resolve) => {
      proceed = resolve;
    });
    pair.receiver.onOffer = async (offer) => {
      names.push(offer.name);
      await gate;
      await offer.toMemory();
    };
    const send = (name: string, options = {}) =>
      captureError(pair.sender.sendBytes(connection, content(1), { name, ...options }));
    const first = send("first");
    const controller = new AbortController();
    for (let i = 0; i < 128; i += 1) void send("cancelled", { signal: controller.signal });
    await pair.idle();
    controller.abort();
    await pair.idle();
    const last = send("last");
    await pair.idle();
    proceed();
    expect(await pair.settle(Promise.all([first, last]))).toEqual([null, null]);
    expect(names).toEqual(["first", "last"]);
  });

  it("keeps a queued transfer waiting while the one ahead of it makes progress", async () => {
    const harness = await LaneHarness.open(1, {
      maxReceivingPerPeer: 1,
      noProgressTimeoutMs: 1_000,
    });
    const connection = await harness.connect();
    const send = (name: string) =>
      harness.sender.sendBytes(connection, content(50_000), { name, maxBytesPerSecond: 10_000 });
    const [, second] = await harness.wait(Promise.all([send("first"), send("second")]));
    expect(second.durationMs).toBeGreaterThan(9_000);
  });

  it("times out a queued transfer while nothing makes progress", async () => {
    const harness = await LaneHarness.open(1, { maxReceivingPerPeer: 1 });
    const connection = await harness.connect();
    harness.receiver.onOffer = () => new Promise(() => undefined);
    const send = (name: string) =>
      captureError(harness.sender.sendBytes(connection, content(1), { name }));
    const [, second] = await harness.wait(Promise.all([send("first"), send("second")]));
    expect(second).toMatchObject({ code: "OCTOPII_LANE_INTERRUPTED" });
  });

  it("queues incoming transfers above the limits per peer and in total", async () => {
    const pair = await Pair.open({ maxReceivingPerPeer: 2 });
    const first = await pair.connect("first");
    const resolvers: (() => void)[] = [];
    pair.receiver.onOffer = async (offer) => {
      await new Promise<void>((resolve) => resolvers.push(resolve));
      await offer.toMemory();
    };
    const send = (connection: typeof first, name: string) =>
      captureError(pair.sender.sendBytes(connection, content(10), { name }));
    const a = [send(first, "1"), send(first, "2"), send(first, "3")];
    await pair.idle();
    const b: typeof a = [];
    for (const peer of "abcdefg") {
      b.push(send(await pair.connect(peer), peer));
      await pair.idle();
    }
    expect(resolvers).toHaveLength(8);
    expect(pair.receiver.stats()).toMatchObject({ receiving: 8, rejectedStreams: 0 });
    pair.receiver.onOffer = async (offer) => {
      await offer.toMemory();
    };
    for (const resolve of resolvers) resolve();
    expect(await pair.settle(Promise.all([...a, ...b]))).toEqual(Array(10).fill(null));
    expect(await pair.settle(send(first, "6"))).toBeNull();
  });
});
