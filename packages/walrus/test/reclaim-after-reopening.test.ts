import { describe, expect, it } from "vitest";
import { openWalrus, type Walrus, type WalrusOptions } from "../src/index.js";
import { rest } from "./support/calls.js";
import { CrashDisk } from "./support/crash-disk.js";

const segmentBytes = 65_536;
const topics = Array.from({ length: 48 }, (_, topic) => `t${topic}`);
const evicting = { maxDiskBytes: 16 * segmentBytes, whenFull: "evict" } as const;

const open = (disk: CrashDisk, options: Partial<WalrusOptions>): Promise<Walrus> =>
  openWalrus({ directory: "/log", segmentBytes, ...options }, { fileSystem: disk });

/** Nearly sixteen segments, opened anew: of each topic one long entry and 19 short ones, whose lengths only the segments have. */
async function reopened(disk: CrashDisk, options: Partial<WalrusOptions>): Promise<Walrus> {
  const log = await open(disk, options);
  const append = [new Uint8Array(20_000), ...Array.from({ length: 19 }, () => new Uint8Array(1))];
  for (const topic of topics) await log.appendBatch([{ topic, append }]);
  await log.close();
  return open(disk, options);
}

describe("a log that was opened anew, of which the long entries were truncated beside short ones", () => {
  it.each([
    ["without a limit", {}],
    ["that evicts", evicting],
  ])(
    "%s, is soon at most about twice as long as what is live, and has all of that",
    async (_, options) => {
      const log = await reopened(new CrashDisk(), options);
      for (const topic of topics) await log.truncateFront(topic, 2);
      await rest(1000);
      expect(log.status().bytes).toBeLessThan(4 * segmentBytes);
      expect(topics.map((topic) => log.count(topic))).toEqual(topics.map(() => 19));
      await log.close();
    },
  );

  it("evicts nothing that is live when it comes to its limit in the same moment", async () => {
    const log = await reopened(new CrashDisk(), evicting);
    const operations = topics.map((topic) => ({ topic, truncateFront: 2 }));
    await log.appendBatch([...operations, { topic: "next", append: [new Uint8Array(60_000)] }]);
    await rest(1000);
    expect(topics.map((topic) => log.count(topic))).toEqual(topics.map(() => 19));
    expect(log.status().bytes).toBeLessThan(5 * segmentBytes);
    await log.close();
  });

  it("evicts all the same where a corrupt index keeps it from counting", async () => {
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
