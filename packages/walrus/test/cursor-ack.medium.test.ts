import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, onTestFinished, test, vi } from "vitest";
import { openWalrus, type WalrusEntry } from "../src/index.js";
import { CrashDisk, seededRandom } from "./support/crash-disk.js";

const range = (first: number, next: number) =>
  Array.from({ length: next - first }, (_, at) => first + at);
const indexes = (entries: readonly WalrusEntry[]) => entries.map(({ index }) => index);
const jobs = (count: number) => ({ topic: "a", append: Array(count).fill(new Uint8Array(1)) });

/**
 * Opens a log of `count` one-byte entries, with a cursor that has received the first batch.
 * It is in memory, unless `directory` is given.
 */
async function begin(count = 10, directory?: string) {
  const logger = { trace: vi.fn(), debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const fileSystem = new CrashDisk();
  const log = await openWalrus(
    { directory: directory ?? "/log" },
    directory === undefined ? { fileSystem, logger } : { logger },
  );
  onTestFinished(() => log.close());
  for (let left = count; left > 0; left -= 10_000)
    await log.appendBatch([jobs(Math.min(left, 10_000))]);
  const cursor = log.cursor("a", "c");
  await cursor.consume();
  const ackAll = (all: number[]) => Promise.all(all.map((index) => cursor.ack(index)));
  return { log, cursor, ackAll, logger, fileSystem };
}

test.each(range(1, 41))("agrees with a model, seed %i", async (seed) => {
  const random = seededRandom(seed);
  const pick = (count: number) => Math.floor(random() * count);
  const fileSystem = new CrashDisk();
  const retention = seed % 2 === 0 ? "consumed" : undefined;
  const options = { directory: "/log", segmentBytes: 65_536, retention } as const;
  const open = () => openWalrus(options, { fileSystem });
  let log = await open();
  await log.appendBatch([jobs(10)]);
  let cursor = log.cursor("a", "c");
  let [position, delivered, next, maxReturned] = [1, 1, 11, 0];
  let acked = new Set<number>();
  const getPending = () => range(position, next).filter((index) => !acked.has(index));
  const pickReturned = () => Math.min(maxReturned, position - 1 + pick(12));
  const rewind = (end: number) => {
    delivered = Math.min(delivered, end);
    position = Math.min(position, end);
    acked = new Set([...acked].filter((index) => index < end));
  };
  const expectDelivery = (entries: WalrusEntry[], limit: number) => {
    expect(indexes(entries)).toEqual(getPending().slice(0, limit));
    const last = entries.at(-1)?.index ?? 0;
    maxReturned = Math.max(maxReturned, last);
    delivered = Math.max(delivered, last + 1);
  };
  const ack = async () => {
    const chosen = range(0, 1 + pick(4)).map(pickReturned);
    await Promise.all(chosen.map((index) => cursor.ack(index)));
    for (const index of chosen) if (index < delivered) acked.add(index);
  };
  const steps = [
    ...Array<typeof ack>(8).fill(ack),
    async () => {
      await log.appendBatch([jobs(8)]);
      next += 8;
    },
    async () => expectDelivery(await cursor.consume(), 1024),
    async () => expectDelivery(await cursor.consume({ maxEntries: 5 }), 5),
    async () => expectDelivery(await cursor.consume({ maxBytes: 4 }), 4),
    async () => {
      const loop = cursor.tail({ maxEntries: 4 });
      const entries: WalrusEntry[] = [];
      for (const _ of getPending().slice(0, 9)) entries.push((await loop.next()).value);
      await loop.return?.();
      expectDelivery(entries, 9);
    },
    async () => {
      const index = Math.min(maxReturned, position + pick(3));
      await cursor.checkpoint(index);
      position = Math.max(position, Math.min(index + 1, delivered));
    },
    async () => {
      position = Math.min(next, Math.max(log.bounds("a").first, position - 3 + pick(7)));
      await cursor.seek(position);
      delivered = position;
      acked.clear();
    },
    async () => {
      const end = Math.max(log.bounds("a").first, next - pick(8));
      await log.appendBatch([{ topic: "a", truncateBack: end }, jobs(6)]);
      rewind(end);
      next = end + 6;
    },
    async () => {
      const first = Math.min(next, position + pick(3));
      await log.truncateFront("a", first);
      position = first;
      delivered = Math.max(delivered, first);
      expectDelivery(await cursor.consume({ maxEntries: 1 }), 1);
    },
    async () => {
      await log.close();
      log = await open();
      cursor = log.cursor("a", "c");
      maxReturned = 0;
      rewind(position);
    },
  ];
  for (let step = 0; step < 200; step++) {
    await steps[pick(steps.length)]?.();
    await log.sync();
    while (acked.has(position)) position++;
    expect([cursor.position, log.cursors("a").get("c") ?? position]).toEqual([position, position]);
    expect(indexes(await cursor.peek())).toEqual(getPending());
  }
  await log.close();
});

test("keeps a million acknowledgements behind a failed job in constant memory, and warns once", async () => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  const measureHeap = () => {
    collectGarbage();
    return process.memoryUsage().heapUsed;
  };
  const directory = await mkdtemp(`${tmpdir()}/octopii-walrus-`);
  onTestFinished(() => rm(directory, { recursive: true }));
  const { log, cursor, ackAll, logger } = await begin(1_000_001, directory);
  const before = measureHeap();
  for (;;) {
    const [failed, ...others] = indexes(await cursor.consume());
    expect(failed).toBe(1);
    if (others.length === 0) break;
    await ackAll(others);
  }
  expect(measureHeap() - before).toBeLessThan(2_000_000);
  expect(logger.warn.mock.calls).toEqual([
    [{ topic: "a", cursor: "c", index: 1 }, expect.stringContaining("unacknowledged")],
  ]);
  await cursor.ack(1);
  expect(log.cursors("a").get("c")).toBe(1_000_002);
  expect(await cursor.consume()).toEqual([]);
}, 60_000);

test("stores concurrent acknowledgements with one write, and does not warn", async () => {
  const { log, cursor, ackAll, logger } = await begin(20_000);
  await cursor.consume({ maxEntries: 20_000 });
  const stored = cursor.ack(1).then(() => log.cursors("a").get("c"));
  await ackAll(range(2, 20_001));
  expect(await stored).toBe(20_001);
  expect(logger.warn).not.toHaveBeenCalled();
});

test("acknowledges no replacement, whenever the truncation happens", async () => {
  for (let handled = 8; handled >= 1; handled--) {
    const { log, cursor } = await begin();
    const replace = () => log.appendBatch([{ topic: "a", truncateBack: 4 }, jobs(3)]);
    for (let index = 8; index >= 1; index--)
      await Promise.all([index === handled && replace(), cursor.ack(index)]);
    expect(log.cursors("a").get("c")).toBe(4);
    expect(indexes(await cursor.consume())).toEqual([4, 5, 6]);
  }
});

test("a waiting loop advances the position once a truncation removes the failed job", async () => {
  const { log, cursor, ackAll } = await begin(3);
  await ackAll([2, 3]);
  const loop = cursor.tail();
  await loop.next();
  const waiting = loop.next();
  await cursor.peek();
  await log.truncateFront("a", 2);
  await expect.poll(() => log.cursors("a").get("c")).toBe(4);
  await loop.return?.();
  expect(await waiting).toMatchObject({ done: true });
});

test("does not undo a pending seek(), and is stored by close()", async () => {
  const { log, cursor, ackAll, fileSystem } = await begin();
  await Promise.all([cursor.seek(2), ackAll([2, 3])]);
  expect(await cursor.consume()).toHaveLength(9);
  await Promise.all([ackAll([3, 2]), log.close()]);
  await using reopened = await openWalrus({ directory: "/log" }, { fileSystem });
  expect(reopened.cursor("a", "c").position).toBe(4);
});

test("has no effect on an at-most-once cursor", async () => {
  const { log } = await begin();
  const cursor = log.cursor("a", "once", { mode: "at-most-once" });
  await cursor.consume({ maxEntries: 3 });
  await cursor.ack(2);
  expect(indexes(await cursor.consume())).toEqual(range(4, 11));
});

test("rejects an entry that was not returned, and a dropped cursor", async () => {
  const { log, cursor } = await begin();
  for (const index of [1.5, 11, undefined])
    await expect(cursor.ack(index as number)).rejects.toThrow(RangeError);
  await log.dropCursor("a", "c");
  await expect(cursor.ack(5)).rejects.toMatchObject({ code: "OCTOPII_WALRUS_CLOSED" });
});
