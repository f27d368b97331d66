import fs from "node:fs";
import { tmpdir } from "node:os";
import type { Worker } from "node:worker_threads";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { openWalrus, type WalrusOptions } from "../src/index.ts";
import { describeLog, payload } from "./support/model.ts";

let directory: string;
beforeEach(({ skip }) => {
  skip(process.platform === "win32", "Windows uses no file thread");
  directory = fs.mkdtempSync(`${tmpdir()}/octopii-walrus-`);
  return () => fs.rmSync(directory, { recursive: true });
});

/** Collects the threads that start, and runs `prelude` in each. */
function watchThreads(prelude = ""): Worker[] {
  const threads = process.getBuiltinModule("node:worker_threads");
  const original = threads.Worker;
  const started: Worker[] = [];
  class Watched extends original {
    constructor(source: string, options: object) {
      super(`${prelude};${source}`, options);
      started.push(this);
    }
  }
  Object.assign(threads, { Worker: Watched });
  onTestFinished(() => void Object.assign(threads, { Worker: original }));
  return started;
}

const open = (options: Partial<WalrusOptions> = {}) =>
  openWalrus({ directory, thread: true, segmentBytes: 65_536, verifyOnOpen: "all", ...options });

test("starts a thread only on request, and stops it after close() or a failed open", async () => {
  const threads = watchThreads();
  await (await openWalrus({ directory })).close();
  expect(threads).toHaveLength(0);
  const log = await open();
  await expect(open()).rejects.toMatchObject({ code: "OCTOPII_WALRUS_LOCKED" });
  await log.close();
  await expect(open({ expectedLogId: "0".repeat(32) })).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_WRONG_LOG",
  });
  expect(threads.map(({ threadId }) => threadId)).toEqual([-1, -1, -1]);
});

test.each(["always", "interval"] as const)(
  "stores entries of every size with sync: %s",
  async (sync) => {
    const sizes = [0, 1, 5_000, 40_001, 30_000, 7, 4_300_000, 9];
    const written = sizes.map((size) => Buffer.alloc(size, `${size} bytes`));
    const log = await open({ sync });
    for (const bytes of written) await log.append("a", bytes);
    await log.close();
    const reopened = await open({ thread: false });
    const entries = await reopened.read("a", reopened.bounds("a").first, { maxBytes: 5_000_000 });
    expect(entries.map((entry, at) => written[at]?.equals(entry.payload))).toEqual(
      sizes.map(() => true),
    );
    await reopened.close();
  },
);

test("delays an append by at most three round trips for a new segment", async () => {
  const threads = watchThreads();
  const log = await open();
  // This append starts a preallocation, which the new segment must wait for.
  await log.append("a", payload("first", 10));
  const onReply = vi.fn();
  threads[0]?.prependListener("message", onReply);
  await log.append("a", payload("second", 70_000));
  // Two replies for the preallocation, one for the segment, and one for the append itself.
  expect(onReply).toHaveBeenCalledTimes(4);
  await log.append("a", payload("third", 70_000));
  expect(onReply).toHaveBeenCalledTimes(6);
  expect(fs.readdirSync(directory).filter((name) => name.endsWith(".wal"))).toHaveLength(3);
  await log.close();
});

test("keeps its order when writes without a message alternate with jobs", async () => {
  const threads = watchThreads();
  // Each preallocation and each new segment is a job, and runs beside the appends.
  const log = await open({ preallocateBytes: 8_192 });
  const postMessage = vi.spyOn(threads[0] as Worker, "postMessage");
  const written = Array.from({ length: 300 }, (_, at) => Buffer.alloc(256, `${at} `));
  for (const bytes of written) await log.append("a", bytes);
  expect(postMessage.mock.calls.length).toBeLessThan(written.length / 2);
  await log.close();
  const reopened = await open({ thread: false });
  const entries = await reopened.read("a", 1, { maxEntries: written.length });
  expect(entries.map((entry) => Buffer.from(entry.payload))).toEqual(written);
  await reopened.close();
});

test("warns and uses the thread pool if the thread cannot start", async () => {
  watchThreads("throw new Error()");
  const logger = { trace: vi.fn(), debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const log = await openWalrus({ directory, thread: true }, { logger });
  await log.append("a", payload("first", 10));
  await log.close();
  expect(logger.warn).toHaveBeenCalledWith(expect.anything(), expect.stringContaining("thread"));
});

const fail = 'throw Object.assign(new Error("full"), { code: "ENOSPC" })';

test.each([
  ["writeSync", "ENOSPC", 10, fail],
  ["writeSync", "EIO", 10, "process.exit()"],
  ["fdatasyncSync", "ENOSPC", 70_000, fail],
  ["renameSync", "EIO", 70_000, "process.exit()"],
  ["fsyncSync", "ENOSPC", 70_000, fail],
])("is poisoned and loses nothing if %s ends with %s", async (call, code, size, fault) => {
  const trigger = `${directory}/fault`;
  watchThreads(`const fs = require("fs"), original = fs.${call};
    fs.${call} = (...args) => {
      if (fs.existsSync(${JSON.stringify(trigger)})) ${fault};
      return original(...args);
    }`);
  const log = await open({ preallocateBytes: 0 });
  await log.append("a", payload("kept", 10));
  const before = await describeLog(log);
  fs.writeFileSync(trigger, "");
  await expect(log.append("a", payload("lost", size))).rejects.toMatchObject({ cause: { code } });
  fs.rmSync(trigger);
  await expect(log.sync()).rejects.toMatchObject({ code: "OCTOPII_WALRUS_POISONED" });
  await log.close();
  const reopened = await open({ thread: false });
  expect(await describeLog(reopened)).toBe(before);
  await reopened.close();
});

test("refuses a thread for an evicting log", async () => {
  await expect(open({ whenFull: "evict", maxDiskBytes: 1e6 })).rejects.toThrow(
    /thread.*must be false/,
  );
});
