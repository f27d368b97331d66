import { describe, expect, it, test } from "vitest";
import { openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { follow, rest } from "./support/calls.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const segmentBytes = 4096;
const modes = ["wait", "reject"] as const;
/** Almost a segment of entries that are never truncated. */
const kept = { topic: "kept", append: Array.from({ length: 3 }, () => new Uint8Array(1200)) };

const open = (options: Partial<WalrusOptions> = {}, disk = new CrashDisk()): Promise<Walrus> =>
  openWalrus(
    {
      directory: "/log",
      segmentBytes,
      maxDiskBytes: 4 * segmentBytes,
      whenFull: "wait",
      ...options,
    },
    { fileSystem: disk },
  );

/** Appends until a call is rejected or blocks. */
async function fill(log: Walrus, bytes = 500): Promise<{ outcome: unknown }> {
  for (;;) {
    const call = follow(log.append("a", new Uint8Array(bytes)));
    await rest(20);
    if (typeof call.outcome !== "number") return call;
  }
}

const truncateAll = (log: Walrus, topic = "a"): Promise<void> =>
  log.truncateFront(topic, log.bounds(topic).next);

describe("an append that finds the log full", () => {
  describe.each(modes)("%s", (whenFull) => {
    it.each([500, 5])(
      "gets the space of a few truncated segments after many live ones: %i-byte entries",
      async (bytes) => {
        const log = await open({ whenFull, maxDiskBytes: 64 * segmentBytes });
        while (log.status().bytes < 61 * segmentBytes) await log.appendBatch([kept]);
        const full = await fill(log, bytes);
        await truncateAll(log);
        await rest(1000);
        expect(typeof full.outcome).toBe(whenFull === "wait" ? "number" : "string");
        expect((await log.appendBatch([kept]))[0]).toMatchObject({ first: log.count("kept") - 2 });
        await log.close();
      },
    );

    it("gets that space after a reopen", async () => {
      const disk = new CrashDisk();
      const options = { whenFull, maxDiskBytes: 64 * segmentBytes };
      let log = await open(options, disk);
      while (log.status().bytes < 61 * segmentBytes) await log.appendBatch([kept]);
      await fill(log);
      await truncateAll(log);
      await log.close();
      log = await open(options, disk);
      expect((await log.appendBatch([kept]))[0]).toMatchObject({ first: log.count("kept") - 2 });
      await log.close();
    });

    it.each([false, true])(
      "gets the space of long entries truncated beside short ones (reopened: %s)",
      async (isReopened) => {
        const disk = new CrashDisk();
        const options = { whenFull, segmentBytes: 65_536, maxDiskBytes: 16 * 65_536 };
        let log = await open(options, disk);
        const entries = [
          new Uint8Array(20_000),
          ...Array.from({ length: 19 }, () => new Uint8Array(1)),
        ];
        for (let topic = 0; topic < 49; topic++)
          await log.appendBatch([{ topic: `t${topic}`, append: entries }]);
        for (const topic of log.topics()) await log.truncateFront(topic, 2);
        if (isReopened) {
          await log.close();
          log = await open(options, disk);
        }
        const next = follow(log.appendBatch([{ topic: "next", append: [new Uint8Array(60_000)] }]));
        await rest(1000);
        expect(next.outcome).toEqual([{ first: 1, next: 2 }]);
        expect(log.topics().map((topic) => log.count(topic))).toEqual([...Array(49).fill(19), 1]);
        await log.close();
      },
    );

    it("gets a segment of dead bytes in a short log after a smaller truncation", async () => {
      const log = await open({ whenFull, segmentBytes: 65_536, maxDiskBytes: 8 * 65_536 });
      while (log.status().bytes < 7.2 * 65_536) await log.append("kept", new Uint8Array(500));
      const full = await fill(log);
      expect(log.count("a") * 600).toBeLessThan(65_536);
      await truncateAll(log);
      await rest(1000);
      expect(typeof full.outcome).toBe(whenFull === "wait" ? "number" : "string");
      expect(await log.append("kept", new Uint8Array(500))).toBe(log.count("kept"));
      await log.close();
    });

    it("gets the space of an oversized active segment with no live entries", async () => {
      const disk = new CrashDisk();
      let log = await open({ whenFull }, disk);
      disk.onIo = () => rest(2);
      // Appends made during the first write share one write, and so one segment, with their
      // truncation.
      const calls = [log.append("a", new Uint8Array(10))];
      await rest(1);
      for (let i = 0; i < 15; i++) calls.push(log.append("a", new Uint8Array(1000)));
      await Promise.all([...calls, truncateAll(log)]);
      await rest();
      expect(log.status()).toMatchObject({ segments: 1, liveBytes: 0 });
      await log.close();
      log = await open({ whenFull }, disk);
      expect(await log.append("a", new Uint8Array(1000))).toBe(17);
      await rest();
      expect(log.status().bytes).toBeLessThan(segmentBytes);
      await log.close();
    });
  });

  it("fails with the cause if a corrupt entry blocks reclaiming, until it is truncated", async () => {
    const disk = new CrashDisk();
    const log = await open({ maxDiskBytes: 8 * segmentBytes }, disk);
    await log.append("idle", new Uint8Array(50).fill(7));
    const waiting = await fill(log);
    for (const [path, bytes] of disk.files()) {
      const at = Buffer.from(bytes).indexOf(Buffer.alloc(50, 7));
      if (at >= 0) disk.overwrite(path, at, 8);
    }
    await truncateAll(log);
    await rest();
    expect(waiting.outcome).toBe("OCTOPII_WALRUS_FULL");
    const again = log.append("a", new Uint8Array(500));
    await expect(again).rejects.toMatchObject({
      cause: { code: "OCTOPII_WALRUS_CORRUPT" },
      message: expect.stringContaining("corrupt"),
    });
    await truncateAll(log, "idle");
    expect(await log.append("a", new Uint8Array(500))).toBeGreaterThan(0);
    await log.close();
  });

  it("is not written after an abort, even if the same abort freed its way", async () => {
    const log = await open();
    while (log.status().bytes < 4 * segmentBytes - 1000) await log.append("a", new Uint8Array(500));
    const abortable = new AbortController();
    const { signal } = abortable;
    const calls = [2000, 1].map((bytes) =>
      follow(log.append("b", new Uint8Array(bytes), { signal })),
    );
    await rest();
    expect(calls.map(({ outcome }) => outcome)).toEqual([null, null]);
    abortable.abort(new Error("enough"));
    await rest();
    expect(calls.map(({ outcome }) => outcome)).toEqual(["enough", "enough"]);
    expect(log.count("b")).toBe(0);
    await log.close();
  });
});

describe("sync() while appends wait for space", () => {
  const waiting = async (disk = new CrashDisk()) => {
    const log = await open({ sync: "never" }, disk);
    const append = await fill(log);
    const sync = follow(log.sync().then(() => `synced, and the append: ${append.outcome}`));
    await rest();
    expect([append.outcome, sync.outcome]).toEqual([null, null]);
    return { log, append, sync };
  };

  it("waits for them but not for later ones", async () => {
    const { log, append, sync } = await waiting();
    const later = Array.from({ length: 14 }, () => follow(log.append("a", new Uint8Array(1500))));
    await truncateAll(log);
    await rest();
    expect(sync.outcome).toBe(`synced, and the append: ${append.outcome}`);
    expect(typeof append.outcome).toBe("number");
    expect(later.at(-1)?.outcome).toBe(null);
    await log.close();
  });

  it("resolves when close() rejects them, and rejects when the log is poisoned", async () => {
    const closed = await waiting();
    await closed.log.close();
    expect(closed.sync.outcome).toBe("synced, and the append: OCTOPII_WALRUS_CLOSED");
    const disk = new CrashDisk();
    const failed = await waiting(disk);
    disk.failWrites();
    await expect(truncateAll(failed.log)).rejects.toMatchObject({
      code: "OCTOPII_WALRUS_IO_FAILED",
    });
    await rest();
    expect(failed.sync.outcome).toBe("OCTOPII_WALRUS_IO_FAILED");
    await failed.log.close().catch(() => undefined);
  });
});

test("bounds how far cursor records exceed the limit", async () => {
  const maxDiskBytes = 32 * segmentBytes;
  const log = await open({ maxDiskBytes, sync: "never" });
  const batch = [{ topic: "a", append: Array.from({ length: 10 }, () => new Uint8Array(50)) }];
  while (log.status().bytes < maxDiskBytes - 1000) await log.appendBatch(batch);
  const reader = log.cursor("a", "reader", { mode: "at-most-once" });
  let most = 0;
  for (let i = 0; i < 3000; i++) {
    await reader.seek(1 + (i % 500));
    most = Math.max(most, log.status().bytes);
  }
  // A sixteenth, plus what is written while it is reclaimed.
  expect(most).toBeLessThan(maxDiskBytes * (1 + 1 / 16) + 3 * segmentBytes);
  await log.close();
});

test("stays within its disk limit when a file cannot be removed", async () => {
  const disk = new CrashDisk();
  const log = await open({ preallocateBytes: 0 }, disk);
  const onDisk = (): number =>
    [...disk.files().values()].reduce((sum, { length }) => sum + length, 0);
  disk.fault = (operation) =>
    operation === "remove" ? Object.assign(new Error("EPERM"), { code: "EPERM" }) : null;
  let rejection: unknown = null;
  for (let i = 0; i < 200 && rejection === null; i++) {
    await log.append("a", new Uint8Array(500)).catch((error: unknown) => {
      rejection = error;
    });
    await truncateAll(log);
  }
  expect(rejection).toMatchObject({ code: "OCTOPII_WALRUS_FULL", cause: { code: "EPERM" } });
  expect(onDisk()).toBeLessThan(6 * segmentBytes);
  disk.fault = null;
  expect(await log.append("a", new Uint8Array(500))).toBeGreaterThan(0);
  await rest();
  expect(onDisk()).toBeLessThan(2 * segmentBytes);
  await log.close();
});
