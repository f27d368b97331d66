import { createRandom } from "@octopii/testing";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { isWalrusError, openWalrus } from "../src/index.ts";
import { repairWalrus } from "../src/tools/index.ts";
import type { BatchOperation } from "../src/types.ts";
import { CrashDisk, seededRandom } from "./support/crash-disk.ts";
import { describeLog } from "./support/model.ts";

const options = { directory: "/log", preallocateBytes: 0 };
const path = "/log/0000000000000001.wal";
const sectorBytes = 512;

const { stackTraceLimit } = Error;
beforeAll(() => {
  // Capturing stack traces for tens of thousands of errors would be slow.
  Error.stackTraceLimit = 0;
});
afterAll(() => {
  Error.stackTraceLimit = stackTraceLimit;
});

/** An unclosed log, and its contents without and with its last frame. */
interface Fixture {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
  readonly before: string;
  readonly after: string;
}

/** Creates a log whose last frame starts `shift` bytes after a sector boundary. */
async function createLog(last: BatchOperation, shift: number): Promise<Fixture> {
  const disk = new CrashDisk();
  const log = await openWalrus(options, { fileSystem: disk, random: createRandom(1) });
  const read = (): Uint8Array => disk.files().get(path) ?? new Uint8Array(0);
  await log.append("a", new Uint8Array([1]));
  const padding = (sectorBytes + shift - read().length - 72) % sectorBytes;
  await log.append("a", new Uint8Array(padding).fill(7));
  const start = read().length;
  expect(start % sectorBytes).toBe(shift);
  const before = await describeLog(log);
  await log.appendBatch([last]);
  const end = read().length;
  const bytes = new Uint8Array(end + sectorBytes);
  bytes.set(read());
  return { bytes, start, end, before, after: await describeLog(log) };
}

const createDisk = (bytes: Uint8Array): CrashDisk => new CrashDisk(new Map([[path, bytes]]));

/** Returns the contents of the log, or "corrupt". */
async function recover(disk: CrashDisk): Promise<string> {
  try {
    return await describeLog(await openWalrus(options, { fileSystem: disk }));
  } catch (error) {
    if (isWalrusError(error, "OCTOPII_WALRUS_CORRUPT")) return "corrupt";
    throw error;
  }
}

const flip = (bytes: Uint8Array, at: number, mask: number): Uint8Array =>
  bytes.with(at, (bytes[at] ?? 0) ^ mask);
const append = (payload: Uint8Array): BatchOperation => ({ topic: "a", append: [payload] });
const dense = (length: number): Uint8Array => new Uint8Array(length).fill(0x5a);
/** Its frame has a sector of zeros, a sector with one set bit, and trailing zeros. */
const sparse = append(new Uint8Array(1_500).with(1_100, 4));

/** Returns a log whose last frame header ends at a sector boundary with a wanted byte. */
async function createLogWithHeaderEnd(isWanted: (byte: number) => boolean): Promise<Fixture> {
  for (let attempt = 0; ; attempt++) {
    const log = await createLog(append(new Uint8Array([attempt, attempt >> 8, 9])), 464);
    if (isWanted(log.bytes[log.start + 47] ?? 0)) return log;
  }
}

const cases: [name: string, create: () => Promise<Fixture>][] = [
  ["a small entry", () => createLog(append(dense(10)), 100)],
  ["a truncation", () => createLog({ topic: "a", truncateBack: 2 }, 0)],
  ["an entry with sectors of zeros", () => createLog(sparse, 100)],
  ["one byte in the first sector", () => createLog(append(dense(10)), 511)],
  ["a header that is split after its zeros", () => createLog(append(dense(10)), 488)],
  ["a header whose last byte is zero", () => createLogWithHeaderEnd((byte) => byte === 0)],
  ["one bit in a header's last byte", () => createLogWithHeaderEnd((byte) => byte === 16)],
  ["a zero after the header in its sector", () => createLog(append(new Uint8Array(0)), 463)],
  ["only zeros in the last sector", () => createLog(append(dense(10).fill(0, 7)), 433)],
  ["one bit in the last sector", () => createLog(append(dense(10).with(9, 1)), 431)],
];

describe.each(cases)("a last frame with %s", (_, create) => {
  let log: Fixture;
  beforeAll(async () => {
    log = await create();
  });

  test("is never truncated after any single bit flip", { timeout: 120_000 }, async () => {
    for (let at = log.start; at < log.end; at++) {
      for (let bit = 0; bit < 8; bit++) {
        const found = await recover(createDisk(flip(log.bytes, at, 1 << bit)));
        if (found !== "corrupt" && found !== log.after)
          expect.fail(`lost after flipping bit ${bit} of byte ${at - log.start}`);
      }
    }
  });

  test("is recovered after any subset of its sectors was written", async () => {
    const first = Math.floor(log.start / sectorBytes);
    const count = Math.ceil(log.end / sectorBytes) - first;
    for (let lost = 1; lost < 2 ** count; lost++) {
      const bytes = log.bytes.slice();
      for (let sector = first; sector < first + count; sector++)
        if (lost & (1 << (sector - first)))
          bytes.fill(0, Math.max(log.start, sector * sectorBytes), (sector + 1) * sectorBytes);
      expect([log.before, log.after], `lost ${lost}`).toContain(await recover(createDisk(bytes)));
    }
  });

  test("is recovered after its write stopped at any byte", { timeout: 120_000 }, async () => {
    for (let at = log.start; at < log.end; at++) {
      for (const bytes of [log.bytes.slice().fill(0, at), log.bytes.slice(0, at)]) {
        const found = await recover(createDisk(bytes));
        if (found !== log.before && found !== log.after)
          expect.fail(`${found} after ${at - log.start} bytes`);
      }
    }
  });
});

test("restores a lone missing bit durably, also if the recovery crashes", async () => {
  const { bytes, start, after } = await createLog(sparse, 100);
  const disk = createDisk(flip(bytes, start + 72 + 1_100, 4));
  const images: CrashDisk[] = [];
  disk.onIo = async () => void images.push(...disk.crashes(seededRandom(1)));
  expect(await recover(disk)).toBe(after);
  for (const image of images) expect(await recover(image)).toBe(after);
  expect(images.length).toBeGreaterThan(10);
});

test("tells lost sectors from a flipped bit in a frame of several megabytes", async () => {
  const payload = new Uint8Array(3_000_000).with(2_000_000, 1).fill(3, 2_500_000);
  const { bytes, start } = await createLog(append(payload), 100);
  const countEntries = (damaged: Uint8Array): Promise<number> =>
    openWalrus(options, { fileSystem: createDisk(damaged) }).then((log) => log.count("a"));
  expect(await countEntries(flip(bytes, start + 72 + 2_000_000, 1))).toBe(3);
  expect(await countEntries(bytes.slice().fill(0, 5_000 * 512, 5_001 * 512))).toBe(2);
  await expect(countEntries(flip(bytes, 1_000_000, 1))).rejects.toThrow("is corrupt");
});

test("reports a last frame in which any sector holds other data", async () => {
  const { bytes, start, end } = await createLog(append(dense(1_500)), 100);
  for (let at = start; at < end; at += sectorBytes - (at % sectorBytes)) {
    const damaged = bytes.slice().fill(0xff, at, at + sectorBytes - (at % sectorBytes));
    expect(await recover(createDisk(damaged))).toBe("corrupt");
  }
});

test("reports a zeroed sector if a later frame proves that it was durable", async () => {
  const disk = new CrashDisk();
  const log = await openWalrus(options, { fileSystem: disk });
  await log.append("a", dense(1_500));
  await log.append("a", dense(1));
  const bytes = disk.files().get(path) ?? new Uint8Array(0);
  expect(await recover(createDisk(bytes.fill(0, 512, 1_024)))).toBe("corrupt");
});

test("names the remedy for a corrupt last frame, which keeps the earlier ones", async () => {
  const { bytes, end, before } = await createLog(append(dense(10)), 100);
  const fileSystem = createDisk(flip(bytes, end - 3, 1));
  await expect(openWalrus(options, { fileSystem })).rejects.toThrow(/interrupted write.*repair/);
  expect((await repairWalrus("/log", {}, { fileSystem })).newLogId).not.toBeNull();
  const repaired = await openWalrus(options, { fileSystem });
  await expect(describeLog(repaired)).rejects.toMatchObject({ code: "OCTOPII_WALRUS_DATA_LOSS" });
  await repaired.close();
  await repairWalrus("/log", { acceptLoss: true }, { fileSystem });
  expect(await recover(fileSystem)).toBe(before);
});
