import { toDataView } from "@octopii/common";
import { expect, test } from "vitest";
import { setUint64 } from "../src/format/bytes.ts";
import { openHasher } from "../src/format/hasher.ts";
import { openWalrus } from "../src/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";
import { describeLog, payload } from "./support/model.ts";

const options = { directory: "/log", segmentBytes: 4096 };
const path = (number: number): string => `/log/${String(number).padStart(16, "0")}.wal`;

/** Five segments: each holds one entry of topic `a`. */
async function fiveSegments(closed: boolean): Promise<Map<string, Uint8Array>> {
  const disk = new CrashDisk();
  const log = await openWalrus(options, { fileSystem: disk });
  for (let index = 1; index <= 5; index++) await log.append("a", payload(`a${index}`, 3000));
  expect(log.status()).toMatchObject({ segments: 5, firstSegment: 1, lastSegment: 5 });
  if (closed) await log.close();
  return disk.files();
}

/** A failed open must change nothing, not even temporary files left by a crash. */
async function expectOpenError(
  files: Map<string, Uint8Array>,
  code: string,
  message: RegExp,
): Promise<void> {
  files.set(`${path(9)}.tmp`, new Uint8Array(payload("half a segment")));
  const disk = new CrashDisk(files);
  const opening = openWalrus(options, { fileSystem: disk });
  await expect(opening).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
  expect(disk.files()).toEqual(files);
}

test.each([1, 2, 3, 4])(
  "reports missing segment %i of five as corruption, by name",
  async (number) => {
    const files = await fiveSegments(false);
    files.delete(path(number));
    await expectOpenError(
      files,
      "OCTOPII_WALRUS_CORRUPT",
      new RegExp(`^${path(number)} is missing: `),
    );
  },
);

test("reports a closed log without its last segment, or without any, as corrupt", async () => {
  const files = await fiveSegments(true);
  files.delete(path(5));
  await expectOpenError(files, "OCTOPII_WALRUS_CORRUPT", new RegExp(`^${path(5)} is missing: `));
  for (let number = 1; number < 5; number++) files.delete(path(number));
  await expectOpenError(files, "OCTOPII_WALRUS_CORRUPT", new RegExp(`^${path(5)} is missing: `));
});

test("reports an extra segment after a clean shutdown as corruption", async () => {
  const files = await fiveSegments(true);
  const disk = new CrashDisk(files);
  const log = await openWalrus(options, { fileSystem: disk });
  await log.append("a", payload("a6", 3000));
  const longer = disk
    .files()
    .set("/log/closed.mark", files.get("/log/closed.mark") ?? new Uint8Array(0));
  await expectOpenError(
    longer,
    "OCTOPII_WALRUS_CORRUPT",
    /the log was closed, it ended with 0000000000000005\.wal/,
  );
});

test("opens without the segments before a front truncation", async () => {
  const disk = new CrashDisk();
  const log = await openWalrus(options, { fileSystem: disk });
  for (let index = 1; index <= 5; index++) await log.append("a", payload(`a${index}`, 3000));
  await log.truncateFront("a", 4);
  await log.close();
  expect([...disk.files().keys()]).toEqual([path(4), path(5), "/log/closed.mark"]);
  const reopened = await openWalrus(options, { fileSystem: disk });
  expect(reopened.bounds("a")).toEqual({ first: 4, next: 6 });
  expect(await describeLog(reopened)).toContain("a 4: ");
});

test.each([
  ["version", 8, "format version 9"],
  ["features", 12, "features 0x9"],
])("rejects an unknown %s with a clear message", async (_, at, words) => {
  const hasher = await openHasher();
  const files = await fiveSegments(true);
  const bytes = files.get(path(1))?.slice() ?? new Uint8Array(0);
  bytes[at] = 9;
  toDataView(bytes).setBigUint64(56, hasher.hash(bytes.subarray(0, 56), 0n), true);
  files.set(path(1), bytes);
  const message = new RegExp(`^${path(1)} has ${words}, which this release cannot read\\. .+\\.$`);
  await expectOpenError(files, "OCTOPII_WALRUS_UNSUPPORTED_VERSION", message);
});

test("rejects a marker of a later version with a clear message", async () => {
  const hasher = await openHasher();
  const files = await fiveSegments(true);
  const bytes = files.get("/log/closed.mark")?.slice() ?? new Uint8Array(0);
  bytes[8] = 9;
  toDataView(bytes).setBigUint64(56, hasher.hash(bytes.subarray(0, 56), 0n), true);
  await expectOpenError(
    files.set("/log/closed.mark", bytes),
    "OCTOPII_WALRUS_UNSUPPORTED_VERSION",
    /format version 9/,
  );
});

test("reports a misnamed segment with valid checksums as corruption", async () => {
  const hasher = await openHasher();
  const files = await fiveSegments(true);
  const bytes = files.get(path(1))?.slice() ?? new Uint8Array(0);
  setUint64(toDataView(bytes), 16, 7);
  toDataView(bytes).setBigUint64(56, hasher.hash(bytes.subarray(0, 56), 0n), true);
  await expectOpenError(
    files.set(path(1), bytes),
    "OCTOPII_WALRUS_CORRUPT",
    /header says segment 7, but its name says 1/,
  );
});

test("removes its own temporary files and leaves unrelated files alone", async () => {
  const files = await fiveSegments(false);
  const foreign = payload("not ours");
  files
    .set(`${path(6)}.tmp`, payload("half a segment"))
    .set("/log/README", foreign)
    .set("/log/123.wal", foreign)
    .set("/log/x.tmp", foreign);
  const disk = new CrashDisk(files);
  const log = await openWalrus(options, { fileSystem: disk });
  await log.append("a", payload("a6", 3000));
  await log.close();
  const names = [...disk.files().keys()];
  expect(names).not.toContain(`${path(6)}.tmp`);
  expect(names).toEqual(expect.arrayContaining(["/log/README", "/log/123.wal", "/log/x.tmp"]));
});
