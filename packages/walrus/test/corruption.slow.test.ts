import { afterAll, beforeAll, expect, test } from "vitest";
import type { WalrusErrorCode } from "../src/errors.ts";
import { isWalrusError, openWalrus } from "../src/index.ts";
import { repairWalrus, verifyWalrus } from "../src/tools/index.ts";
import type { BatchOperation } from "../src/types.ts";
import { CrashDisk, seededRandom } from "./support/crash-disk.ts";
import { describeLog, Model, payload } from "./support/model.ts";

const options = { directory: "/log", segmentBytes: 4096 };

const calls: BatchOperation[][] = [
  [{ topic: "a", append: [payload("a1", 60), payload("a2")] }],
  [{ topic: "b", append: [payload("b1", 1500)] }],
  [{ topic: "a", truncateBack: 2 }],
  [{ topic: "b", append: [payload("b2", 2500)] }],
  [
    { topic: "c", append: [payload("c1")] },
    { topic: "a", append: [payload("a2 again", 30)] },
  ],
  [{ topic: "a", truncateFront: 2 }],
  [{ topic: "a", append: [payload("a3"), payload("a4", 70)] }],
];

/** The files of a two-segment log, and its contents after each call. */
interface Fixture {
  readonly files: Map<string, Uint8Array>;
  readonly after: string[];
  /** The byte range of the last commit. */
  readonly lastCommit: { readonly start: number; readonly end: number };
}

async function makeLog(closed: boolean): Promise<Fixture> {
  const disk = new CrashDisk();
  const log = await openWalrus(options, { fileSystem: disk });
  const model = new Model();
  const after = [""];
  let start = 0;
  for (const operations of calls) {
    model.apply(operations);
    after.push(model.describe());
    start = disk.files().get(secondSegmentPath)?.length ?? 0;
    await log.appendBatch(operations);
  }
  if (closed) await log.close();
  const files = disk.files();
  expect([...files.keys()]).toEqual(
    closed ? [firstSegmentPath, secondSegmentPath, mark] : [firstSegmentPath, secondSegmentPath],
  );
  return { files, after, lastCommit: { start, end: files.get(secondSegmentPath)?.length ?? 0 } };
}

const firstSegmentPath = "/log/0000000000000001.wal";
const secondSegmentPath = "/log/0000000000000002.wal";
const mark = "/log/closed.mark";

let closedLog: Fixture;
let openLog: Fixture;
const { stackTraceLimit } = Error;
beforeAll(async () => {
  closedLog = await makeLog(true);
  openLog = await makeLog(false);
  // Capturing stack traces for tens of thousands of errors would be slow.
  Error.stackTraceLimit = 0;
});
afterAll(() => {
  Error.stackTraceLimit = stackTraceLimit;
});

/** `isWarned` is true if opening reported corruption in dead data. */
type Outcome =
  | { readonly opened: string; readonly isWarned: boolean }
  | { readonly rejected: WalrusErrorCode; readonly message: string }
  | { readonly unread: string };

function sameFiles(
  left: ReadonlyMap<string, Uint8Array>,
  right: ReadonlyMap<string, Uint8Array>,
): boolean {
  return (
    left.size === right.size &&
    [...left].every(
      ([path, bytes]) => Buffer.compare(bytes, right.get(path) ?? bytes.subarray(1)) === 0,
    )
  );
}

/**
 * Opens a log from files and reads all of it. A failed open must leave the files and the lock
 * unchanged.
 */
async function tryOpen(
  files: ReadonlyMap<string, Uint8Array>,
  verifyOnOpen: "tail" | "all" = "tail",
): Promise<Outcome> {
  const disk = new CrashDisk(files);
  let log: Awaited<ReturnType<typeof openWalrus>>;
  try {
    log = await openWalrus({ ...options, verifyOnOpen }, { fileSystem: disk });
  } catch (error) {
    if (!isWalrusError(error)) throw error;
    if (!sameFiles(disk.files(), files) || disk.isLocked)
      throw new Error(`a failed open changed the directory: ${error.message}`);
    return { rejected: error.code, message: error.message };
  }
  try {
    return {
      opened: await describeLog(log),
      isWarned: log.status().recovery.deadCorruption.length > 0,
    };
  } catch (error) {
    if (!isWalrusError(error, "OCTOPII_WALRUS_CORRUPT")) throw error;
    return { unread: error.message };
  }
}

function withFile(
  files: ReadonlyMap<string, Uint8Array>,
  path: string,
  bytes: Uint8Array,
): Map<string, Uint8Array> {
  return new Map(files).set(path, bytes);
}

function getFile(fixture: Fixture, path: string): Uint8Array {
  const bytes = fixture.files.get(path);
  if (bytes === undefined) throw new Error(`${path} is not in the log`);
  return bytes;
}

const sentence = /^\/log\/\S+ is corrupt at offset \d+: .+\. Nothing was changed\. .+\.$/;

/** Avoids `expect()`, which is too slow for tens of thousands of calls. */
function expectCorrupt(outcome: Outcome, what: string): void {
  const right =
    "rejected" in outcome &&
    outcome.rejected === "OCTOPII_WALRUS_CORRUPT" &&
    sentence.test(outcome.message);
  if (!right) expect.fail(`${what}: ${JSON.stringify(outcome)}`);
}

interface Flip {
  readonly path: string;
  readonly at: number;
  readonly files: ReadonlyMap<string, Uint8Array>;
}

async function flipEveryByte(
  fixture: Fixture,
  check: (flip: Flip) => Promise<void>,
): Promise<number> {
  const random = seededRandom(11);
  let flips = 0;
  for (const [path, bytes] of fixture.files) {
    for (let at = 0; at < bytes.length; at++) {
      const flipped = bytes.slice();
      flipped[at] = (flipped[at] ?? 0) ^ (1 << Math.floor(random() * 8));
      await check({ path, at, files: withFile(fixture.files, path, flipped) });
      flips++;
    }
  }
  return flips;
}

/**
 * A flip in a sealed segment must fail the open, fail a read, or be harmless because it misses all
 * live entries.
 */
function expectNoWrongData(outcome: Outcome, right: string, what: string): keyof typeof seen {
  if ("rejected" in outcome) {
    expectCorrupt(outcome, what);
    return "rejected";
  }
  if ("unread" in outcome) return "unread";
  if (outcome.opened !== right)
    expect.fail(`${what}: wrong data\n${outcome.opened}\ninstead of\n${right}`);
  return "harmless";
}

const seen = { rejected: 0, unread: 0, harmless: 0 };

async function expectFound(files: ReadonlyMap<string, Uint8Array>, what: string): Promise<void> {
  const report = await verifyWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
  if (report.valid === (report.deadCorruption.length === 0))
    expect.fail(`${what}: verify found nothing`);
}

test("never returns wrong data after a bit flip in a closed log, and verify finds each", {
  timeout: 120_000,
}, async () => {
  const right = closedLog.after.at(-1) ?? "";
  const counts = { ...seen };
  const flips = await flipEveryByte(closedLog, async ({ path, at, files }) => {
    const what = `${path} flipped at ${at}`;
    const outcome = await tryOpen(files);
    counts[expectNoWrongData(outcome, right, what)]++;
    if (path !== firstSegmentPath) expectCorrupt(outcome, what);
    await expectFound(files, what);
  });
  expect(counts.rejected + counts.unread + counts.harmless).toBe(flips);
  expect(flips).toBe([...closedLog.files.values()].reduce((sum, bytes) => sum + bytes.length, 0));
  expect(counts.unread).toBeGreaterThan(1000);
  expect(counts.rejected).toBeGreaterThan(1000);
});

test.each(["closed", "not closed"])(
  "reports every flip with verifyOnOpen all: %s",
  async (state) => {
    const fixture = state === "closed" ? closedLog : openLog;
    let warned = 0;
    await flipEveryByte(fixture, async ({ path, at, files }) => {
      const outcome = await tryOpen(files, "all");
      if (path === firstSegmentPath && "opened" in outcome) {
        expect(outcome).toEqual({ opened: fixture.after.at(-1), isWarned: true });
        warned++;
      } else expectCorrupt(outcome, `${path} flipped at ${at}`);
    });
    // All but one of the first segment's entries are dead.
    expect(warned).toBeGreaterThan(200);
  },
  120_000,
);

test("never treats a flip in an unclosed log as a torn write", {
  timeout: 120_000,
}, async () => {
  const right = openLog.after.at(-1) ?? "";
  await flipEveryByte(openLog, async ({ path, at, files }) => {
    const what = `${path} flipped at ${at}`;
    const outcome = await tryOpen(files);
    if (path === secondSegmentPath) expectCorrupt(outcome, what);
    else expectNoWrongData(outcome, right, what);
    await expectFound(files, what);
  });
});

/** Parses a log description into entries by topic and index. */
function parseEntries(description: string): Map<string, string> {
  const entries = new Map<string, string>();
  for (const line of description.split("\n")) {
    const [, topic = "", first = "", rest = ""] =
      /^(\S+?)(?:\.salvaged-\d+)? (\d+): ?(.*)$/.exec(line) ?? [];
    for (const [at, entry] of rest.split(" ").entries())
      if (entry !== "") entries.set(`${topic} ${Number(first) + at}`, entry);
  }
  return entries;
}

test("repairs any bit flip, drops only affected entries and keeps a backup", {
  timeout: 120_000,
}, async () => {
  const counts = { untouched: 0, whole: 0, less: 0 };
  const random = seededRandom(12);
  const right = parseEntries(closedLog.after.at(-1) ?? "");
  await flipEveryByte(closedLog, async ({ path, at, files }) => {
    if (random() > 0.25) return;
    const what = `${path} flipped at ${at}`;
    const disk = new CrashDisk(files);
    const report = await repairWalrus("/log", { acceptLoss: true }, { fileSystem: disk });
    expect(disk.isLocked).toBe(false);
    const kept = disk.files().get(`${report.backup}${path.slice("/log".length)}`);
    if (kept !== undefined && Buffer.compare(kept, files.get(path) ?? kept) !== 0)
      expect.fail(`${what}: the backup differs`);
    const found = parseEntries(
      await describeLog(
        await openWalrus({ ...options, verifyOnOpen: "all" }, { fileSystem: disk }),
      ),
    );
    // An entry may reappear only if the truncation that dropped it was corrupted.
    for (const [entry, payload] of found) {
      if (payload === right.get(entry) || (entry === "a 1" && path === secondSegmentPath)) continue;
      expect.fail(`${what}: ${entry} is ${payload}`);
    }
    const missing = [...right.keys()].filter((entry) => !found.has(entry));
    if (missing.length === 0) counts[report.changed ? "whole" : "untouched"]++;
    else counts.less++;
    if (
      missing.length > 0 &&
      ((report.otherLosses.length === 0 && report.lost.length === 0) || report.newLogId === null)
    )
      expect.fail(`${what}: the loss is not reported`);
    // One commit has entries of two topics.
    if (new Set(missing.map((entry) => entry[0])).size > 2)
      expect.fail(`${what}: ${missing.join()} are gone`);
  });
  expect(counts.untouched).toBeGreaterThan(50);
  expect(counts.whole).toBeGreaterThan(100);
  expect(counts.less).toBeGreaterThan(300);
});

test("rejects a closed log with any file truncated to any length", async () => {
  for (const [path, bytes] of closedLog.files) {
    for (let length = 0; length < bytes.length; length++) {
      expectCorrupt(
        await tryOpen(withFile(closedLog.files, path, bytes.subarray(0, length))),
        `${path} cut at ${length}`,
      );
    }
  }
});

test("recovers a prefix of whole calls from a truncated unclosed log, or rejects it", async () => {
  // Truncating a sealed segment always destroys its trailer.
  const first = getFile(openLog, firstSegmentPath);
  for (let length = 0; length < first.length; length++) {
    expectCorrupt(
      await tryOpen(withFile(openLog.files, firstSegmentPath, first.subarray(0, length))),
      `${firstSegmentPath} cut at ${length}`,
    );
  }
  const second = getFile(openLog, secondSegmentPath);
  const opened = new Set<string>();
  for (let length = 0; length <= second.length; length++) {
    const outcome = await tryOpen(
      withFile(openLog.files, secondSegmentPath, second.subarray(0, length)),
    );
    if ("opened" in outcome) {
      expect(openLog.after).toContain(outcome.opened);
      opened.add(outcome.opened);
    } else {
      expect(opened.size, "a crash never truncates the checkpoint").toBe(0);
    }
  }
  expect([...opened]).toEqual(openLog.after.slice(-opened.size));
  expect(opened.size).toBeGreaterThan(2);
});

test("accepts only trailing zeros, and only after an unclosed log", async () => {
  for (const garbage of [new Uint8Array(5), new Uint8Array(3000), payload("garbage", 200)]) {
    const open = withFile(
      openLog.files,
      secondSegmentPath,
      Buffer.concat([getFile(openLog, secondSegmentPath), garbage]),
    );
    expect(await tryOpen(open)).toMatchObject(
      garbage.some(Boolean)
        ? { rejected: "OCTOPII_WALRUS_CORRUPT" }
        : { opened: openLog.after.at(-1) },
    );
    const closed = withFile(
      closedLog.files,
      secondSegmentPath,
      Buffer.concat([getFile(closedLog, secondSegmentPath), garbage]),
    );
    expect(await tryOpen(closed)).toMatchObject({ rejected: "OCTOPII_WALRUS_CORRUPT" });
    const sealed = withFile(
      openLog.files,
      firstSegmentPath,
      Buffer.concat([getFile(openLog, firstSegmentPath), garbage]),
    );
    expect(await tryOpen(sealed)).toMatchObject({ rejected: "OCTOPII_WALRUS_CORRUPT" });
  }
});

test("rejects segments from another log and swapped segments", async () => {
  // The same calls in another log, where every byte is valid.
  const other = await makeLog(false);
  for (const path of [firstSegmentPath, secondSegmentPath]) {
    expect(await tryOpen(withFile(openLog.files, path, getFile(other, path)))).toMatchObject({
      rejected: "OCTOPII_WALRUS_CORRUPT",
    });
  }
  const swapped = new Map([
    [firstSegmentPath, getFile(openLog, secondSegmentPath)],
    [secondSegmentPath, getFile(openLog, firstSegmentPath)],
  ]);
  expect(await tryOpen(swapped)).toMatchObject({ rejected: "OCTOPII_WALRUS_CORRUPT" });
});

test("reports corruption before the last commit with file, offset and problem", async () => {
  const bytes = getFile(openLog, secondSegmentPath).slice();
  const at = Buffer.from(bytes).indexOf("<c1>");
  bytes[at] = 0;
  const disk = new CrashDisk(withFile(openLog.files, secondSegmentPath, bytes));
  const error = await openWalrus(options, { fileSystem: disk }).catch((reason: unknown) => reason);
  expect(error).toMatchObject({
    code: "OCTOPII_WALRUS_CORRUPT",
    details: {
      file: secondSegmentPath,
      offset: at - 24,
      problem: expect.stringContaining("record checksum mismatch"),
    },
  });
});

test("logs a truncated tail with its location", async () => {
  const bytes = getFile(openLog, secondSegmentPath).slice(0, -1);
  const lines: unknown[] = [];
  const quiet = (): void => undefined;
  const warn = (fields: unknown, message: string): void => void lines.push([fields, message]);
  const logger = { trace: quiet, debug: quiet, info: quiet, warn, error: quiet };
  const log = await openWalrus(options, {
    fileSystem: new CrashDisk(withFile(openLog.files, secondSegmentPath, bytes)),
    logger,
  });
  const { start } = openLog.lastCommit;
  expect(log.status().recovery).toMatchObject({ clean: false, tornBytes: bytes.length - start });
  const words = expect.stringContaining("torn write");
  expect(lines).toEqual([
    [{ file: secondSegmentPath, offset: start, bytes: bytes.length - start }, words],
  ]);
});

test("reports a flip in the data of the last deferred fsync", async () => {
  const disk = new CrashDisk();
  const relaxed = { directory: "/log", sync: "never" } as const;
  const log = await openWalrus(relaxed, { fileSystem: disk });
  const openCorrupt = (): Promise<unknown> => {
    const files = disk.files();
    const bytes = files.get("/log/0000000000000001.wal") as Uint8Array;
    bytes[Buffer.from(bytes).indexOf(Buffer.alloc(20, 7))] = 6;
    return openWalrus(relaxed, { fileSystem: new CrashDisk(files) }).then(
      (again) => ({ count: again.count("a"), isTruncated: again.status().recovery.tornBytes > 0 }),
      ({ code }: { code: string }) => code,
    );
  };
  for (let at = 0; at < 100; at++) await log.append("a", new Uint8Array(20).fill(7));
  await log.sync();
  expect(await openCorrupt()).toBe("OCTOPII_WALRUS_CORRUPT");
  await log.append("b", new Uint8Array(0));
  expect(await openCorrupt()).toBe("OCTOPII_WALRUS_CORRUPT");
  await log.close();
});
