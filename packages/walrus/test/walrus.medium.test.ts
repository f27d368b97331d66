import { expect, test } from "vitest";
import {
  isWalrusError,
  openWalrus,
  type Walrus,
  WalrusError,
  type WalrusOptions,
} from "../src/index.ts";
import type { BatchOperation } from "../src/types.ts";
import { CrashDisk } from "./support/crash-disk.ts";
import { payload } from "./support/model.ts";

async function open(
  options: Partial<WalrusOptions> = {},
  disk: CrashDisk = new CrashDisk(),
): Promise<Walrus> {
  return openWalrus({ directory: "/log", ...options }, { fileSystem: disk });
}

async function readTexts(log: Walrus, topic: string, from: number, limits = {}): Promise<string[]> {
  return (await log.read(topic, from, limits)).map(
    (entry) => `${entry.index}:${Buffer.from(entry.payload)}`,
  );
}

test("assigns contiguous indexes from 1 per topic and reads entries back", async () => {
  const log = await open();
  expect(await log.append("a", payload("x"))).toBe(1);
  expect(await log.append("b", payload("y"))).toBe(1);
  expect(await log.append("a", new Uint8Array(0))).toBe(2);
  expect(await readTexts(log, "a", 1)).toEqual(["1:<x>", "2:"]);
  expect(await readTexts(log, "b", 1)).toEqual(["1:<y>"]);
  expect(log.topics()).toEqual(["a", "b"]);
  expect(log.bounds("a")).toEqual({ first: 1, next: 3 });
  expect(log.bounds("unknown")).toEqual({ first: 1, next: 1 });
  expect(await log.read("unknown", 1)).toEqual([]);
  expect(log.topics()).not.toContain("unknown");
});

test("shares one fsync per turn, and the next among appends made meanwhile", async () => {
  const log = await open();
  const order: number[] = [];
  const note = (index: number): void => void order.push(index);
  const first = Array.from({ length: 500 }, () => log.append("a", payload("x")).then(note));
  await new Promise((resolve) => setImmediate(resolve));
  const second = Array.from({ length: 500 }, () => log.append("a", payload("x")).then(note));
  await Promise.all([...first, ...second]);
  expect(log.status()).toMatchObject({ syncs: 2, records: 1001, queuedBytes: 0 });
  expect(order).toEqual(Array.from({ length: 1000 }, (_, at) => at + 1));
});

test("copies a short payload before append() returns", async () => {
  const log = await open();
  const bytes = new Uint8Array(60_000).fill(1);
  const appended = log.append("a", bytes);
  bytes.fill(2);
  await appended;
  expect((await log.read("a", 1))[0]?.payload.every((byte) => byte === 1)).toBe(true);
});

test("round-trips long payloads between short ones, also after a restart", async () => {
  const disk = new CrashDisk();
  const log = await open({}, disk);
  const long = Uint8Array.from({ length: 3_000_000 }, (_, at) => at % 251);
  const append = [
    payload("1"),
    long,
    payload("2"),
    long.subarray(0, 65_536),
    long.subarray(0, 65_535),
  ];
  expect(await log.appendBatch([{ topic: "a", append }])).toEqual([{ first: 1, next: 6 }]);
  for (const opened of [log, await open({}, new CrashDisk(disk.files()))]) {
    const entries = await opened.read("a", 1, { maxBytes: 10_000_000 });
    expect(
      entries.map((entry) => Buffer.compare(entry.payload, append[entry.index - 1] ?? long)),
    ).toEqual([0, 0, 0, 0, 0]);
  }
});

test.each([
  ["two actions", { topic: "a", append: [payload("x")], truncateFront: 2 }],
  ["an unknown action", { topic: "a", payload: payload("x") }],
  ["nothing", null],
])("rejects a whole batch with an operation that specifies %s", async (_, operation) => {
  const log = await open();
  await log.append("a", payload("1"));
  const batch = [{ topic: "a", append: [payload("2")] }, operation as BatchOperation];
  await expect(log.appendBatch(batch)).rejects.toThrow(
    "must be an object with a topic and exactly one of append, truncateBack and truncateFront",
  );
  expect(log.bounds("a")).toEqual({ first: 1, next: 2 });
  await log.close();
});

test.each([
  ["an empty payload by itself", new Uint8Array(0)],
  ["a payload by itself", payload("2")],
  ["a set", new Set([payload("2")])],
  ["nothing", undefined],
])("rejects a batch that appends %s instead of an array", async (_, append) => {
  const log = await open();
  await expect(
    log.appendBatch([{ topic: "a", append } as unknown as BatchOperation]),
  ).rejects.toThrow("append must be an array of payloads");
  await log.close();
});

test("returns at least one entry and otherwise respects the read limits", async () => {
  const log = await open();
  await log.appendBatch([
    { topic: "a", append: ["1", "2", "3", "4", "5"].map((name) => payload(name, 100)) },
  ]);
  const indexes = async (from: number, limits: object): Promise<number[]> =>
    (await log.read("a", from, limits)).map((entry) => entry.index);
  expect(await indexes(1, { maxEntries: 2 })).toEqual([1, 2]);
  expect(await indexes(2, { maxBytes: 250 })).toEqual([2, 3]);
  expect(await indexes(2, { maxBytes: 300 })).toEqual([2, 3, 4]);
  expect(await indexes(4, { maxBytes: 1 })).toEqual([4]);
  expect(await indexes(5, {})).toEqual([5]);
  expect(await indexes(6, {})).toEqual([]);
  expect(await indexes(Number.MAX_SAFE_INTEGER, {})).toEqual([]);
  for (const wrong of [{ maxEntries: 0 }, { maxBytes: 0.5 }])
    await expect(log.read("a", 1, wrong)).rejects.toThrow(/must be .*integer/);
  for (const from of [0, -1, 1.5, Number.NaN])
    await expect(log.read("a", from)).rejects.toThrow(RangeError);
});

test("reads past other topics' records and across many segments", async () => {
  const log = await open({ segmentBytes: 4096 });
  for (let at = 1; at <= 60; at++) {
    await log.appendBatch([
      { topic: "a", append: [payload(`a${at}`)] },
      { topic: "b", append: [payload(`b${at}`, 800)] },
    ]);
  }
  expect(log.status().segments).toBeGreaterThan(10);
  expect(await readTexts(log, "a", 1)).toEqual(
    Array.from({ length: 60 }, (_, at) => `${at + 1}:<a${at + 1}>`),
  );
  const seen: number[] = [];
  for await (const entry of log.entries("b", 7, { maxBytes: 200 })) seen.push(entry.index);
  expect(seen).toEqual(Array.from({ length: 54 }, (_, at) => at + 7));
  // Read more segments concurrently than the file cache keeps open.
  const reads = await Promise.all(
    Array.from({ length: 60 }, (_, at) => log.read("b", at + 1, { maxEntries: 1 })),
  );
  expect(reads.map((entries) => entries[0]?.index)).toEqual(
    Array.from({ length: 60 }, (_, at) => at + 1),
  );
  await log.close();
});

test("keeps lower entries on truncateBack and reuses the truncated index", async () => {
  const log = await open();
  await log.appendBatch([
    { topic: "a", append: ["1", "2", "3", "4"].map((name) => payload(name)) },
  ]);
  await log.truncateBack("a", 3);
  expect(log.bounds("a")).toEqual({ first: 1, next: 3 });
  expect(await log.append("a", payload("3 again"))).toBe(3);
  expect(await readTexts(log, "a", 1)).toEqual(["1:<1>", "2:<2>", "3:<3 again>"]);
  await log.truncateBack("a", 4);
  await log.truncateBack("a", 1000);
  await log.truncateBack("unknown", 1);
  expect(log.bounds("a")).toEqual({ first: 1, next: 4 });
  expect(log.topics()).toEqual(["a"]);
  await log.truncateFront("a", 3);
  const below = { code: "OCTOPII_INVALID_ARGUMENT", outcome: "failed", details: { first: 3 } };
  await expect(log.truncateBack("a", 2)).rejects.toMatchObject(below);
  await log.truncateBack("a", 3);
  expect(log.bounds("a")).toEqual({ first: 3, next: 3 });
  expect(await log.append("a", payload("x"))).toBe(3);
});

test("keeps higher entries on truncateFront, which may pass the end", async () => {
  const log = await open();
  await log.appendBatch([
    { topic: "a", append: ["1", "2", "3", "4"].map((name) => payload(name)) },
  ]);
  await log.truncateFront("a", 3);
  expect(await readTexts(log, "a", 3)).toEqual(["3:<3>", "4:<4>"]);
  await expect(log.read("a", 2)).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_TRUNCATED",
    details: { first: 3 },
  });
  await log.truncateFront("a", 2);
  expect(log.bounds("a")).toEqual({ first: 3, next: 5 });
  await log.truncateFront("a", 100);
  expect(log.bounds("a")).toEqual({ first: 100, next: 100 });
  expect(await log.append("a", payload("100"))).toBe(100);
  await log.truncateFront("new", 1);
  expect(log.topics()).toEqual(["a"]);
  await log.truncateFront("new", 7);
  expect(log.bounds("new")).toEqual({ first: 7, next: 7 });
  for (const index of [0, -3, 2.5])
    await expect(log.truncateFront("a", index)).rejects.toThrow(RangeError);
});

test("executes a batch in order and returns the appended ranges", async () => {
  const log = await open();
  const operations: BatchOperation[] = [
    { topic: "a", append: [payload("1"), payload("2"), payload("3")] },
    { topic: "a", truncateBack: 2 },
    { topic: "a", append: [payload("2 again")] },
    { topic: "b", truncateFront: 10 },
    { topic: "b", append: [payload("10")] },
    { topic: "c", append: [] },
  ];
  expect(await log.appendBatch(operations)).toEqual([
    { first: 1, next: 4 },
    { first: 2, next: 2 },
    { first: 2, next: 3 },
    { first: 10, next: 10 },
    { first: 10, next: 11 },
    { first: 1, next: 1 },
  ]);
  expect(await readTexts(log, "a", 1)).toEqual(["1:<1>", "2:<2 again>"]);
  expect(log.topics()).toEqual(["a", "b"]);
  expect(await log.appendBatch([])).toEqual([]);
});

test("changes nothing if any operation of a batch is invalid", async () => {
  const log = await open({ maxRecordBytes: 100 });
  await log.append("a", payload("1"));
  await log.truncateFront("a", 2);
  const good: BatchOperation = { topic: "a", append: [payload("2")] };
  const tooLow: BatchOperation = { topic: "a", truncateBack: 1 };
  await expect(
    log.appendBatch([good, { topic: "new", append: [payload("x")] }, tooLow]),
  ).rejects.toMatchObject({ outcome: "failed" });
  await expect(
    log.appendBatch([good, { topic: "a", append: [payload("x", 101)] }]),
  ).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_LIMIT_EXCEEDED",
    outcome: "failed",
  });
  const wrong = [{ topic: "a", append: new Uint8Array(3) }] as unknown as BatchOperation[];
  await expect(log.appendBatch([good, ...wrong])).rejects.toThrow(TypeError);
  expect(log.bounds("a")).toEqual({ first: 2, next: 2 });
  expect(log.topics()).toEqual(["a"]);
  expect(await log.append("a", payload("2"))).toBe(2);
});

test("includes pending appends in bounds but not in reads", async () => {
  const log = await open();
  const appended = log.append("a", payload("1"));
  expect(log.bounds("a")).toEqual({ first: 1, next: 2 });
  expect(await log.read("a", 1)).toEqual([]);
  await appended;
  expect((await log.read("a", 1)).length).toBe(1);
});

test("resolves sync() after earlier calls, without an fsync if nothing is pending", async () => {
  const log = await open();
  let isAppended = false;
  void log.append("a", payload("1")).then(() => {
    isAppended = true;
  });
  await log.sync();
  expect(isAppended).toBe(true);
  const { syncs } = log.status();
  await log.sync();
  expect(log.status().syncs).toBe(syncs);
});

test("rejects appends while the queue is full and accepts them once it drains", async () => {
  const log = await open({ maxRecordBytes: 1000, maxQueuedBytes: 4000 });
  const results = await Promise.allSettled(
    Array.from({ length: 10 }, () => log.append("a", payload("x", 1000))),
  );
  const rejected = results.filter((result) => result.status === "rejected");
  expect(results.length - rejected.length).toBe(3);
  for (const { reason } of rejected)
    expect(reason).toMatchObject({ code: "OCTOPII_WALRUS_BUSY", outcome: "failed" });
  expect(await log.append("a", payload("x", 1000))).toBe(4);
  const batch = [{ topic: "a", append: Array.from({ length: 5 }, () => payload("x", 1000)) }];
  await expect(log.appendBatch(batch)).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_LIMIT_EXCEEDED",
  });
});

test("enforces the limits on names, payloads and topics", async () => {
  const log = await open({ maxTopics: 2, maxRecordBytes: 10 });
  await expect(log.append("a", payload("", 11))).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_LIMIT_EXCEEDED",
  });
  await expect(log.append("ä".repeat(128), payload(""))).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_LIMIT_EXCEEDED",
  });
  for (const name of ["", "\ud800"])
    await expect(log.append(name, payload(""))).rejects.toThrow(TypeError);
  await expect(log.append(7 as unknown as string, payload(""))).rejects.toThrow(TypeError);
  await expect(log.append("a", "text" as unknown as Uint8Array)).rejects.toThrow(TypeError);
  expect(log.topics()).toEqual([]);
  await log.append("ä".repeat(127), payload(""));
  await log.append("b", payload(""));
  const tooMany = { code: "OCTOPII_WALRUS_LIMIT_EXCEEDED", outcome: "failed" };
  await expect(log.append("c", payload(""))).rejects.toMatchObject(tooMany);
  await expect(log.appendBatch([{ topic: "c", truncateFront: 5 }])).rejects.toMatchObject(tooMany);
});

test("stops at the largest safe index and keeps it across a restart", async () => {
  const disk = new CrashDisk();
  const log = await open({}, disk);
  const last = Number.MAX_SAFE_INTEGER - 1;
  await log.truncateFront("a", last);
  expect(await log.append("a", payload("last"))).toBe(last);
  await expect(log.append("a", payload("x"))).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_LIMIT_EXCEEDED",
    outcome: "failed",
  });
  await expect(log.truncateFront("a", Number.MAX_SAFE_INTEGER + 1)).rejects.toThrow(RangeError);
  await log.close();
  const reopened = await open({}, disk);
  expect(await readTexts(reopened, "a", last)).toEqual([`${last}:<last>`]);
});

test("removes dead segments oldest first and rewrites the entries of a slow topic", async () => {
  const disk = new CrashDisk();
  const log = await open({ segmentBytes: 4096 }, disk);
  for (let at = 1; at <= 20; at++) await log.append("a", payload(`${at}`, 1500));
  await log.append("slow", payload("here"));
  const slowSegment = log.status().lastSegment;
  for (let at = 21; at <= 40; at++) await log.append("a", payload(`${at}`, 1500));
  const { lastSegment } = log.status();
  await log.truncateFront("a", 40);
  await expect.poll(() => log.status().firstSegment).toBeGreaterThan(slowSegment);
  await expect.poll(() => log.status().segments).toBeLessThanOrEqual(2);
  expect(log.status().firstSegment).toBeGreaterThanOrEqual(lastSegment);
  expect(await readTexts(log, "slow", 1)).toEqual(["1:<here>"]);
  expect(
    await readTexts(await open({ segmentBytes: 4096 }, new CrashDisk(disk.files())), "slow", 1),
  ).toEqual(["1:<here>"]);
  await log.truncateFront("slow", 2);
  const files = [...disk.files()].filter(([path]) => path.endsWith(".wal"));
  expect(files.reduce((sum, [, bytes]) => sum + bytes.length, 0)).toBe(log.status().bytes);
  expect(await readTexts(log, "a", 40)).toHaveLength(1);
  expect(log.bounds("slow")).toEqual({ first: 2, next: 2 });
});

test("completes a read unaffected by a concurrent truncation", async () => {
  const disk = new CrashDisk();
  const log = await open({ segmentBytes: 4096 }, disk);
  for (let at = 1; at <= 6; at++) await log.append("a", payload(`${at}`, 3000));
  let release: () => void = () => undefined;
  const held = new Promise<void>((resolve) => {
    release = resolve;
  });
  disk.onIo = (operation) => (operation === "read" ? held : Promise.resolve());
  const reading = log.read("a", 1);
  await log.truncateFront("a", 6);
  await log.append("b", payload("x"));
  release();
  expect((await reading).map((entry) => entry.index)).toEqual([1, 2, 3, 4, 5, 6]);
  await expect.poll(() => log.status().segments).toBe(1);
});

test("syncs on close(), rejects later calls and allows a repeated close()", async () => {
  const disk = new CrashDisk();
  const log = await open({}, disk);
  const appended = log.append("a", payload("1"));
  const closing = log.close();
  expect(log.status().state).toBe("closing");
  const closed = { code: "OCTOPII_WALRUS_CLOSED", outcome: "failed" };
  await expect(log.append("a", payload("2"))).rejects.toMatchObject(closed);
  await expect(log.sync()).rejects.toMatchObject(closed);
  await expect(log.read("a", 1)).rejects.toMatchObject(closed);
  expect(await appended).toBe(1);
  await closing;
  expect(log.close()).toBe(closing);
  await log[Symbol.asyncDispose]();
  expect(log.status()).toMatchObject({ state: "closed", queuedBytes: 0 });
  expect(disk.isLocked).toBe(false);
  expect((await open({}, disk)).status().recovery).toMatchObject({ clean: true, tornBytes: 0 });
});

test("rejects a directory that is in use", async () => {
  const disk = new CrashDisk();
  const log = await open({}, disk);
  await expect(open({}, disk)).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_LOCKED",
    message: expect.stringContaining("process 1"),
  });
  await log.close();
  await (await open({}, disk)).close();
});

test("rejects invalid options and lists all problems", async () => {
  const wrong = {
    directory: "",
    segmentBytes: 1,
    maxRecordBytes: 2 ** 30,
    maxQueuedBytes: 1000.5,
    maxTopics: 0,
  };
  const error: unknown = await openWalrus(wrong).catch((reason: unknown) => reason);
  expect(isWalrusError(error, "OCTOPII_INVALID_ARGUMENT")).toBe(true);
  for (const name of Object.keys(wrong)) expect(String(error)).toContain(name);
});

test("recognises errors in isWalrusError by shape instead of class", () => {
  const foreign = Object.assign(new Error("x"), {
    name: "WalrusError",
    code: "OCTOPII_WALRUS_BUSY",
  });
  expect(isWalrusError(foreign)).toBe(true);
  expect(isWalrusError(foreign, "OCTOPII_WALRUS_BUSY")).toBe(true);
  expect(isWalrusError(foreign, "OCTOPII_WALRUS_CLOSED")).toBe(false);
  expect(isWalrusError(new WalrusError("OCTOPII_WALRUS_CLOSED", "x"))).toBe(true);
  for (const other of [
    null,
    "OCTOPII_WALRUS_BUSY",
    new Error("x"),
    { code: "OCTOPII_WALRUS_BUSY" },
  ])
    expect(isWalrusError(other)).toBe(false);
});

test("resolves truncations before later appends", async () => {
  const log = await open();
  const append = (): Promise<number> => log.append("a", payload("x"));
  const calls = [append(), log.truncateBack("a", 1), append(), log.truncateFront("a", 2), append()];
  const order: number[] = [];
  await Promise.all(calls.map((call, at) => call.then(() => order.push(at))));
  expect(order).toEqual([0, 1, 2, 3, 4]);
  expect(await Promise.all(calls)).toEqual([1, undefined, 1, undefined, 2]);
  await log.close();
});

test("reads no payloads of sealed segments on open, unless verifyOnOpen is all", async () => {
  const disk = new CrashDisk();
  const log = await open({ segmentBytes: 1_000_000 }, disk);
  for (let at = 1; at <= 40; at++) await log.append("a", payload(`${at}`, 200_000));
  await log.close();
  let bytesRead = 0;
  const openFile = disk.open.bind(disk);
  disk.open = async (path, options) => {
    const file = await openFile(path, options);
    const read = file.read.bind(file);
    file.read = (buffer, position) => {
      bytesRead += buffer.length;
      return read(buffer, position);
    };
    return file;
  };
  await (await open({}, disk)).close();
  expect(bytesRead).toBeLessThan(2_000_000);
  await (await open({ verifyOnOpen: "all" }, disk)).close();
  expect(bytesRead).toBeGreaterThan(8_000_000);
});
