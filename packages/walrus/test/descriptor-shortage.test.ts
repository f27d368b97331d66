import type { Scheduler } from "@octopii/interfaces";
import { expect, test } from "vitest";
import { openWalrus } from "../src/index.ts";
import { CrashDisk, type Operation } from "./support/crash-disk.ts";
import { payload } from "./support/model.ts";

const options = { directory: "/log", segmentBytes: 4096 };
const failed = { code: "OCTOPII_WALRUS_IO_FAILED", outcome: "failed", cause: { code: "EMFILE" } };

/** Opens a log whose next long append starts a segment. Its timers fire without a delay. */
async function openFullLog(operation: Operation, path: RegExp, times: number, syscall = "open") {
  const disk = new CrashDisk();
  const waited = { ms: 0, onWait: (): void => undefined };
  const scheduler: Scheduler = {
    nextTurn: (callback) => void setImmediate(callback),
    setTimer(delayMs, callback) {
      waited.ms += delayMs;
      waited.onWait();
      const immediate = setImmediate(callback);
      return { cancel: () => clearImmediate(immediate) };
    },
  };
  const log = await openWalrus(options, { fileSystem: disk, scheduler });
  await log.append("a", payload("a1", 3000));
  let left = times;
  disk.fault = (done, at) =>
    done === operation && path.test(at) && left-- > 0
      ? Object.assign(new Error("too many open files"), { code: "EMFILE", syscall })
      : null;
  const countStored = async (): Promise<number> => {
    await log.close();
    disk.fault = null;
    await using again = await openWalrus({ ...options, verifyOnOpen: "all" }, { fileSystem: disk });
    return (await again.read("a", 1)).length;
  };
  return { log, waited, countStored, append: () => log.append("a", payload("next", 3000)) };
}

test.each<[Operation, RegExp]>([
  ["open", /2\.wal\.tmp$/],
  ["syncDirectory", /log$/],
  ["open", /2\.wal$/],
])("delays a new segment while %s of %s lacks a descriptor", async (operation, path) => {
  const { append, waited, countStored } = await openFullLog(operation, path, 3);
  expect(await Promise.all([append(), append()])).toEqual([2, 3]);
  expect(waited.ms).toBe(300);
  expect(await countStored()).toBe(3);
});

test("poisons the log after 30 seconds without descriptors", async () => {
  const { log, append, waited, countStored } = await openFullLog("open", /tmp$/, 1000);
  await expect(append()).rejects.toMatchObject(failed);
  expect([waited.ms, log.status().state]).toEqual([30_000, "poisoned"]);
  expect(await countStored()).toBe(1);
});

test("stops waiting for descriptors when the log closes", async () => {
  const { log, append, waited, countStored } = await openFullLog("open", /tmp$/, 1000);
  waited.onWait = () => void log.close();
  await expect(append()).rejects.toMatchObject(failed);
  expect(waited.ms).toBe(100);
  expect(await countStored()).toBe(1);
});

test("does not retry a write that failed with EMFILE", async () => {
  const { append, waited, countStored } = await openFullLog("write", /1\.wal$/, 1, "write");
  await expect(append()).rejects.toMatchObject(failed);
  expect(waited.ms).toBe(0);
  expect(await countStored()).toBe(1);
});
