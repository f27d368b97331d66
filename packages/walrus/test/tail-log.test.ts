import type { Scheduler } from "@octopii/interfaces";
import { expect, test } from "vitest";
import { openWalrus, type Walrus } from "../src/index.js";
import { type DumpedRecord, dumpWalrus, tailWalrus } from "../src/tools/index.js";
import { CrashDisk } from "./support/crash-disk.js";

const scheduler: Scheduler = {
  setTimer(_, callback) {
    const immediate = setImmediate(callback);
    return { cancel: () => clearImmediate(immediate) };
  },
  nextTurn: (callback) => void setImmediate(callback),
};

const open = (fileSystem: CrashDisk): Promise<Walrus> =>
  openWalrus({ directory: "/log", segmentBytes: 4096 }, { fileSystem });

async function rest(): Promise<void> {
  for (let turn = 0; turn < 100; turn++) await new Promise((resolve) => setImmediate(resolve));
}

/** Returns the entries that `tailWalrus` reports while `happen` runs. */
async function follow(fileSystem: CrashDisk, happen: () => Promise<void>): Promise<string[]> {
  const seen: string[] = [];
  const stop = new AbortController();
  const see = ({ type, topic, index }: DumpedRecord): void =>
    void (type === "append" && seen.push(`${topic} ${index}`));
  const following = tailWalrus("/log", see, { signal: stop.signal }, { fileSystem, scheduler });
  await rest();
  await happen();
  await rest();
  stop.abort();
  await following;
  return seen;
}

test("keeps following after a reopen truncates a seal without a successor", async () => {
  const disk = new CrashDisk();
  const log = await open(disk);
  for (let i = 0; i < 3; i++) await log.append("a", new Uint8Array(1000));
  const seen = await follow(disk, async () => {
    disk.fault = (operation, path) =>
      operation === "open" && path.endsWith("2.wal.tmp") ? new Error("no descriptors") : null;
    await expect(log.append("a", new Uint8Array(1000))).rejects.toMatchObject({
      outcome: "failed",
    });
    await rest();
    disk.fault = null;
    await log.close();
    const again = await open(disk);
    for (let i = 0; i < 5; i++) await again.append("a", new Uint8Array(10));
    await rest();
    await again.close();
  });
  expect(seen).toEqual([4, 5, 6, 7, 8].map((index) => `a ${index}`));
});

test("skips old segments when following only new records", async () => {
  const disk = new CrashDisk();
  const log = await open(disk);
  for (let i = 0; i < 30; i++) await log.append("a", new Uint8Array(1000));
  const read = new Set<string>();
  disk.onIo = async (operation, path) => void (operation === "read" && read.add(path));
  expect(await follow(disk, async () => void (await log.append("a", new Uint8Array(10))))).toEqual([
    "a 31",
  ]);
  expect(read.size).toBeLessThanOrEqual(2);
  await log.close();
});

test("rejects tailWalrus and dumpWalrus with the callback's own error", async () => {
  const disk = new CrashDisk();
  const log = await open(disk);
  await log.append("a", new Uint8Array(10));
  const fail = (): void => {
    throw new RangeError("no more");
  };
  await expect(
    tailWalrus("/log", fail, { onlyNew: false }, { fileSystem: disk, scheduler }),
  ).rejects.toThrow(new RangeError("no more"));
  await expect(dumpWalrus("/log", fail, {}, { fileSystem: disk })).rejects.toThrow(
    new RangeError("no more"),
  );
  await log.close();
});

test("reports only new records after initial EMFILE errors", async () => {
  const disk = new CrashDisk();
  const log = await open(disk);
  await log.append("a", new Uint8Array(10));
  let failures = 0;
  disk.fault = (operation) =>
    operation === "open" && failures++ < 3
      ? Object.assign(new Error("EMFILE: too many open files"), { code: "EMFILE" })
      : null;
  expect(await follow(disk, async () => void (await log.append("a", new Uint8Array(10))))).toEqual([
    "a 2",
  ]);
  expect(failures).toBeGreaterThan(3);
  await log.close();
});

test("stops on abort even with records left to read", async () => {
  const disk = new CrashDisk();
  const log = await open(disk);
  for (let i = 0; i < 10; i++) await log.append("a", new Uint8Array(1000));
  const stop = new AbortController();
  let last = 0;
  const see = ({ index }: DumpedRecord): void => {
    last = index;
    if (index === 2) stop.abort();
  };
  await tailWalrus(
    "/log",
    see,
    { onlyNew: false, signal: stop.signal },
    { fileSystem: disk, scheduler },
  );
  expect(last).toBe(2);
  await log.close();
});

test.each([1, 2])("rejects if an async callback rejects for entry %i of 2", async (failing) => {
  const fileSystem = new CrashDisk();
  await using log = await open(fileSystem);
  for (let i = 0; i < 2; i++) await log.append("a", new Uint8Array(10));
  const error = new RangeError("no more");
  const fail = ({ type, index }: DumpedRecord): unknown =>
    rest().then(() => {
      if (type === "append" && index === failing) throw error;
    });
  await expect(dumpWalrus("/log", fail, {}, { fileSystem })).rejects.toBe(error);
  const following = tailWalrus("/log", fail, { onlyNew: false }, { fileSystem, scheduler });
  await expect(following).rejects.toBe(error);
});

test.each([
  ["as many", 1, 1],
  ["fewer", 10, 1],
  ["more", 1, 10],
])("rejects if a new log with %s segments replaces the log", async (_, before, after) => {
  const fileSystem = new CrashDisk();
  const create = async (entries: number): Promise<string> => {
    await using log = await open(fileSystem);
    for (let i = 0; i < entries; i++) await log.append("a", new Uint8Array(1000));
    return log.status().logId;
  };
  const expected = await create(before);
  const polls: (() => void)[] = [];
  const manual: Scheduler = {
    ...scheduler,
    setTimer(_delayMs, callback) {
      polls.push(callback);
      return { cancel: () => undefined };
    },
  };
  const following = tailWalrus("/log", () => undefined, {}, { fileSystem, scheduler: manual });
  const outcome = following.catch((error: unknown) => error);
  await rest();
  for (const path of fileSystem.files().keys()) await fileSystem.remove(path);
  const found = await create(after);
  polls[0]?.();
  expect(await Promise.race([outcome, rest()])).toMatchObject({
    code: "OCTOPII_WALRUS_WRONG_LOG",
    details: { expected, found },
  });
});
