import { describe, expect, test } from "vitest";
import { openWalrus } from "../src/index.ts";
import { resolveWalrusOptions, type WalrusOptions } from "../src/options.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const directory = "/log";

test.each([
  [{ maxDiskBytes: 16_384 }, { segmentBytes: 4_096 }],
  [{ maxDiskBytes: 1_000_003 }, { segmentBytes: 250_000 }],
  [{ maxDiskBytes: 2 ** 40 }, { segmentBytes: 2 ** 26 }],
  [{ maxQueuedBytes: 10_512 }, { maxRecordBytes: 10_000 }],
])("adapts the defaults to %j", (options, derived) => {
  expect(resolveWalrusOptions({ directory, ...options })).toMatchObject({ ...options, ...derived });
});

test.each([
  [{ maxDiskBytes: 16_383 }, "maxDiskBytes must be at least 16384"],
  [{ maxDiskBytes: 20_000, segmentBytes: 8_000 }, "maxDiskBytes must be at least 32000"],
  [{ maxQueuedBytes: 1_000, maxRecordBytes: 1_000 }, "maxQueuedBytes must be at least"],
])("rejects %j", (options, problem) => {
  expect(() => resolveWalrusOptions({ directory, ...options })).toThrow(problem);
});

describe.each(["reject", "wait", "evict"] as const)("a small maxDiskBytes with %s", (whenFull) => {
  const limited = { maxDiskBytes: 50_001, whenFull };
  const payload = new Uint8Array(2_000);

  test.each([
    ["the same limit", limited, 10],
    ["no limit, and one segment above the new limit", {}, 60],
  ])("holds after reopening a log that had %s", async (_name, before, count) => {
    const fileSystem = new CrashDisk();
    const open = (options: Partial<WalrusOptions>) =>
      openWalrus({ ...options, directory, preallocateBytes: 0 }, { fileSystem });
    const first = await open(before);
    for (let i = 0; i < count; i++) await first.append("a", payload);
    await first.close();
    await using log = await open(limited);
    expect(log.count("a")).toBe(count);
    for (let i = 0; i < 60; i++) {
      if (whenFull !== "evict") await log.truncateFront("a", log.bounds("a").next - 2);
      await log.append("a", payload);
    }
    expect(await log.read("a", count + 59)).toHaveLength(2);
    expect(log.status().bytes).toBeLessThan(1.25 * limited.maxDiskBytes);
  });
});
