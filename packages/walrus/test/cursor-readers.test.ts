import { describe, expect, onTestFinished, test, vi } from "vitest";
import { openWalrus } from "../src/index.ts";
import { ChangeNotifier } from "../src/read/change-notifier.ts";
import { batchLimits } from "../src/read/log-reader.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const jobs = (count: number) => ({ topic: "a", append: Array(count).fill(Buffer.from("7")) });

async function begin(count = 10) {
  const fileSystem = new CrashDisk();
  const open = async () => {
    const log = await openWalrus({ directory: "/log" }, { fileSystem });
    onTestFinished(() => log.close());
    return log;
  };
  const log = await open();
  await log.appendBatch([jobs(count)]);
  return { log, open, cursor: log.cursor("a", "c") };
}

describe("entries()", () => {
  test("yields every unacknowledged entry, beyond one batch, and ends", async () => {
    // Each ack is a write, and `CrashDisk` copies the file for each, so stay close to one batch.
    const count = batchLimits.maxEntries + 50;
    const { cursor } = await begin(count);
    const acks: Promise<void>[] = [];
    for await (const { index, payload } of cursor.entries()) {
      expect(payload.toString()).toBe("7");
      if (index !== 5) acks.push(cursor.ack(index));
    }
    await Promise.all(acks);
    const left: number[] = [];
    for await (const { index } of cursor.entries()) left.push(index);
    expect([acks.length, left]).toEqual([count - 1, [5]]);
  });

  test("throws if the log closes before the end", async () => {
    const { log, cursor } = await begin();
    const loop = cursor.entries();
    await loop.next();
    await log.close();
    await expect(loop.next()).rejects.toMatchObject({ code: "OCTOPII_WALRUS_CLOSED" });
  });
});

test("refuses a reader that overlaps another, of any kind", async () => {
  const { cursor } = await begin();
  const first = cursor.consume();
  const others = [cursor.consume(), cursor.tail().next(), cursor.entries().next()];
  await Promise.all(others.map((other) => expect(other).rejects.toThrow("second reader")));
  expect(await first).toHaveLength(10);
  await cursor.entries().next();
  await expect(cursor.consume()).rejects.toThrow("second reader");
  expect(await cursor.peek()).toHaveLength(10);
});

describe("a front truncation", () => {
  const refusal = (position: number) => ({
    code: "OCTOPII_INVALID_ARGUMENT",
    outcome: "failed",
    details: { topic: "a", cursor: "c", position },
  });

  test("is refused beyond a cursor that is new, open or only stored", async () => {
    const { log, open, cursor } = await begin();
    await expect(log.truncateFront("a", 2)).rejects.toMatchObject(refusal(1));
    await cursor.seek(4);
    await expect(log.truncateFront("a", 5)).rejects.toMatchObject(refusal(4));
    await log.close();
    const reopened = await open();
    await expect(reopened.truncateFront("a", 5)).rejects.toMatchObject(refusal(4));
    await reopened.truncateFront("a", 4);
    await Promise.all([reopened.dropCursor("a", "c"), reopened.truncateFront("a", 11)]);
    expect(reopened.count("a")).toBe(0);
  });

  test("is refused with its whole batch if it drops entries that the batch adds", async () => {
    const { log, cursor } = await begin();
    await cursor.seek(11);
    const drop = { topic: "a", truncateFront: 12 };
    await expect(log.appendBatch([jobs(1), drop])).rejects.toMatchObject(refusal(11));
    const replace = [{ topic: "a", truncateBack: 9 }, jobs(2)];
    await expect(log.appendBatch([...replace, drop])).rejects.toMatchObject(refusal(9));
    expect(log.bounds("a")).toEqual({ first: 1, next: 11 });
    const replacing = log.appendBatch(replace);
    await expect(log.truncateFront("a", 11)).rejects.toMatchObject(refusal(9));
    await replacing;
  });

  test("may pass the end of a topic that every cursor has finished", async () => {
    const { log, cursor } = await begin();
    await cursor.seek(11);
    await log.truncateFront("a", 50);
    expect(cursor.position).toBe(50);
  });
});

test("an append and its acknowledgement check only the readers of their topic", async () => {
  const { log, cursor } = await begin(1);
  const checked = new Set<string>();
  const { until } = ChangeNotifier.prototype;
  const spy = vi.spyOn(ChangeNotifier.prototype, "until");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: ChangeNotifier, topic, isDue, signal) {
    return until.call(this, topic, () => checked.add(topic) && isDue(), signal);
  });
  const idle = [log.tail("b", 1).next(), log.cursor("c", "c").tail().next()];
  const woken = log.tail("a", 2).next();
  await expect.poll(() => checked.size).toBe(3);
  checked.clear();
  await log.appendBatch([jobs(1)]);
  await cursor.consume();
  await cursor.ack(2);
  expect([(await woken).value.index, [...checked]]).toEqual([2, ["a"]]);
  await log.close();
  expect(await Promise.all(idle)).toMatchObject([{ done: true }, { done: true }]);
});

test("protects a cursor whose first job has failed, also after a restart", async () => {
  const { log, open, cursor } = await begin();
  await cursor.consume();
  await log.cursor("a", "only peeks").peek();
  await log.close();
  const reopened = await open();
  await expect(reopened.truncateFront("a", 5)).rejects.toThrow('Cursor "c"');
  await reopened.dropCursor("a", "c");
  await reopened.truncateFront("a", 5);
});
