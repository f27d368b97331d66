import { describe, expect, it } from "vitest";
import { openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { rest } from "./support/calls.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const segmentBytes = 65_536;
const topics = Array.from({ length: 48 }, (_, topic) => `t${topic}`);
const evicting = { maxDiskBytes: 16 * segmentBytes, whenFull: "evict" } as const;

const open = (disk: CrashDisk, options: Partial<WalrusOptions>): Promise<Walrus> =>
  openWalrus({ directory: "/log", segmentBytes, ...options }, { fileSystem: disk });

/**
 * Returns a reopened log of almost 16 segments, with no index in memory. Each topic has one long
 * entry and 19 short ones.
 */
async function reopened(disk: CrashDisk, options: Partial<WalrusOptions>): Promise<Walrus> {
  const log = await open(disk, options);
  const append = [new Uint8Array(20_000), ...Array.from({ length: 19 }, () => new Uint8Array(1))];
  for (const topic of topics) await log.appendBatch([{ topic, append }]);
  await log.close();
  return open(disk, options);
}

describe("a reopened log whose long entries were truncated beside short ones", () => {
  it.each([
    ["without a limit", {}],
    ["with eviction", evicting],
  ])("shrinks to about twice its live size and keeps all live entries: %s", async (_, options) => {
    const log = await reopened(new CrashDisk(), options);
    for (const topic of topics) await log.truncateFront(topic, 2);
    await rest(1000);
    expect(log.status().bytes).toBeLessThan(4 * segmentBytes);
    expect(topics.map((topic) => log.count(topic))).toEqual(topics.map(() => 19));
    await log.close();
  });

  it("evicts nothing live when it reaches its limit in the same batch", async () => {
    const log = await reopened(new CrashDisk(), evicting);
    const operations = topics.map((topic) => ({ topic, truncateFront: 2 }));
    await log.appendBatch([...operations, { topic: "next", append: [new Uint8Array(60_000)] }]);
    await rest(1000);
    expect(topics.map((topic) => log.count(topic))).toEqual(topics.map(() => 19));
    expect(log.status().bytes).toBeLessThan(5 * segmentBytes);
    await log.close();
  });

  it("still evicts when a corrupt index prevents a recount", async () => {
    const disk = new CrashDisk();
    const log = await reopened(disk, evicting);
    const length = Buffer.from(new Uint32Array([20_000]).buffer);
    for (const [path, bytes] of disk.files()) {
      const at = Buffer.from(bytes).lastIndexOf(length);
      if (at >= 0) disk.overwrite(path, at, 1);
    }
    for (const topic of topics) await log.truncateFront(topic, 2);
    for (let i = 0; i < 48; i++) await log.append("next", new Uint8Array(20_000));
    await rest(1000);
    expect(log.status().bytes).toBeLessThan(17 * segmentBytes);
    await log.close();
  });
});
