import { describe, expect, it } from "vitest";
import { openWalrus } from "../src/index.js";
import {
  containsWalrus,
  type RepairReport,
  repairWalrus,
  verifyWalrus,
} from "../src/tools/index.js";
import { closedLog, listSegments, segment } from "./support/closed-log.js";
import { CrashDisk, seededRandom } from "./support/crash-disk.js";
import { repairWithCrashes } from "./support/repair-with-crashes.js";

describe("a repair", () => {
  it("reports the segments missing from the end of a closed log", async () => {
    const files = await closedLog();
    const count = listSegments(files).length;
    files.delete(segment(count));
    files.delete(segment(count - 1));
    const disk = new CrashDisk(files);
    const verified = await verifyWalrus("/log", {}, { fileSystem: disk });
    expect(verified.problem?.message).toContain(`${segment(count)} is missing`);
    const report = await repairWalrus("/log", {}, { fileSystem: disk });
    expect(report.otherLosses).toEqual([
      `Everything in ${segment(count).slice(5)}, and all before it back to ${segment(count - 1).slice(5)}, which are missing; the log ended there when it was closed.`,
    ]);
    const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
    expect(log.bounds("a").next).toBeLessThan(61);
    await log.close();
  });

  it("reports the bytes missing from the last segment of a closed log", async () => {
    const files = await closedLog(1024 * 1024);
    const whole = files.get(segment(1)) as Uint8Array;
    files.set(segment(1), whole.slice(0, whole.length - 4_720));
    const report = await repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
    expect(report.otherLosses).toEqual([
      `Everything in the last 4720 bytes of ${segment(1).slice(5)}, which are missing.`,
    ]);
  });

  it.each([0, 63])("reports an unknown loss for a last segment of only %i bytes", async (left) => {
    const files = await closedLog();
    const last = listSegments(files).at(-1) as string;
    files.set(last, (files.get(last) as Uint8Array).slice(0, left));
    files.delete("/log/closed.mark");
    const report = await repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
    expect(report.otherLosses).toEqual([
      `Everything in ${last.slice(5)}, of which only ${left} bytes were left.`,
    ]);
  });

  it("fails when only the clean shutdown marker is left", async () => {
    const files = new Map([...(await closedLog())].filter(([name]) => name.endsWith(".mark")));
    const rejection = repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
    await expect(rejection).rejects.toThrow(
      / is missing: the log ended in it when it was closed\. Nothing was changed\. Restore/,
    );
  });

  it("lists each problem once, without claiming that nothing was changed", async () => {
    const files = await closedLog();
    const bad = files.get(segment(2)) as Uint8Array;
    bad[1000] = (bad[1000] as number) ^ 1;
    const report = await repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
    expect(report.problems.join()).not.toContain("Nothing was changed");
    expect(new Set(report.problems).size).toBe(report.problems.length);
    expect(report.problems[0]).toMatch(/^\/log\/0+2\.wal, offset \d+: /);
  });

  it("reports every loss after resuming from a crash", { timeout: 60_000 }, async () => {
    const files = await closedLog(16_384);
    const bad = files.get(segment(2)) as Uint8Array;
    bad[1000] = (bad[1000] as number) ^ 1;
    files.delete("/log/closed.mark");
    const { report: whole, states } = await repairWithCrashes(new CrashDisk(files), 3);
    expect(whole.lost).toEqual([{ topic: "a", first: 1, next: 37 }]);
    expect(states.length).toBeGreaterThan(50);
    for (const state of states) {
      const disk = new CrashDisk(state.files());
      const second = await repairWalrus("/log", {}, { fileSystem: disk });
      // After a crash at the very last step, nothing is left to repair and only the journal has the
      // report.
      const journal = disk.files().get("/log/repair-backup-1/repair.json") ?? new Uint8Array();
      const reported = second.changed
        ? second
        : (JSON.parse(new TextDecoder().decode(journal)) as RepairReport);
      expect(reported.lost).toEqual(whole.lost);
      expect(reported.lostBytes).toBeGreaterThanOrEqual(whole.lostBytes);
      const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
      expect(log.bounds("a")).toEqual({ first: whole.lost[0]?.next, next: 61 });
      await log.close();
      // The loss is reported once. A valid log is then left alone.
      expect(await repairWalrus("/log", {}, { fileSystem: disk })).toMatchObject({
        changed: false,
        lost: [],
        otherLosses: [],
      });
    }
  });

  it("backs up entries appended since an interrupted repair", {
    timeout: 60_000,
  }, async () => {
    const files = await closedLog(16_384);
    const spoil = (all: Map<string, Uint8Array>, number: number): void => {
      const bad = all.get(segment(number)) as Uint8Array;
      bad[1000] = (bad[1000] as number) ^ 1;
    };
    spoil(files, 2);
    files.delete("/log/closed.mark");
    const corrupt = new CrashDisk(files);
    const states: CrashDisk[] = [];
    const random = seededRandom(5);
    corrupt.onIo = async (operation) => {
      if (operation !== "read" && random() < 0.3) states.push(...corrupt.crashes(random, 1, 1));
    };
    await repairWalrus("/log", {}, { fileSystem: corrupt });
    let changedFiles = 0;
    for (const state of states) {
      const disk = new CrashDisk(state.files());
      const log = await openWalrus(
        { directory: "/log", segmentBytes: 65_536 },
        { fileSystem: disk },
      ).catch(() => null);
      if (log === null) continue;
      for (let i = 0; i < 30; i++) await log.append("a", new Uint8Array(400).fill(1));
      await log.close();
      const before = disk.files();
      spoil(before, 2);
      const again = new CrashDisk(before);
      const report = await repairWalrus("/log", {}, { fileSystem: again });
      const after = again.files();
      for (const [name, bytes] of before) {
        const isSame = (path: string): boolean =>
          Buffer.compare(after.get(path) ?? new Uint8Array(0), bytes) === 0;
        if (name.includes("repair-backup") || isSame(name)) continue;
        changedFiles++;
        expect(isSame(name.replace("/log/", `${report.backup}/`)), name).toBe(true);
      }
    }
    expect(changedFiles).toBeGreaterThan(10);
  });

  it.each([1, 2, 3, 4, 5])(
    "loses nothing extra when interrupted at removal %i of the merged segments",
    async (removal) => {
      const files = await closedLog();
      files.delete(segment(2));
      const whole = await repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
      const disk = new CrashDisk(files);
      let removals = 0;
      disk.fault = (operation, path) =>
        operation === "rename" && /backup-1\/\d+\.wal$/.test(path) && ++removals === removal
          ? new Error("gone")
          : null;
      await expect(repairWalrus("/log", {}, { fileSystem: disk })).rejects.toMatchObject({
        code: "OCTOPII_WALRUS_IO_FAILED",
      });
      disk.fault = null;
      expect((await repairWalrus("/log", {}, { fileSystem: disk })).lost).toEqual(whole.lost);
      const log = await openWalrus(
        { directory: "/log", verifyOnOpen: "all" },
        { fileSystem: disk },
      );
      expect(log.bounds("a")).toEqual({ first: whole.lost[0]?.next, next: 61 });
      await log.close();
    },
  );

  const flip = (files: Map<string, Uint8Array>, name: string, at: number): void => {
    const bytes = files.get(name) as Uint8Array;
    bytes[at] = (bytes[at] as number) ^ 1;
  };

  /** A log that has repeatedly rewritten the entries of an idle topic. */
  async function movedLog(): Promise<Map<string, Uint8Array>> {
    const disk = new CrashDisk();
    const log = await openWalrus({ directory: "/log", segmentBytes: 4096 }, { fileSystem: disk });
    for (let i = 0; i < 2; i++) await log.append("idle", new Uint8Array(10).fill(9));
    for (let i = 1; i <= 200; i++) {
      await log.append("busy", new Uint8Array(300));
      if (i > 15) await log.truncateFront("busy", i - 15);
    }
    await log.close();
    expect(log.status().firstSegment).toBeGreaterThan(4);
    return disk.files();
  }

  it("keeps valid entries before the corruption when their rewritten copies follow it", async () => {
    const files = await movedLog();
    const names = listSegments(files);
    let dropped = 0;
    for (const name of names) {
      const bytes = Buffer.from(files.get(name) as Uint8Array);
      // Align the offsets so that one hits the last rewritten entry.
      const moved = bytes.lastIndexOf(Buffer.alloc(10, 9));
      for (let at = moved < 0 ? 70 : moved % 150; at < bytes.length; at += 150) {
        const disk = new CrashDisk(files);
        const corrupt = disk.files();
        flip(corrupt, name, at);
        const corrupted = new CrashDisk(corrupt);
        const report = await repairWalrus("/log", {}, { fileSystem: corrupted }).catch(() => null);
        // The repair may fail only if the head of the only segment is corrupt.
        if (report === null) expect([names.length, at < 300]).toEqual([1, true]);
        if (report === null) continue;
        const log = await openWalrus(
          { directory: "/log", segmentBytes: 4096, verifyOnOpen: "all" },
          { fileSystem: corrupted },
        );
        for (const topic of ["idle", "busy"]) {
          const { first, next } = log.bounds(topic);
          expect((await log.read(topic, first)).length).toBe(next - first);
          const lost = report.lost.filter((one) => one.topic === topic);
          if (first > (topic === "idle" ? 1 : 185))
            expect(lost).toContainEqual({ topic, first: expect.any(Number), next: first });
        }
        if (log.count("idle") === 0) dropped++;
        expect(await log.append("idle", new Uint8Array(1))).toBe(3);
        await log.close();
      }
    }
    expect(dropped).toBeGreaterThan(0);
  });

  it("resumes dropping missing entries after a crash", async () => {
    const files = await movedLog();
    const findIdleEntry = (name: string): number =>
      Buffer.from(files.get(name) as Uint8Array).lastIndexOf(Buffer.alloc(10, 9));
    const newest = listSegments(files).findLast((name) => findIdleEntry(name) > 0) as string;
    expect(newest).not.toBe(listSegments(files).at(-1));
    flip(files, newest, findIdleEntry(newest));
    const { report, states } = await repairWithCrashes(new CrashDisk(files), 7);
    expect(report.lost).toContainEqual({ topic: "idle", first: 1, next: 3 });
    const lengths = new Set<number>();
    for (const disk of states) {
      const second = await repairWalrus("/log", {}, { fileSystem: disk });
      if (second.changed) expect(second.lost).toEqual(report.lost);
      if (!second.changed) expect(disk.files().has("/log/repaired.mark")).toBe(true);
      const log = await openWalrus(
        { directory: "/log", segmentBytes: 4096, verifyOnOpen: "all" },
        { fileSystem: disk },
      );
      lengths.add(log.count("busy"));
      expect(log.bounds("idle")).toEqual({ first: 3, next: 3 });
      await log.close();
    }
    expect(lengths.size).toBe(1);
  });

  it.each([
    [
      "has lost its head",
      (files: Map<string, Uint8Array>) => files.get(segment(1))?.fill(0, 0, 600),
    ],
    ["is missing", (files: Map<string, Uint8Array>) => files.delete(segment(1))],
  ])("keeps the other segments when the first one %s", async (_, spoil) => {
    const files = await closedLog();
    spoil(files);
    const disk = new CrashDisk(files);
    const { lost } = await repairWalrus("/log", {}, { fileSystem: disk });
    const log = await openWalrus({ directory: "/log", verifyOnOpen: "all" }, { fileSystem: disk });
    const { first, next } = log.bounds("a");
    expect(next).toBe(61);
    expect(first).toBeLessThan(20);
    expect(lost).toEqual([{ topic: "a", first: 1, next: first }]);
    expect(await log.read("a", first)).toHaveLength(61 - first);
    await log.close();
  });

  it("changes nothing when nothing can be salvaged", async () => {
    const files = await closedLog(1024 * 1024);
    files.get(segment(1))?.fill(0, 0, 600);
    const disk = new CrashDisk(files);
    await expect(repairWalrus("/log", {}, { fileSystem: disk })).rejects.toThrow(
      "nothing was changed. Restore it from a backup",
    );
    expect(disk.files()).toEqual(files);
  });

  it.each([
    ["the only file", 1, 1024 * 1024, 112],
    ["one of several files", 2, 4096, 64],
  ])(
    "rebuilds the head of %s after any single corrupt byte",
    { timeout: 60_000 },
    async (_, number, segmentBytes, length) => {
      const files = await closedLog(segmentBytes);
      for (let at = 0; at < length; at++) {
        const disk = new CrashDisk(files);
        const corrupted = disk.files();
        flip(corrupted, segment(number), at);
        const fileSystem = new CrashDisk(corrupted);
        expect(await repairWalrus("/log", {}, { fileSystem })).toMatchObject({
          changed: true,
          lost: [],
          newLogId: null,
        });
        expect(
          Buffer.compare(
            fileSystem.files().get(segment(number)) as Uint8Array,
            files.get(segment(number)) as Uint8Array,
          ),
        ).toBe(0);
      }
    },
  );

  it("reports lost cursor positions", async () => {
    const disk = new CrashDisk();
    const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
    for (let i = 0; i < 9; i++) await log.append("a", new Uint8Array(9));
    await log.cursor("a", "old").seek(2);
    for (const name of ["old", "new", "last"]) await log.cursor("a", name).peek();
    const positions = [
      log.cursor("a", "old").seek(3),
      log.cursor("a", "new").seek(4),
      log.cursor("a", "last").seek(5),
    ];
    await Promise.all(positions);
    await log.close();
    const files = disk.files();
    flip(files, segment(1), (files.get(segment(1))?.length ?? 0) - 1);
    // With a valid marker, all but the last position would be salvaged.
    flip(files, "/log/closed.mark", 40);
    const { otherLosses } = await repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
    expect(otherLosses).toEqual([
      'Cursor "old" in topic "a" was at 3 and is back at 2.',
      'Cursor "new" in topic "a" was at 4 and is no longer stored.',
      expect.stringMatching(/^Any other records in the \d+ unreadable bytes at offset/),
    ]);
  });

  it("keeps cursor positions stored after the corruption", async () => {
    const disk = new CrashDisk();
    const log = await openWalrus({ directory: "/log", segmentBytes: 4096 }, { fileSystem: disk });
    for (let i = 0; i < 30; i++) await log.append("a", new Uint8Array(400));
    await log.cursor("a", "old", { mode: "at-most-once" }).consume({ maxEntries: 3 });
    await log.append("a", new Uint8Array(400).fill(7));
    await log.cursor("a", "old", { mode: "at-most-once" }).consume({ maxEntries: 3 });
    await log.cursor("a", "new", { mode: "at-most-once" }).consume({ maxEntries: 9 });
    await log.close();
    const files = disk.files();
    const last = listSegments(files).at(-1) as string;
    flip(files, last, Buffer.from(files.get(last) as Uint8Array).indexOf(Buffer.alloc(99, 7)));
    const fileSystem = new CrashDisk(files);
    const { otherLosses } = await repairWalrus("/log", {}, { fileSystem });
    expect(otherLosses).toEqual([
      expect.stringMatching(
        /^Any other records in the 424 unreadable bytes at offset \d+ of 0+\d\.wal\.$/,
      ),
    ]);
    const again = await openWalrus({ directory: "/log" }, { fileSystem });
    expect(again.bounds("a")).toEqual({ first: 1, next: 31 });
    expect(Object.fromEntries(again.cursors("a"))).toEqual({ old: 7, new: 10 });
    await again.close();
  });

  it.each([
    ["at the end", false],
    ["before others", true],
  ])("reports the known and possible losses of a corrupt write %s", async (_, isFollowed) => {
    const disk = new CrashDisk();
    const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
    await log.append("a", new Uint8Array(10));
    await log.appendBatch([
      { topic: "a", append: [new Uint8Array(10)] },
      { topic: "b", append: [new Uint8Array(99).fill(7), new Uint8Array(10)] },
    ]);
    if (isFollowed) await log.append("c", new Uint8Array(10));
    await log.close();
    const files = disk.files();
    flip(
      files,
      segment(1),
      Buffer.from(files.get(segment(1)) as Uint8Array).indexOf(Buffer.alloc(99, 7)),
    );
    // A valid marker would prove that the write was complete.
    flip(files, "/log/closed.mark", 40);
    const { lost, otherLosses } = await repairWalrus(
      "/log",
      {},
      { fileSystem: new CrashDisk(files) },
    );
    expect(lost).toEqual([
      isFollowed ? { topic: "b", first: 1, next: 2 } : { topic: "a", first: 2, next: 3 },
    ]);
    expect(otherLosses).toEqual([
      expect.stringMatching(
        /^Any other records in the \d+ unreadable bytes at offset \d+ of 0+1\.wal\./,
      ),
    ]);
  });

  it("reports the torn tail that it truncates while dropping missing entries", async () => {
    const files = await closedLog();
    files.delete(segment(1));
    const last = listSegments(files).at(-1) as string;
    const bytes = files.get(last) as Uint8Array;
    flip(files, last, bytes.length - 1);
    flip(files, "/log/closed.mark", 40);
    const { lostBytes, otherLosses } = await repairWalrus(
      "/log",
      {},
      { fileSystem: new CrashDisk(files) },
    );
    expect(otherLosses).toEqual([
      expect.stringMatching(/^Any other records in the 472 unreadable bytes at offset/),
    ]);
    expect(lostBytes).toBe(472);
  });

  it.each(["closed", "not closed"])(
    "drops only the foreign segment of a log that was %s",
    async (state) => {
      const files = await closedLog();
      if (state === "not closed") files.delete("/log/closed.mark");
      const before = await openWalrus({ directory: "/log" }, { fileSystem: new CrashDisk(files) });
      const { logId } = before.status();
      files.set(segment(1), (await closedLog()).get(segment(1)) as Uint8Array);
      const disk = new CrashDisk(files);
      const report = await repairWalrus("/log", {}, { fileSystem: disk });
      expect(report.lost).toEqual([{ topic: "a", first: 1, next: 9 }]);
      const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
      expect(log.bounds("a")).toEqual({ first: 9, next: 61 });
      expect(log.status().logId).toBe(report.newLogId);
      expect(report.newLogId).not.toBe(logId);
    },
  );

  it("trusts the marker's log ID and loses nothing to a foreign segment past the end", async () => {
    const files = await closedLog(1024 * 1024);
    files.set(segment(2), (await closedLog()).get(segment(2)) as Uint8Array);
    const disk = new CrashDisk(files);
    const report = await repairWalrus("/log", {}, { fileSystem: disk });
    expect(report).toMatchObject({
      changed: true,
      lost: [],
      lostBytes: 0,
      otherLosses: [],
      newLogId: null,
    });
    const log = await openWalrus({ directory: "/log", verifyOnOpen: "all" }, { fileSystem: disk });
    expect(log.bounds("a")).toEqual({ first: 1, next: 61 });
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
