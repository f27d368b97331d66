import { describe, expect, it } from "vitest";
import { captureError, content, fingerprint, LaneHarness } from "./support/harness.ts";

describe("the rate limit", () => {
  it.each([1_000, 1_000_000])("holds a transfer to %i bytes per second", async (rate) => {
    // At the low rate, one chunk takes much longer than the timeout.
    const harness = await LaneHarness.open(1, { noProgressTimeoutMs: 500 });
    const options = { name: "x", maxBytesPerSecond: rate };
    const { durationMs } = await harness.wait(
      harness.sender.sendBytes(await harness.connect(), content(3 * rate), options),
    );
    expect(durationMs).toBeGreaterThan(2_900);
    expect(durationMs).toBeLessThan(3_300);
  });

  it("of the lane covers all its transfers together", async () => {
    const harness = await LaneHarness.open(1, { maxBytesPerSecond: 100_000 });
    const sending = [await harness.connect(), await harness.connect()].map((connection, i) =>
      harness.sender.sendBytes(connection, content(200_000), { name: `${i}` }),
    );
    for (const { durationMs } of await harness.wait(Promise.all(sending)))
      expect(Math.round(durationMs / 1_000)).toBe(4);
  });

  it("does not delay a cancellation", async () => {
    const harness = await LaneHarness.open(1, { maxBytesPerSecond: 1 });
    const controller = new AbortController();
    const options = { name: "x", signal: controller.signal };
    const sending = harness.sender.sendBytes(await harness.connect(), content(99), options);
    await harness.world.runFor(100);
    const abortedAt = harness.world.now();
    controller.abort("stop");
    expect(await captureError(harness.wait(sending))).toBe("stop");
    expect(harness.world.now()).toBe(abortedAt);
  });
});

describe("the congestion window", () => {
  it("recovers when the path's latency rises", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    await harness.wait(harness.sender.sendBytes(connection, content(10), { name: "near" }));
    harness.world.network.configure({ minDelayMs: 50 });
    const { durationMs } = await harness.wait(
      harness.sender.sendBytes(connection, content(4_000_000), { name: "far" }),
    );
    // The smallest window would take more than 12 s.
    expect(durationMs).toBeLessThan(5_000);
  });

  it("is not held by a transfer whose sink hangs", async () => {
    const harness = await LaneHarness.open();
    harness.receiver.onOffer = async (offer) => {
      await (offer.name === "hung" ? offer.pipeTo(() => new Promise(() => 0)) : offer.toMemory());
    };
    const connection = await harness.connect();
    const bytes = content(3_000_000);
    void captureError(harness.sender.sendBytes(connection, bytes, { name: "hung" }));
    await harness.world.runFor(1_000);
    const result = await harness.wait(harness.sender.sendBytes(connection, bytes, { name: "x" }));
    expect(result.durationMs).toBeLessThan(1_000);
  });
});

describe("a file's read buffers", () => {
  it("are not reused while a slow link still holds their chunks", async () => {
    const harness = await LaneHarness.open(1, { chunkBytes: 1_024 });
    harness.world.network.configure({ bytesPerSecond: 1_000_000 });
    const bytes = content(200_500);
    await harness.put("/out/x", bytes);
    await harness.wait(harness.sender.sendFile(await harness.connect(), "/out/x"));
    expect(fingerprint(harness.cached("/in/x"))).toBe(fingerprint(bytes));
  });
});
