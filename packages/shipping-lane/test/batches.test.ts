import { Readable } from "node:stream";
import { describe, expect, it } from "vitest";
import type { ShippingLaneOptions } from "../src/index.ts";
import { captureError, content, LaneHarness } from "./support/harness.ts";

async function openWithBudget(options: ShippingLaneOptions = {}) {
  const harness = await LaneHarness.open(1, { maxMemoryTotalBytes: 60_000, ...options });
  const connection = await harness.connect();
  const received: string[] = [];
  harness.receiver.onOffer = async (offer) => {
    received.push((await offer.toMemory()).name);
  };
  const send = (name: string, size: number, sendOptions = {}) =>
    captureError(harness.sender.sendBytes(connection, content(size), { name, ...sendOptions }));
  // Holds most of the budget for about five seconds.
  const slow = send("slow", 50_000, { maxBytesPerSecond: 10_000 });
  await harness.world.runFor(500);
  return { harness, connection, received, send, slow };
}

describe("toMemory() at maxMemoryTotalBytes", () => {
  it("waits in order, for longer than noProgressTimeoutMs", async () => {
    const { harness, received, send, slow } = await openWithBudget({ noProgressTimeoutMs: 1_000 });
    const large = send("large", 60_000);
    await harness.world.runFor(500);
    const small = send("small", 1);
    expect(await harness.wait(Promise.all([slow, large, small]))).toEqual([null, null, null]);
    expect(received).toEqual(["slow", "large", "small"]);
  });

  it("lets the next transfer pass when a waiting one is cancelled", async () => {
    const { harness, received, send, slow } = await openWithBudget();
    const controller = new AbortController();
    void send("large", 60_000, { signal: controller.signal });
    await harness.world.runFor(500);
    const small = send("small", 1);
    await harness.world.runFor(500);
    controller.abort();
    await harness.wait(Promise.all([slow, small]));
    expect(await harness.wait(send("whole", 60_000))).toBeNull();
    expect(received).toEqual(["small", "slow", "whole"]);
  });

  it("refuses a stream that outgrows the free memory", async () => {
    const { harness, connection, slow } = await openWithBudget();
    const source = Readable.from([content(20_000)]);
    const sending = harness.sender.sendStream(connection, source, { name: "stream" });
    expect(await harness.wait(captureError(sending))).toMatchObject({ code: "OCTOPII_LANE_BUSY" });
    expect(await harness.wait(slow)).toBeNull();
  });

  it.each([
    ["has waited for handlerTimeoutMs", 60_000],
    ["can never fit", 60_001],
  ])("names the option to the sender of a transfer that %s", async (_name, size) => {
    const { harness, send, slow } = await openWithBudget({ handlerTimeoutMs: 1_000 });
    expect(await harness.wait(send("large", size))).toMatchObject({
      code: "OCTOPII_LANE_BUSY",
      message: expect.stringContaining("raise maxMemoryTotalBytes on the receiver's lane"),
    });
    expect(await harness.wait(slow)).toBeNull();
  });
});

describe("a stream whose source is silent", () => {
  it.each([
    ["sender", 10_000],
    ["receiver", 60_000],
  ])("names the options of both sides if the %s times out", async (_side, noProgressTimeoutMs) => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    async function* stall(): AsyncGenerator<Uint8Array> {
      yield content(1);
      await new Promise(() => undefined);
    }
    const options = { name: "x", noProgressTimeoutMs };
    const sending = harness.sender.sendStream(connection, stall(), options);
    expect(await harness.wait(captureError(sending))).toMatchObject({
      code: "OCTOPII_LANE_INTERRUPTED",
      message: expect.stringMatching(/noProgressTimeoutMs.*both.*maxSendingPerConnection/),
    });
  });
});
