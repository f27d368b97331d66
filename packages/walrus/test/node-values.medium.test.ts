import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { byteValues, nonByteValues } from "@octopii/test-helpers/node-values";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { openWalrus, type Walrus, type WalrusEntry, type WalrusOptions } from "../src/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const writers: Record<string, (log: Walrus, payload: Uint8Array) => Promise<unknown>> = {
  "append()": (log, payload) => log.append("a", payload),
  "appendBatch()": (log, payload) => log.appendBatch([{ topic: "a", append: [payload] }]),
  "appendBatch() with parts": (log, payload) =>
    log.appendBatch([{ topic: "a", append: [[payload]] }]),
};

async function takeFirst(entries: AsyncIterable<WalrusEntry>): Promise<WalrusEntry | undefined> {
  for await (const entry of entries) return entry;
  return undefined;
}

const readers: Record<string, (log: Walrus) => Promise<WalrusEntry | null | undefined>> = {
  "get()": (log) => log.get("a", 1),
  "read()": async (log) => (await log.read("a", 1))[0],
  "readReverse()": async (log) => (await log.readReverse("a", 1))[0],
  "entries()": (log) => takeFirst(log.entries("a", 1)),
  "tail()": (log) => takeFirst(log.tail("a", 1)),
  "peek()": async (log) => (await log.cursor("a", "c").peek())[0],
  "consume()": async (log) => (await log.cursor("a", "c").consume())[0],
  "a cursor's tail()": (log) => takeFirst(log.cursor("a", "c").tail()),
};

/** Each returns an array, and what its owner does to it right after the call. */
const changes: Record<string, (length: number) => [Uint8Array, () => unknown]> = {
  reused(length) {
    const bytes = Buffer.alloc(length);
    return [bytes, () => bytes.fill(0)];
  },
  transferred(length) {
    const buffer = new ArrayBuffer(length);
    return [new Uint8Array(buffer), () => structuredClone(buffer, { transfer: [buffer] })];
  },
  resized(length) {
    // The ES2023 library of TypeScript has no resizable buffers.
    const buffer = runInNewContext(`new ArrayBuffer(${length}, { maxByteLength: ${length} })`);
    return [new Uint8Array(buffer), () => buffer.resize(1)];
  },
  shared(length) {
    const bytes = new Uint8Array(new SharedArrayBuffer(length + 3), 3);
    return [bytes, () => bytes.fill(0)];
  },
};

const openInMemory = (): Promise<Walrus> =>
  openWalrus({ directory: "/log" }, { fileSystem: new CrashDisk() });

async function createDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "octopii-walrus-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  return directory;
}

describe.each(Object.entries(writers))("%s", (_writer, write) => {
  it.each(Object.entries(byteValues))("stores %s", async (_value, create) => {
    await using log = await openInMemory();
    await write(log, create());
    expect((await log.get("a", 1))?.payload).toStrictEqual(Buffer.of(1, 2, 3));
  });

  it.each(Object.entries(nonByteValues))("refuses %s", async (_value, create) => {
    await using log = await openInMemory();
    await expect(write(log, create() as Uint8Array)).rejects.toThrow("must be a Uint8Array");
    expect(log.status()).toMatchObject({ state: "open", topics: 0, queuedBytes: 0 });
  });

  it.each<Partial<WalrusOptions>>([
    { thread: false },
    { thread: true },
    { blocking: true },
    { sync: "never" },
  ])("stores the bytes as they were at the call, with %j", async (mode) => {
    const directory = await createDirectory();
    const log = await openWalrus({ directory, ...mode });
    const expected: Buffer[] = [];
    const calls: Promise<unknown>[] = [];
    for (const length of [100, 65_536, 300_000])
      for (const create of Object.values(changes)) {
        const [bytes, change] = create(length);
        bytes.fill(expected.length + 1);
        expected.push(Buffer.from(bytes));
        calls.push(write(log, bytes));
        change();
      }
    await Promise.all(calls);
    await log.close();
    await using again = await openWalrus({ directory, verifyOnOpen: "all" });
    const stored = await again.read("a", 1, { maxBytes: 2 ** 24 });
    const matches = expected.map((bytes, at) => bytes.equals(stored[at]?.payload as Uint8Array));
    expect(matches).not.toContain(false);
  });
});

describe.each(Object.entries(readers))("%s", (_reader, read) => {
  it.each([3, 70_000])("returns a Buffer of %i bytes that the caller owns", async (length) => {
    await using log = await openInMemory();
    const bytes = Buffer.alloc(length, 7);
    await log.append("a", bytes);
    const first = await read(log);
    expect(first?.payload.constructor).toBe(Buffer);
    first?.payload.fill(0);
    expect(bytes.equals((await read(log))?.payload as Uint8Array)).toBe(true);
  });
});

it.each([
  [10, 10],
  [1_030, 1_030],
  [5_000, 1_100],
  [undefined, 1_100],
])("ends entries() with maxEntries %s after %i entries", async (maxEntries, expected) => {
  await using log = await openInMemory();
  await log.appendBatch([{ topic: "a", append: Array(1_100).fill(Uint8Array.of(1)) }]);
  let count = 0;
  for await (const _entry of log.entries("a", 1, { maxEntries })) count++;
  expect(count).toBe(expected);
});

it("opens, appends and closes under fake timers", async () => {
  const directory = await createDirectory();
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  await using log = await openWalrus({ directory });
  expect(await log.append("a", Uint8Array.of(1))).toBe(1);
});

const refusable: typeof writers = {
  ...writers,
  "truncateFront()": (log) => log.truncateFront("a", 2),
  "truncateBack()": (log) => log.truncateBack("a", 1),
  "seek()": (log) => log.cursor("a", "c").seek(1),
};

it.for(Object.entries(refusable))(
  "writes while %s is retried without a pause",
  async ([, call]) => {
    await using log = await openWalrus({
      directory: await createDirectory(),
      maxQueuedBytes: 2_900,
    });
    // Empty entries are the smallest records, so the queue is left without room for any call.
    const empty = new Uint8Array(0);
    const queued = Promise.allSettled(Array.from({ length: 1_000 }, () => log.append("a", empty)));
    let hasTurned = false;
    setImmediate(() => {
      hasTurned = true;
    });
    for (let attempt = 0; attempt < 10 && !hasTurned; attempt++) {
      const code = await call(log, empty).catch((error) => error.code);
      if (attempt === 0) expect(code).toBe("OCTOPII_WALRUS_BUSY");
    }
    expect(hasTurned).toBe(true);
    await queued;
  },
);
