import { expect, test } from "vitest";
import { isWalrusError, openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { CrashDisk, seededRandom } from "./support/crash-disk.ts";

const options: WalrusOptions = {
  directory: "/log",
  segmentBytes: 4096,
  maxRecordBytes: 1_000,
  maxQueuedBytes: 3_000,
};

/** Closes the log and returns any disk operations that happen afterwards. */
async function closeAndWatch(log: Walrus, disk: CrashDisk): Promise<string[]> {
  const onIo = disk.onIo;
  await log.close();
  const late: string[] = [];
  disk.onIo = async (operation, path) => {
    late.push(`${operation} ${path}`);
    await onIo?.(operation, path);
  };
  for (let turn = 0; turn < 100; turn++) await new Promise((resolve) => setImmediate(resolve));
  disk.onIo = null;
  return late;
}

test("closes cleanly with a full queue and an open cursor", async () => {
  const disk = new CrashDisk();
  const log = await openWalrus(options, { fileSystem: disk });
  await log.append("a", new Uint8Array(1));
  const cursor = log.cursor("a", "c", { mode: "at-least-once" });
  expect(await cursor.consume()).toHaveLength(1);
  await cursor.checkpoint(1);
  const appended = Promise.all(
    [976, 976, 976].map((length) => log.append("a", new Uint8Array(length))),
  );
  expect(log.status().queuedBytes).toBe(options.maxQueuedBytes);
  expect(await closeAndWatch(log, disk)).toEqual([]);
  expect(await appended).toEqual([2, 3, 4]);
  const again = await openWalrus(options, { fileSystem: disk });
  expect(again.status().recovery).toMatchObject({ clean: true, tornBytes: 0 });
  expect(again.count("a")).toBe(4);
  expect(again.cursors("a").get("c")).toBe(2);
  await again.close();
});

test("stores the checkpoints and seeks that precede close(), and rejects later ones", async () => {
  const disk = new CrashDisk();
  const log = await openWalrus(options, { fileSystem: disk });
  await log.appendBatch([{ topic: "a", append: [1, 2, 3].map((byte) => Uint8Array.of(byte)) }]);
  const cursor = log.cursor("a", "acknowledged");
  await cursor.consume();
  const earlier = [cursor.checkpoint(1), cursor.checkpoint(2), log.cursor("a", "moved").seek(4)];
  const closed = closeAndWatch(log, disk);
  await expect(cursor.checkpoint(3)).rejects.toMatchObject({ code: "OCTOPII_WALRUS_CLOSED" });
  await Promise.all(earlier);
  expect(await closed).toEqual([]);
  await using again = await openWalrus(options, { fileSystem: disk });
  expect(again.status().recovery.clean).toBe(true);
  expect(Object.fromEntries(again.cursors("a"))).toEqual({ acknowledged: 3, moved: 4 });
});

test("leaves no file open when close() fails", async () => {
  const disk = new CrashDisk();
  const open = disk.open.bind(disk);
  let handles = 0;
  disk.open = async (path, mode) => {
    const file = await open(path, mode);
    handles++;
    const close = (): Promise<void> => {
      handles--;
      return file.close();
    };
    return { ...file, close };
  };
  const log = await openWalrus({ ...options, segmentBytes: 2 ** 20 }, { fileSystem: disk });
  await log.append("a", new Uint8Array(1));
  disk.onIo = async (operation) => {
    if (operation === "truncate") throw Object.assign(new Error("EIO"), { code: "EIO" });
  };
  await expect(log.close()).rejects.toThrow(/could not close the log in/i);
  expect(handles).toBe(0);
});

/** Runs every kind of operation concurrently until the log is closed. */
async function crowd(
  log: Walrus,
  random: () => number,
  acknowledged: Map<string, number>,
): Promise<unknown> {
  const topics = ["a", "b", "c"];
  const act = async (topic: string): Promise<void> => {
    const dice = random();
    const { first, next } = log.bounds(topic);
    if (dice < 0.5) {
      const index = await log.append(
        topic,
        new Uint8Array(Math.floor(random() * 900)),
        random() < 0.3 ? { sync: false } : {},
      );
      acknowledged.set(topic, Math.max(acknowledged.get(topic) ?? 0, index + 1));
    } else if (dice < 0.6) {
      const passed = Math.min(next - 3, ...log.cursors(topic).values());
      await log.truncateFront(topic, Math.max(first, passed));
    } else if (dice < 0.8) {
      const cursor = log.cursor(topic, "c");
      const entries = await cursor.consume({ maxEntries: 3 });
      await Promise.all(entries.reverse().map(({ index }) => cursor.ack(index)));
    } else if (dice < 0.9) await log.cursor(topic, "d", { mode: "at-most-once" }).consume();
    else await log.read(topic, first);
  };
  const worker = async (topic: string): Promise<void> => {
    for (;;) {
      try {
        await act(topic);
      } catch (error) {
        if (isWalrusError(error, "OCTOPII_WALRUS_CLOSED")) return;
        // A second reader of a cursor, or a truncation beyond a cursor that is not stored yet.
        const isRefused = /second reader|has not acknowledged/.test(String(error));
        if (
          !isRefused &&
          !isWalrusError(error, "OCTOPII_WALRUS_BUSY") &&
          !isWalrusError(error, "OCTOPII_WALRUS_TRUNCATED")
        )
          throw error;
        await new Promise((resolve) => setImmediate(resolve));
      }
    }
  };
  return Promise.all([...topics, ...topics, ...topics].map(worker));
}

test("does no I/O after close() and loses nothing when closed under load", async () => {
  for (let seed = 0; seed < 60; seed++) {
    const random = seededRandom(seed);
    const disk = new CrashDisk();
    const log = await openWalrus(
      { ...options, retention: seed % 2 === 0 ? "consumed" : "manual" },
      { fileSystem: disk },
    );
    disk.onIo = async () => {
      for (let turn = Math.floor(random() * 4); turn > 0; turn--)
        await new Promise((resolve) => setImmediate(resolve));
    };
    const acknowledged = new Map<string, number>();
    const crowded = crowd(log, random, acknowledged);
    for (let turn = 20 + random() * 100; turn > 0; turn--)
      await new Promise((resolve) => setImmediate(resolve));
    expect(await closeAndWatch(log, disk), `seed ${seed}`).toEqual([]);
    await crowded;
    const again = await openWalrus({ ...options, verifyOnOpen: "all" }, { fileSystem: disk });
    expect(again.status().recovery, `seed ${seed}`).toMatchObject({ clean: true, tornBytes: 0 });
    for (const [topic, next] of acknowledged)
      expect(again.bounds(topic).next, `seed ${seed}`).toBeGreaterThanOrEqual(next);
    await again.close();
  }
}, 60_000);
