import { describe, expect, it, test, vi } from "vitest";
import { type Cursor, openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { rest } from "./support/calls.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const open = (disk: CrashDisk, options: Partial<WalrusOptions> = {}): Promise<Walrus> =>
  openWalrus({ directory: "/log", segmentBytes: 4096, ...options }, { fileSystem: disk });

const topics = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => `a topic with a name of some length ${i}`);

describe("a log in which nothing is dead", () => {
  it.each([
    ["whose segments are mostly checkpoints", 40, 100],
    ["whose checkpoints are longer than a segment", 100, 100],
    ["with a few bytes per topic, each in its own frame", 30, 1],
  ])("%s is not rewritten, even after a reopen", async (_, count, bytes) => {
    const disk = new CrashDisk();
    let log = await open(disk);
    for (const topic of topics(count)) await log.append(topic, new Uint8Array(bytes));
    await rest();
    // Small frames may be merged once. After that, a rewrite gains nothing.
    for (let round = 0; round < 3; round++) {
      const before = log.status();
      await rest();
      expect(log.status()).toMatchObject({
        records: before.records,
        bytes: before.bytes,
        firstSegment: before.firstSegment,
      });
      await log.close();
      log = await open(disk);
      await rest();
    }
    for (const topic of topics(count)) expect(log.count(topic)).toBe(1);
    await log.close();
  });
});

it("retries a segment removal that failed with EMFILE", async () => {
  const disk = new CrashDisk();
  const log = await open(disk);
  const fill = async (): Promise<void> => {
    for (let i = 0; i < 60; i++) await log.append("a", new Uint8Array(200));
  };
  await fill();
  let failures = 0;
  disk.fault = (operation) => {
    if (operation !== "syncDirectory") return null;
    failures++;
    return Object.assign(new Error("EMFILE: too many open files"), { code: "EMFILE" });
  };
  await log.truncateFront("a", 50);
  await rest();
  expect(failures).toBe(1);
  disk.fault = null;
  await fill();
  await rest();
  expect(log.status()).toMatchObject({ state: "open", firstSegment: expect.any(Number) });
  expect(log.status().firstSegment).toBeGreaterThan(2);
  await log.close();
  const again = await open(disk, { verifyOnOpen: "all" });
  expect(again.bounds("a")).toEqual({ first: 50, next: 121 });
  await again.close();
});

describe("an idle topic", () => {
  it("does not pin the space of other topics' truncated entries", async () => {
    const log = await open(new CrashDisk());
    await log.append("idle", new Uint8Array(10));
    for (let i = 1; i <= 400; i++) {
      await log.append("busy", new Uint8Array(200));
      await log.truncateFront("busy", Math.max(1, i - 5));
    }
    await rest();
    expect(log.status().bytes).toBeLessThan(8 * 4096);
    expect((await log.read("idle", 1)).length).toBe(1);
    await log.close();
  });

  it("does not pin the space of cursor records", async () => {
    const log = await open(new CrashDisk());
    for (let i = 0; i < 10; i++) await log.append("idle", new Uint8Array(10));
    const cursor = log.cursor("idle", "reader", { mode: "at-most-once" });
    for (let i = 0; i < 1_000; i++) {
      await cursor.seek((i % 9) + 1);
    }
    await rest();
    expect(log.status().bytes).toBeLessThan(8 * 4096);
    await log.close();
  });
});

describe("many topics in the oldest segment", () => {
  const wasteful = async (): Promise<{ log: Walrus; disk: CrashDisk }> => {
    const disk = new CrashDisk();
    const log = await open(disk, { segmentBytes: 256 * 1024 });
    await log.appendBatch(topics(500).map((topic) => ({ topic, append: [new Uint8Array(50)] })));
    const big = Array.from({ length: 25 }, () => new Uint8Array(9_000));
    for (let i = 0; i < 8; i++) await log.appendBatch([{ topic: "busy", append: big }]);
    return { log, disk };
  };

  it("are rewritten together, in a few fsyncs", async () => {
    const { log } = await wasteful();
    const before = log.status().syncs;
    await log.truncateFront("busy", 200);
    await rest();
    expect(log.status().firstSegment).toBeGreaterThan(1);
    expect(log.status().syncs - before).toBeLessThan(20);
    for (const topic of topics(500)) expect(log.count(topic)).toBe(1);
    await log.close();
  });

  it("do not delay close()", async () => {
    const { log, disk } = await wasteful();
    await log.truncateFront("busy", 200);
    const before = log.status().syncs;
    await log.close();
    expect(log.status().syncs - before).toBeLessThan(5);
    const again = await open(disk, { segmentBytes: 256 * 1024 });
    for (const topic of topics(500)) expect(again.count(topic)).toBe(1);
    await again.close();
  });

  it("cause no unhandled rejection when the disk fails during the rewrite", async () => {
    const { log, disk } = await wasteful();
    await log.truncateFront("busy", 200);
    disk.failWrites();
    const failed = log.append("other", new Uint8Array(1)).catch((error: unknown) => error);
    await rest();
    expect(await failed).toMatchObject({ code: "OCTOPII_WALRUS_IO_FAILED" });
    await log.close();
  });
});

test("does not count rewrites against maxQueuedBytes for a sequential writer", async () => {
  const disk = new CrashDisk();
  const log = await open(disk, {
    segmentBytes: 256 * 1024,
    maxRecordBytes: 16_384,
    maxQueuedBytes: 65_536,
  });
  for (let i = 0; i < 12; i++) await log.append("slow", new Uint8Array(16_000));
  disk.onIo = () => rest(1);
  let most = 0;
  for (let i = 0; i < 200; i++) {
    const appended = log.append("busy", new Uint8Array(8_000));
    most = Math.max(most, log.status().queuedBytes);
    await appended;
    if (i % 10 === 0) await log.truncateFront("busy", log.bounds("busy").next);
  }
  // Guard against a vacuous test: the rewrite must have overlapped the appends.
  expect(most).toBeGreaterThan(65_536);
  expect(log.status().firstSegment).toBeGreaterThan(1);
  await log.close();
});

describe("a full log", () => {
  const segmentBytes = 65_536;
  const appendTo = async (log: Walrus, topic: string): Promise<string> =>
    log.append(topic, new Uint8Array(1000)).then(
      () => "taken",
      (error: { code: string }) => error.code,
    );

  it.each([
    ["an idle topic has an entry before the truncated ones", 1_000_000, 0.2],
    ["the truncated entries are interleaved with live ones", 3, 1],
  ])("frees space when %s", async (_, every, part) => {
    const log = await open(new CrashDisk(), { segmentBytes, maxDiskBytes: 16 * segmentBytes });
    let count = 0;
    while ((await appendTo(log, count % every === 0 ? "idle" : "busy")) === "taken") count++;
    expect(await appendTo(log, "idle")).toBe("OCTOPII_WALRUS_FULL");
    const truncated = every === 3 ? "idle" : "busy";
    await log.truncateFront(truncated, Math.floor(log.count(truncated) * part) + 1);
    await rest(1000);
    expect(await appendTo(log, "busy")).toBe("taken");
    const { records } = log.status();
    await rest();
    expect(log.status().records).toBe(records);
    await log.close();
  });
});

it("retries reclaiming in a full log without waiting for a new segment", async () => {
  const disk = new CrashDisk();
  const log = await open(disk, { maxDiskBytes: 4 * 4096 });
  const append = (): Promise<number> => log.append("a", new Uint8Array(500));
  const fill = async (): Promise<never> => {
    for (;;) await append();
  };
  await expect(fill()).rejects.toMatchObject({ code: "OCTOPII_WALRUS_FULL" });
  const rename = vi
    .spyOn(disk, "rename")
    .mockRejectedValue(Object.assign(new Error("EBUSY"), { code: "EBUSY" }));
  await log.truncateFront("a", log.bounds("a").next);
  await rest();
  rename.mockRestore();
  expect(await append()).toBeGreaterThan(0);
  await log.close();
});

it.each(["reject", "evict"] as const)(
  "keeps reclaiming after a rename succeeds but reports an error: %s",
  async (whenFull) => {
    const disk = new CrashDisk();
    const onDisk = (): number =>
      [...disk.files().values()].reduce((sum, { length }) => sum + length, 0);
    const log = await open(disk, { maxDiskBytes: 4 * 4096, whenFull, preallocateBytes: 0 });
    const rename = disk.rename.bind(disk);
    let lost = 0;
    vi.spyOn(disk, "rename").mockImplementation(async (from, to) => {
      await rename(from, to);
      if (to.endsWith(".tmp") && ++lost % 3 === 1)
        throw Object.assign(new Error("EIO"), { code: "EIO" });
    });
    let taken = 0;
    for (let i = 0; i < 100; i++) {
      taken += await log.append("a", new Uint8Array(500)).then(
        () => 1,
        () => 0,
      );
      await log.truncateFront("a", log.bounds("a").next);
      await rest(5);
    }
    expect(lost).toBeGreaterThan(3);
    expect(taken).toBeGreaterThan(95);
    await rest();
    expect(onDisk()).toBeLessThan(3 * 4096);
    await log.close();
  },
);

describe("a full log with retention consumed", () => {
  const options = { maxDiskBytes: 4 * 4096, retention: "consumed" } as const;
  const append = async (log: Walrus): Promise<string> =>
    log.append("a", new Uint8Array(500)).then(
      () => "taken",
      (error: { code: string }) => error.code,
    );
  const fill = async (log: Walrus): Promise<void> => {
    while ((await append(log)) === "taken");
  };
  /** Consumes until the cursor returns an empty batch. */
  const consumeAll = async (cursor: Cursor): Promise<void> => {
    for (let batch = await cursor.consume(); batch.length > 0; batch = await cursor.consume())
      await cursor.checkpoint(Math.max(...batch.map(({ index }) => index)));
    await rest();
  };

  it("frees space once an at-least-once cursor has passed everything", async () => {
    const log = await open(new CrashDisk(), options);
    await fill(log);
    await consumeAll(log.cursor("a", "reader", { mode: "at-least-once" }));
    expect(await append(log)).toBe("taken");
    await log.close();
  });

  it("frees space once the only lagging cursor is dropped", async () => {
    const log = await open(new CrashDisk(), options);
    await log.cursor("a", "gone").seek(1);
    await fill(log);
    await consumeAll(log.cursor("a", "reader", { mode: "at-most-once" }));
    expect(await append(log)).toBe("OCTOPII_WALRUS_FULL");
    await log.dropCursor("a", "gone");
    await rest();
    expect(await append(log)).toBe("taken");
    // A topic without cursors keeps its entries.
    await log.dropCursor("a", "reader");
    await rest();
    expect(log.count("a")).toBeGreaterThan(0);
    await log.close();
  });

  it("frees entries that were consumed but not dropped before a restart", async () => {
    const disk = new CrashDisk();
    const before = await open(disk, { ...options, retention: "manual" });
    await fill(before);
    await consumeAll(before.cursor("a", "reader", { mode: "at-most-once" }));
    await before.close();
    const log = await open(disk, options);
    expect(await append(log)).toBe("taken");
    await log.close();
  });
});

it("evicts even when the queue is full and smaller than the eviction batch", async () => {
  const disk = new CrashDisk();
  const segmentBytes = 16_384;
  const log = await open(disk, {
    segmentBytes,
    maxDiskBytes: 4 * segmentBytes,
    whenFull: "evict",
    maxRecordBytes: 500,
    maxQueuedBytes: 1500,
  });
  for (let topic = 0; topic < 100; topic++) await log.append(`${topic}`, new Uint8Array(10));
  disk.onIo = () => new Promise((resolve) => setImmediate(resolve));
  for (let i = 0; i < 200; i++)
    await Promise.allSettled(
      Array.from({ length: 10 }, () => log.append("busy", new Uint8Array(400))),
    );
  await rest();
  expect(log.status().bytes).toBeLessThan(6 * segmentBytes);
  await log.close();
});

it("bounds an evicting log under back-to-back writes larger than a segment", async () => {
  const disk = new CrashDisk();
  const log = await open(disk, { maxDiskBytes: 4 * 4096, whenFull: "evict", sync: "never" });
  disk.onIo = () => new Promise((resolve) => setImmediate(resolve));
  const batch = { topic: "a", append: Array.from({ length: 20 }, () => new Uint8Array(10_000)) };
  let most = 0;
  const writer = async (): Promise<void> => {
    for (let i = 0; i < 60; i++) {
      await log.appendBatch([batch]);
      most = Math.max(most, log.status().bytes);
    }
  };
  const first = writer();
  await new Promise((resolve) => setImmediate(resolve));
  await Promise.all([first, writer()]);
  // More is written while the truncation is made durable and the files are removed.
  expect(most).toBeLessThan(8 * 200_000);
  await log.close();
});
