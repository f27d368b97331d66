import { expect, onTestFinished, test } from "vitest";
import { openWalrus } from "../src/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const tenEntries = { topic: "a", append: Array.from({ length: 10 }, () => new Uint8Array(1)) };

/** Opens a log of ten entries, with a cursor that has received the first eight. */
async function begin() {
  const log = await openWalrus({ directory: "/log" }, { fileSystem: new CrashDisk() });
  onTestFinished(() => log.close());
  await log.appendBatch([tenEntries]);
  const cursor = log.cursor("a", "c");
  await cursor.consume({ maxEntries: 8 });
  return {
    log,
    cursor,
    replaceFrom: (truncateBack: number) =>
      log.appendBatch([{ topic: "a", truncateBack }, tenEntries]),
    /** Returns the position in memory and the stored one. */
    getPositions: () => [cursor.position, log.cursors("a").get("c")],
  };
}

test("acknowledges one entry of a batch at a time", async () => {
  const { cursor, getPositions } = await begin();
  for (const index of [1, 2, 3]) {
    await cursor.checkpoint(index);
    expect(getPositions()).toEqual([index + 1, index + 1]);
  }
  expect(await cursor.consume()).toHaveLength(7);
});

test("accepts an entry of an earlier, longer batch, and never moves back", async () => {
  const { cursor, getPositions } = await begin();
  await cursor.consume({ maxEntries: 1 });
  await Promise.all([cursor.checkpoint(6), cursor.checkpoint(2)]);
  expect(getPositions()).toEqual([7, 7]);
});

test.each([undefined, "3", 1.5, { index: 3 }, 9])("rejects the index %o", async (index) => {
  const { cursor, getPositions } = await begin();
  await cursor.peek();
  await expect(cursor.checkpoint(index as number)).rejects.toThrow(RangeError);
  expect(getPositions()).toEqual([1, 1]);
});

test("acknowledges no replacement, whenever the truncation happens", async () => {
  for (let handled = 1; handled <= 8; handled++) {
    const { cursor, replaceFrom, getPositions } = await begin();
    for (let index = 1; index <= 8; index++)
      await Promise.all([cursor.checkpoint(index), index === handled && replaceFrom(4)]);
    expect(getPositions()).toEqual([4, 4]);
  }
});

test("acknowledges no replacement that a pending consume() returns", async () => {
  const { cursor, replaceFrom, getPositions } = await begin();
  await replaceFrom(4);
  await Promise.all([cursor.consume(), cursor.checkpoint(8)]);
  expect(getPositions()).toEqual([4, 4]);
  await cursor.checkpoint(5);
  expect(getPositions()).toEqual([6, 6]);
});

test("stays at a front truncation that has passed the entry", async () => {
  const { log, cursor, getPositions } = await begin();
  await cursor.seek(5);
  await log.truncateFront("a", 5);
  await cursor.checkpoint(2);
  expect(getPositions()).toEqual([5, 5]);
});

test("does not undo a pending seek()", async () => {
  const { cursor, getPositions } = await begin();
  await Promise.all([cursor.seek(2), cursor.checkpoint(8)]);
  expect(getPositions()).toEqual([2, 2]);
});

test("retains entries across a restart for a cursor that never reached a checkpoint", async () => {
  const fileSystem = new CrashDisk();
  const open = () => openWalrus({ directory: "/log", retention: "consumed" }, { fileSystem });
  const before = await open();
  before.cursor("a", "slow");
  await before.appendBatch([tenEntries]);
  await before.close();
  await using log = await open();
  await log.cursor("a", "quick", { mode: "at-most-once" }).consume();
  await log.sync();
  expect(await log.cursor("a", "slow").consume()).toHaveLength(10);
});

test("rejects invalid indexes, names and payloads with a code", async () => {
  const { log, cursor } = await begin();
  const calls = [
    () => cursor.checkpoint(1.5),
    () => cursor.checkpoint(9),
    () => cursor.seek(1.5),
    () => log.read("a", 0),
    () => log.append("", new Uint8Array(1)),
    () => log.append("a", "text" as never),
    () => log.appendBatch([{} as never]),
  ];
  for (const call of calls)
    await expect(call()).rejects.toMatchObject({ code: "OCTOPII_INVALID_ARGUMENT" });
});
