import { describe, expect, it } from "vitest";
import { openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { follow, rest } from "./support/calls.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const segmentBytes = 4096;
const payload = (mark: number): Buffer => Buffer.alloc(500, mark);
const lasting = [1, 2, 3, 4].map((index) => ({ index, payload: payload(index) }));

/** A log of five entries, on a disk where every read overlaps the next write. */
async function begin(options: Partial<WalrusOptions> = {}): Promise<Walrus> {
  const disk = new CrashDisk();
  const log = await openWalrus(
    { directory: "/log", segmentBytes, ...options },
    { fileSystem: disk },
  );
  for (let index = 1; index <= 5; index++) await log.append("a", payload(index));
  disk.onIo = (operation) => rest(operation === "read" ? 20 : 1);
  return log;
}

/** Writes about fifteen segments. */
async function keepReplacingTheLast(log: Walrus): Promise<void> {
  for (let round = 0; round < 100; round++) {
    await log.appendBatch([
      { topic: "a", truncateBack: 5 },
      { topic: "a", append: [payload(round)] },
    ]);
  }
}

describe("while a writer keeps replacing the last entry of a topic", () => {
  it("reclaims space", async () => {
    const log = await begin();
    await keepReplacingTheLast(log);
    expect(log.status().segments).toBeLessThan(8);
    expect(await log.read("a", 1)).toEqual([...lasting, { index: 5, payload: payload(99) }]);
    await log.close();
  });

  it("evicts to stay at the limit", async () => {
    const log = await begin({ maxDiskBytes: 4 * segmentBytes, whenFull: "evict" });
    await keepReplacingTheLast(log);
    expect(log.status().bytes).toBeLessThan(6 * segmentBytes);
    expect(await log.get("a", 5)).toEqual({ index: 5, payload: payload(99) });
    await log.close();
  });

  it.each(["at-most-once", "at-least-once"] as const)(
    "delivers and drops the stable entries: %s",
    async (mode) => {
      const log = await begin({ retention: "consumed" });
      const cursor = log.cursor("a", "worker", { mode });
      const consuming = cursor.consume();
      const consumed = follow(consuming);
      follow(consuming.then(() => cursor.checkpoint(4)));
      await keepReplacingTheLast(log);
      expect(consumed.outcome).toEqual(lasting);
      expect([log.cursors("a").get("worker"), log.bounds("a").first]).toEqual([5, 5]);
      await log.close();
    },
  );

  it("returns an empty batch to a caught-up cursor, and stores its position", async () => {
    const log = await begin();
    const cursor = log.cursor("a", "worker", { mode: "at-least-once" });
    await cursor.consume({ maxEntries: lasting.length });
    await cursor.checkpoint(4);
    const calls = [follow(cursor.consume()), follow(cursor.checkpoint(4).then(() => "stored"))];
    await keepReplacingTheLast(log);
    expect(calls.map(({ outcome }) => outcome)).toEqual([[], "stored"]);
    expect(await cursor.consume()).toEqual([{ index: 5, payload: payload(99) }]);
    await log.close();
  });

  it("tails the stable entries and no replaced one", async () => {
    const log = await begin();
    const tail = log.tail("a", 1);
    const given = follow(Promise.all(lasting.map(async () => (await tail.next()).value)));
    await keepReplacingTheLast(log);
    expect(given.outcome).toEqual(lasting);
    expect((await tail.next()).value).toEqual({ index: 5, payload: payload(99) });
    await log.close();
  });
});
