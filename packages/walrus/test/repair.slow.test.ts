import { lstat, mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, expect, it, onTestFinished } from "vitest";
import { openWalrus } from "../src/index.ts";
import { containsWalrus, repairWalrus } from "../src/tools/index.ts";
import type { RepairOptions } from "../src/tools/repair/types.ts";
import { closedLog, listSegments, segment } from "./support/closed-log.ts";
import { CrashDisk } from "./support/crash-disk.ts";
import { repairWithCrashes } from "./support/repair-with-crashes.ts";

type Files = Map<string, Uint8Array>;

const open = (fileSystem: CrashDisk) =>
  openWalrus({ directory: "/log", segmentBytes: 4096, verifyOnOpen: "all" }, { fileSystem });
const repair = (fileSystem: CrashDisk, options: RepairOptions = {}) =>
  repairWalrus("/log", { acceptLoss: true, ...options }, { fileSystem });
const range = (first: number, next: number): number[] =>
  Array.from({ length: next - first }, (_, at) => first + at);

function flip(files: Files, path: string, at: number): Files {
  const bytes = files.get(path) as Uint8Array;
  return new Map(files).set(path, bytes.with(at, (bytes.at(at) as number) ^ 1));
}

/** Returns the indexes of the readable entries of each topic. */
async function readIndexes(disk: CrashDisk): Promise<Record<string, number[]>> {
  await using log = await open(disk);
  const topics: Record<string, number[]> = {};
  for (const topic of log.topics())
    topics[topic] = (await log.read(topic, log.bounds(topic).first)).map(({ index }) => index);
  return topics;
}

/** A log of sixty entries, eight to a segment, of which the tenth is corrupt. */
const corruptLog = async (): Promise<Files> => flip(await closedLog(), segment(2), 1000);
const salvaged = { "a.salvaged-1": range(1, 10), a: range(11, 61) };

describe("a repair", () => {
  it("keeps the entries on both sides of the damage, and the old files", async () => {
    const files = await corruptLog();
    const disk = new CrashDisk(files);
    const preview = await repair(disk, { dryRun: true });
    expect(disk.fingerprint()).toBe(new CrashDisk(files).fingerprint());
    expect(preview).toMatchObject({
      changed: true,
      problem: expect.stringMatching(/^\/log\/0+2\.wal, offset \d+: [^.]+\.$/),
      lost: [{ topic: "a", first: 10, next: 11 }],
      moved: [{ topic: "a", first: 1, next: 10, movedTo: "a.salvaged-1", mayBeReplaced: false }],
    });
    expect(await repair(disk)).toEqual({
      ...preview,
      backup: "/log/repair-backup-1",
      newLogId: expect.any(String),
    });
    expect(await readIndexes(disk)).toEqual(salvaged);
    expect(await repair(disk)).toMatchObject({ changed: false, backup: null });
    for (const [path, bytes] of files)
      expect(disk.files().get(path.replace("/log", "/log/repair-backup-1"))).toEqual(bytes);
  });

  it.each(["closed", "not closed"])(
    "loses only the entry that a flipped bit is in, if the log was %s",
    { timeout: 120_000 },
    async (state) => {
      const original = new CrashDisk();
      const log = await open(original);
      const getPayload = (index: number) => Buffer.alloc(index === 3 ? 3700 : 12, 100 + index);
      for (const index of range(1, 7)) await log.append("a", getPayload(index));
      await log.close();
      const files = original.files();
      if (state === "not closed") files.delete("/log/closed.mark");
      expect(listSegments(files).length).toBeGreaterThan(1);
      for (const [path, bytes] of files) {
        for (const at of bytes.keys()) {
          // Skip the inside of the long payload.
          if (bytes[at - 1] === 103 && bytes[at + 1] === 103) continue;
          const hit = range(1, 7).filter((index) => {
            const start = Buffer.from(bytes).lastIndexOf(getPayload(index));
            return start > 0 && at >= start - 24 && at < start + getPayload(index).length;
          });
          const disk = new CrashDisk(flip(files, path, at));
          const { lost, otherLosses, newLogId } = await repair(disk);
          const where = `${path} at ${at}`;
          const kept = Object.values(await readIndexes(disk)).flat();
          expect(kept, where).toEqual(range(1, 7).filter((index) => !hit.includes(index)));
          // No later record reveals the index of the last entry.
          expect(
            lost.flatMap(({ first, next }) => range(first, next)),
            where,
          ).toEqual(hit.filter((index) => index < 6));
          if (hit.length > 0)
            expect([otherLosses.length, typeof newLogId], where).toEqual([1, "string"]);
        }
      }
    },
  );

  describe.each(["missing", "empty", "from another log"])("with a segment that is %s", (how) => {
    it.each([
      [1, { a: range(9, 61) }, [{ first: 1, next: 9 }]],
      [3, { "a.salvaged-1": range(1, 17), a: range(25, 61) }, [{ first: 17, next: 25 }]],
      [8, { a: range(1, 57) }, []],
    ])("keeps all segments but number %i", async (number, topics, lost) => {
      const files = await closedLog();
      const foreign = (await closedLog()).get(segment(number)) as Uint8Array;
      files.set(segment(number), how === "empty" ? new Uint8Array(0) : foreign);
      if (how === "missing") files.delete(segment(number));
      const disk = new CrashDisk(files);
      const report = await repair(disk);
      expect(report).toMatchObject({ lost, newLogId: expect.any(String) });
      if (number > 1) expect(report.otherLosses.join()).toContain(segment(number).slice(5));
      expect(await readIndexes(disk)).toEqual(topics);
    });
  });

  it.each([0, 63, 100])(
    "reports a last segment of %i bytes in a log that was not closed",
    async (size) => {
      const files = await closedLog();
      files
        .set(segment(8), (files.get(segment(8)) as Uint8Array).slice(0, size))
        .delete("/log/closed.mark");
      expect(await repair(new CrashDisk(files))).toMatchObject({
        otherLosses: [expect.stringContaining(segment(8).slice(5))],
        newLogId: expect.any(String),
      });
    },
  );

  it("loses nothing to a foreign segment past the end", async () => {
    const files = await closedLog(1024 * 1024);
    const disk = new CrashDisk(
      files.set(segment(2), (await closedLog()).get(segment(2)) as Uint8Array),
    );
    expect(await repair(disk)).toMatchObject({ changed: true, otherLosses: [], newLogId: null });
    expect(await readIndexes(disk)).toEqual({ a: range(1, 61) });
  });

  it("loses nothing to a corrupt byte in the only header, even without a marker", async () => {
    const files = await closedLog(1024 * 1024);
    files.delete("/log/closed.mark");
    for (const at of range(0, 112)) {
      const disk = new CrashDisk(flip(files, segment(1), at));
      expect(await repair(disk)).toMatchObject({ changed: true, lost: [], newLogId: null });
      expect(await readIndexes(disk)).toEqual({ a: range(1, 61) });
    }
  });

  it("fails when only the clean shutdown marker is left", async () => {
    const files = new Map([...(await closedLog())].filter(([name]) => name.endsWith(".mark")));
    await expect(repair(new CrashDisk(files))).rejects.toThrow(
      /is missing: .* Nothing was changed\. Restore/,
    );
  });

  it.each([3, 5])(
    "lets cursors skip neither old nor new entries if entry %i is lost",
    async (index) => {
      const original = new CrashDisk();
      const before = await open(original);
      for (const one of range(1, 6)) await before.append("a", Buffer.from(`entry ${one}`));
      await before.cursor("a", "slow").seek(2);
      await before.cursor("a", "fast").seek(6);
      await before.close();
      const at = Buffer.from(original.files().get(segment(1)) ?? []).indexOf(`entry ${index}`);
      const disk = new CrashDisk(flip(original.files(), segment(1), at));
      await repair(disk);
      const log = await open(disk);
      await log.append("a", Buffer.from("new"));
      const consume = async (name: string) =>
        (await Promise.all(log.topics().map((topic) => log.cursor(topic, name).consume())))
          .flat()
          .map(({ payload }) => Buffer.from(payload).toString());
      expect(await consume("fast")).toEqual(["new"]);
      expect(await consume("slow")).toEqual([
        ...range(2, 6)
          .filter((one) => one !== index)
          .map((one) => `entry ${one}`),
        "new",
      ]);
      await log.close();
    },
  );

  it("drops the entries that a segment's index shows to be replaced", async () => {
    const original = new CrashDisk();
    const log = await open(original);
    for (const _ of range(1, 5)) await log.append("a", Buffer.from("old"));
    await log.append("idle", Buffer.from("kept"));
    await log.appendBatch([
      { topic: "a", truncateBack: 3 },
      { topic: "a", append: [Buffer.from("new3"), Buffer.from("new4")] },
    ]);
    await log.append("a", new Uint8Array(4000));
    await log.close();
    const files = original.files();
    const at = Buffer.from(files.get(segment(1)) ?? []).indexOf("new3");
    files.get(segment(1))?.fill(0, at - 48, at + 32);
    const disk = new CrashDisk(files);
    await repair(disk);
    expect(await readIndexes(disk)).toEqual({ "a.salvaged-1": [1, 2], a: [5], idle: [1] });
  });

  it("never leaves an empty or partial log, wherever a crash occurs", {
    timeout: 120_000,
  }, async () => {
    const { report, states } = await repairWithCrashes(new CrashDisk(await corruptLog()), 3);
    const outcomes = new Set<unknown>();
    for (const disk of new Map(states.map((one) => [one.fingerprint(), one])).values()) {
      expect(await containsWalrus("/log", { fileSystem: disk })).toBe(true);
      const outcome = await readIndexes(disk).catch(({ code }) => String(code));
      outcomes.add(outcome);
      if (outcome === "OCTOPII_WALRUS_DATA_LOSS") await repair(disk);
      else expect(await repair(disk)).toEqual({ ...report, newLogId: expect.any(String) });
      expect(await readIndexes(disk)).toEqual(salvaged);
      // Eight segments, the marker and the report.
      expect(await disk.readDirectory("/log/repair-backup-1")).toHaveLength(10);
    }
    expect([...outcomes]).toEqual([
      "OCTOPII_WALRUS_CORRUPT",
      "OCTOPII_WALRUS_REPAIR_INTERRUPTED",
      "OCTOPII_WALRUS_DATA_LOSS",
    ]);
  });

  it("frees its space and keeps the old log if the disk fills up at any write", async () => {
    const files = await corruptLog();
    const disk = new CrashDisk(files);
    let room = 0;
    for (; ; room++) {
      let writes = 0;
      const full = Object.assign(new Error("full"), { code: "ENOSPC" });
      disk.fault = (operation) => (operation === "write" && writes++ >= room ? full : null);
      const result = await repair(disk).catch((error: Error) => error);
      if (!(result instanceof Error)) break;
      expect(result.message).toContain("Free disk space");
      const left = disk.files();
      left.delete("/log/repair-backup-1/report.json");
      expect(new CrashDisk(left).fingerprint()).toBe(new CrashDisk(files).fingerprint());
    }
    expect(room).toBeGreaterThan(20);
    disk.fault = null;
    expect(await readIndexes(disk)).toEqual(salvaged);
  });

  it("keeps a linked directory in place, and rejects a log that is in use", async () => {
    const root = await mkdtemp(`${tmpdir()}/octopii-repair-`);
    onTestFinished(() => rm(root, { recursive: true }));
    const directory = `${root}/log`;
    await mkdir(`${root}/volume`);
    await symlink(`${root}/volume`, directory, "junction");
    for (const [path, bytes] of await corruptLog()) await writeFile(root + path, bytes);
    const writer = await openWalrus({ directory });
    await expect(repairWalrus(directory)).rejects.toMatchObject({ code: "OCTOPII_WALRUS_LOCKED" });
    await writer.close();
    expect(await repairWalrus(directory)).toMatchObject({ changed: true });
    expect((await lstat(directory)).isSymbolicLink()).toBe(true);
    expect(await repairWalrus(`${root}/volume`)).toMatchObject({ changed: false });
  });

  it("can be preceded by containsWalrus to detect a directory without a log", async () => {
    expect(await containsWalrus("/log", { fileSystem: new CrashDisk() })).toBe(false);
    expect(await containsWalrus("/log", { fileSystem: new CrashDisk(await closedLog()) })).toBe(
      true,
    );
    await expect(containsWalrus("/nowhere/at/all")).rejects.toThrow(
      "Directory /nowhere/at/all does not exist. Check the path.",
    );
    await expect(containsWalrus("/dev/null")).rejects.toThrow("/dev/null is not a directory");
  });
});
