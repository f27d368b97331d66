import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { openWalrus } from "../src/index.ts";
import { type DumpedRecord, dumpWalrus } from "../src/tools/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const error = new RangeError("no more");

async function dumpTwoEntries(onRecord: (record: DumpedRecord) => unknown): Promise<unknown> {
  const fileSystem = new CrashDisk();
  await using log = await openWalrus({ directory: "/log", segmentBytes: 4096 }, { fileSystem });
  for (let i = 0; i < 2; i++) await log.append("a", new Uint8Array(10));
  return await dumpWalrus("/log", onRecord, {}, { fileSystem });
}

test("rejects with the callback's own error", async () => {
  const fail = (): void => {
    throw error;
  };
  await expect(dumpTwoEntries(fail)).rejects.toBe(error);
});

test.each([1, 2])("rejects if an async callback rejects for entry %i of 2", async (failing) => {
  const fail = async ({ type, index }: DumpedRecord): Promise<void> => {
    for (let turn = 0; turn < 100; turn++) await nextTurn();
    if (type === "append" && index === failing) throw error;
  };
  await expect(dumpTwoEntries(fail)).rejects.toBe(error);
});
