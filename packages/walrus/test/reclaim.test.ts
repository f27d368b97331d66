import { describe, expect, it, test, vi } from "vitest";
import { type Cursor, openWalrus, type Walrus, type WalrusOptions } from "../src/index.js";
import { rest } from "./support/calls.js";
import { CrashDisk } from "./support/crash-disk.js";

const open = (disk: CrashDisk, options: Partial<WalrusOptions> = {}): Promise<Walrus> =>
  openWalrus({ directory: "/log", segmentBytes: 4096, ...options }, { fileSystem: disk });

const topics = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => `a topic with a name of some length ${i}`);

describe("a log in which nothing is dead", () => {
  it.each([
    ["in which heads are most of each segment", 40, 100],
    ["whose heads are longer than a segment", 100, 100],
    ["of a few bytes per topic, each in a frame of its own", 30, 1],
  ])("%s is left as it is, also when it is opened again", async (_, count, bytes) => {
    const disk = new CrashDisk();
    let log = await open(disk);
    for (const topic of topics(count)) await log.append(topic, new Uint8Array(bytes));
    await rest();
    // Frames of their own may be made one; after that there is nothing to gain.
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

it("a log that is short of descriptors while it removes a segment goes on, and removes it later", async () => {
  const disk = new CrashDisk();
  const log = await open(disk);
  const fill = async (): Promise<void> => {
    for (let i = 0; i < 60; i++) await log.append("a", new Uint8Array(200));
  };
  await fill();
  let refused = 0;
  disk.fault = (operation) => {
    if (operation !== "syncDirectory") return null;
    refused++;
    return Object.assign(new Error("EMFILE: too many open files"), { code: "EMFILE" });
  };
  await log.truncateFront("a", 50);
  await rest();
  expect(refused).toBe(1);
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
  it("does not hold the disk that entries of others had, which were truncated", async () => {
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

  it("does not hold the disk that the places of cursors took", async () => {
    const log = await open(new CrashDisk());
    for (let i = 0; i < 10; i++) await log.append("idle", new Uint8Array(10));
    const cursor = log.cursor("idle", "reader");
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

  it("are moved together, in a few syncs", async () => {
    const { log } = await wasteful();
    const before = log.status().syncs;
    await log.truncateFront("busy", 200);
    await rest();
    expect(log.status().firstSegment).toBeGreaterThan(1);
    expect(log.status().syncs - before).toBeLessThan(20);
    for (const topic of topics(500)) expect(log.count(topic)).toBe(1);
    await log.close();
  });

  it("do not hold up a close", async () => {
    const { log, disk } = await wasteful();
    await log.truncateFront("busy", 200);
    const before = log.status().syncs;
    await log.close();
    expect(log.status().syncs - before).toBeLessThan(5);
    const again = await open(disk, { segmentBytes: 256 * 1024 });
    for (const topic of topics(500)) expect(again.count(topic)).toBe(1);
    await again.close();
  });

  it("settle when the disk fails in the middle, and nothing is left unhandled", async () => {
    const { log, disk } = await wasteful();
    await log.truncateFront("busy", 200);
    disk.failWrites();
    const failed = log.append("other", new Uint8Array(1)).catch((error: unknown) => error);
    await rest();
    expect(await failed).toMatchObject({ code: "OCTOPII_WALRUS_IO_FAILED" });
    await log.close();
  });
});

test("a writer that waits for each of its calls is never told that too much waits, whatever the log moves meanwhile", async () => {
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
  // Or it was moved at some other time, and this proves nothing.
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
    ["an idle topic has an entry before those that are truncated", 1_000_000, 0.2],
    ["what is truncated lies between entries of others", 3, 1],
  ])("has room again where %s", async (_, every, part) => {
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

it("a full log tries again to give disk back, though it gets no other segment by which to notice", async () => {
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
  "goes on giving disk back after a name went and the answer was an error: %s",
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

describe("a full log that drops what was consumed", () => {
  const options = { maxDiskBytes: 4 * 4096, retention: "consumed" } as const;
  const append = async (log: Walrus): Promise<string> =>
    log.append("a", new Uint8Array(500)).then(
      () => "taken",
      (error: { code: string }) => error.code,
    );
  const fill = async (log: Walrus): Promise<void> => {
    while ((await append(log)) === "taken");
  };
  /** Until a consumer is told that there is nothing more. */
  const consumeAll = async (cursor: Cursor): Promise<void> => {
    while ((await cursor.consume()).length > 0);
    await rest();
  };

  it("has room again once a cursor has passed everything whose place is stored only every so often", async () => {
    const log = await open(new CrashDisk(), options);
    await fill(log);
    await consumeAll(log.cursor("a", "reader", { mode: "at-least-once" }));
    expect(await append(log)).toBe("taken");
    await log.close();
  });

  it("has room again once the only cursor that was behind is dropped", async () => {
    const log = await open(new CrashDisk(), options);
    await log.cursor("a", "gone").checkpoint();
    await fill(log);
    await consumeAll(log.cursor("a", "reader"));
    expect(await append(log)).toBe("OCTOPII_WALRUS_FULL");
    await log.dropCursor("a", "gone");
    await rest();
    expect(await append(log)).toBe("taken");
    // Nobody reads it any more, and nobody has said that nobody will.
    await log.dropCursor("a", "reader");
    await rest();
    expect(log.count("a")).toBeGreaterThan(0);
    await log.close();
  });

  it("has room again where all was consumed before a restart and nothing was dropped", async () => {
    const disk = new CrashDisk();
    const before = await open(disk, { ...options, retention: "manual" });
    await fill(before);
    await consumeAll(before.cursor("a", "reader"));
    await before.close();
    const log = await open(disk, options);
    expect(await append(log)).toBe("taken");
    await log.close();
  });
});

it("a log that evicts keeps to its disk, though its queue is always full and shorter than what drops an entry of each topic", async () => {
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

it("a log that evicts keeps to its disk, though each write is longer than a segment and another one waits behind it", async () => {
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
  // The oldest must be dropped, and that must be durable, before they go; meanwhile a few more are written.
  expect(most).toBeLessThan(8 * 200_000);
  await log.close();
});
