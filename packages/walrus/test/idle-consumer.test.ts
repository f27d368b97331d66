import { describe, expect, it } from "vitest";
import { openWalrus, type Walrus } from "../src/index.ts";
import { follow, rest } from "./support/calls.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const payload = new Uint8Array(1000);
/** Does not fit after twelve short payloads. */
const long = new Uint8Array(4000);

const open = (whenFull: "wait" | "reject", disk = new CrashDisk()): Promise<Walrus> =>
  openWalrus(
    {
      directory: "/log",
      segmentBytes: 4096,
      maxDiskBytes: 4 * 4096,
      whenFull,
      retention: "consumed",
    },
    { fileSystem: disk },
  );

/** Appends twelve entries, consumes a batch of each size, and acknowledges all but the last. */
async function consumeOfTwelve(log: Walrus, ...counts: number[]): Promise<void> {
  for (let i = 0; i < 12; i++) await log.append("a", payload);
  const cursor = log.cursor("a", "worker", { mode: "at-least-once" });
  let handled = 0;
  for (const maxEntries of counts) {
    await cursor.checkpoint(handled);
    const batch = await cursor.consume({ maxEntries });
    handled += batch.length;
  }
}

async function appendLong(log: Walrus): Promise<unknown> {
  const call = follow(log.append("a", long));
  await rest(100);
  return call.outcome;
}

describe("a log that fills up while its consumer is idle", () => {
  it.each(["wait", "reject"] as const)(
    "frees consumed entries for an append that needs the space: %s",
    async (whenFull) => {
      const log = await open(whenFull);
      await consumeOfTwelve(log, 12, 1);
      expect(await appendLong(log)).toBe(13);
      await log.close();
    },
  );

  it("rejects that append if too little was consumed", async () => {
    const log = await open("reject");
    await consumeOfTwelve(log, 1, 1);
    expect(await appendLong(log)).toBe("OCTOPII_WALRUS_FULL");
    await log.close();
  });

  it("keeps the last delivered batch, which may be unprocessed", async () => {
    const log = await open("wait");
    await consumeOfTwelve(log, 7, 5);
    expect(await appendLong(log)).toBe(13);
    expect([log.bounds("a").first, log.cursors("a").get("worker")]).toEqual([8, 8]);
    expect(await log.cursor("a", "worker").consume()).toHaveLength(6);
    await log.close();
  });

  it("frees entries consumed before a reopen", async () => {
    const disk = new CrashDisk();
    const before = await open("wait", disk);
    await consumeOfTwelve(before, 12, 1);
    await before.close();
    const log = await open("wait", disk);
    expect(await appendLong(log)).toBe(13);
    await log.close();
  });
});

describe("a log that has rejected an append", () => {
  it.each(["at-most-once", "at-least-once"] as const)(
    "accepts it once everything is consumed: %s",
    async (mode) => {
      const disk = new CrashDisk();
      const log = await open("reject", disk);
      await log.appendBatch([{ topic: "a", append: [long, long, long, payload] }]);
      expect(await appendLong(log)).toBe("OCTOPII_WALRUS_FULL");
      disk.onIo = () => rest(1);
      const cursor = log.cursor("a", "worker", { mode });
      expect(await cursor.consume()).toHaveLength(4);
      if (mode === "at-least-once") await cursor.checkpoint(4);
      expect(await cursor.consume()).toEqual([]);
      // Neither a rejection nor an empty batch waits for I/O, so a retry loop of the two could
      // starve the truncation.
      expect(await log.append("a", long)).toBe(5);
      await log.close();
    },
  );
});
