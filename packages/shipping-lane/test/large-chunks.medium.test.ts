import { describe, expect, it } from "vitest";
import { resolveDependencies } from "../src/dependencies.ts";
import type { OnProgress, SendOptions, ShippingLaneOptions } from "../src/index.ts";
import { openFileSource } from "../src/sender/file-source.ts";
import { captureError, content, fingerprint, LaneHarness } from "./support/harness.ts";

const KiB = 1_024;
const MiB = 1_024 * KiB;
const large = content(32 * MiB);

async function setUp(bytes: Uint8Array, options: ShippingLaneOptions = {}) {
  const harness = await LaneHarness.open(1, options);
  await harness.put("/out/x", bytes);
  /** Closes the connection once `limit` bytes have arrived, and returns the reports until then. */
  const sendUntil = async (limit: number, sendOptions: SendOptions = {}) => {
    const connection = await harness.connect();
    const startedAt = harness.world.now();
    const reports: { bytes: number; afterMs: number }[] = [];
    const onProgress: OnProgress = ({ transferredBytes }) => {
      reports.push({ bytes: transferredBytes, afterMs: harness.world.now() - startedAt });
      if (transferredBytes >= limit) connection.close(1, "cut");
    };
    const sending = harness.sender.sendFile(connection, "/out/x", { ...sendOptions, onProgress });
    expect(await harness.wait(captureError(sending))).toMatchObject({
      code: "OCTOPII_LANE_INTERRUPTED",
    });
    await harness.world.runFor(1_000);
    return reports;
  };
  /** Sends the whole of `whole`, and returns the number of resumed bytes. */
  const finish = async (whole: Uint8Array): Promise<number> => {
    await harness.put("/out/y", whole);
    const sending = harness.sender.sendFile(await harness.connect(), "/out/y", { name: "x" });
    const { resumedBytes } = await harness.wait(sending);
    expect(fingerprint(harness.disk.readDurable("/in/x"))).toBe(fingerprint(whole));
    return resumedBytes;
  };
  return { harness, sendUntil, finish };
}

describe("the chunks of a large file", () => {
  it.each([
    ["256 KiB below 32 MiB", 32 * MiB - 1, {}, 256 * KiB],
    ["1 MiB from 32 MiB", 32 * MiB, {}, MiB],
    ["the size of an explicit option", 32 * MiB, { chunkBytes: 256 * KiB }, 256 * KiB],
  ])("have %s", async (_name, size, options, expected) => {
    const { sendUntil } = await setUp(large.subarray(0, size), options);
    expect((await sendUntil(1))[0]?.bytes).toBe(expected);
  });

  it.each([
    ["no rate limit", 0, 125_000],
    ["a lower rate limit", 20_000, 20_000],
  ])("report progress and resume at 1 Mbit/s with %s", async (_name, maxBytesPerSecond, rate) => {
    // One chunk takes much longer than the timeout.
    const { harness, sendUntil, finish } = await setUp(large, { noProgressTimeoutMs: 2_000 });
    harness.world.network.configure({ bytesPerSecond: 125_000 });
    const reports = await sendUntil(2 * MiB, { maxBytesPerSecond });
    expect(reports.map(({ bytes }) => bytes)).toEqual([MiB, 2 * MiB]);
    for (const { bytes, afterMs } of reports) {
      expect((bytes * 1_000) / afterMs).toBeLessThan(rate * 1.01);
      expect((bytes * 1_000) / afterMs).toBeGreaterThan(rate * 0.8);
    }
    const resumed = await sendUntil(3 * MiB, { maxBytesPerSecond });
    expect(resumed.map(({ bytes }) => bytes)).toEqual([MiB, 2 * MiB, 3 * MiB]);
    // Only the third chunk crossed the link.
    expect(resumed[2]?.afterMs).toBeLessThan((1.25 * MiB * 1_000) / rate);
    harness.world.network.configure({ bytesPerSecond: 1e9 });
    expect(await finish(large)).toBe(3 * MiB);
  });

  it.each([
    ["grown to 32 MiB", 4 * MiB, 32 * MiB, 1_280 * KiB],
    ["shrunk below 32 MiB", 32 * MiB, 4 * MiB, MiB],
  ])("resume after the source has %s", async (_name, before, after, cutAt) => {
    const { sendUntil, finish } = await setUp(large.subarray(0, before));
    await sendUntil(cutAt, { maxBytesPerSecond: 1_000_000 });
    expect(await finish(large.subarray(0, after))).toBe(MiB);
  });

  it("are kept for reuse only up to 16 MiB", async () => {
    const { harness } = await setUp(large);
    const { fileSystem, clock, scheduler, random } = harness.a;
    const dependencies = resolveDependencies({ fileSystem, clock, scheduler, random });
    const limits = { signal: new AbortController().signal, timeoutMs: 1_000 };
    const source = await harness.wait(openFileSource({ ...dependencies, ...limits }, "/out/x"));
    // A resumed transfer reads this far ahead of the acknowledgements.
    const buffers: Uint8Array[] = [];
    for (let at = 0; at < 31; at += 1) buffers.push(await harness.wait(source.read(at * MiB, MiB)));
    source.release?.(31 * MiB);
    // The source reuses the oldest buffer that it has kept.
    expect(buffers.indexOf(await harness.wait(source.read(31 * MiB, MiB)))).toBe(31 - 16);
  });
});
