import { describe, expect, it } from "vitest";
import {
  containsWalrus,
  inspectWalrus,
  openWalrus,
  type RepairReport,
  repairWalrus,
  verifyWalrus,
} from "../src/index.js";
import { closedLog, segment } from "./support/closed-log.js";
import { CrashDisk, seededRandom } from "./support/crash-disk.js";
import { repairWithCrashes } from "./support/repair-with-crashes.js";

const segmentsOf = (files: Map<string, Uint8Array>): string[] =>
  [...files.keys()].filter((name) => name.endsWith(".wal")).sort();

describe("a repair", () => {
  it("says which segments are gone from the end of a log that was closed", async () => {
    const files = await closedLog();
    const count = segmentsOf(files).length;
    files.delete(segment(count));
    files.delete(segment(count - 1));
    const disk = new CrashDisk(files);
    const verified = await verifyWalrus("/log", {}, { fileSystem: disk });
    expect(verified.problem?.message).toContain(`${segment(count)} is missing`);
    const report = await repairWalrus("/log", {}, { fileSystem: disk });
    expect(report.otherLosses).toEqual([
      `Everything that stood in ${segment(count).slice(5)}, and all before it from ${segment(count - 1).slice(5)} on, which are missing; the log ended there when it was closed.`,
    ]);
    const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
    expect(log.bounds("a").next).toBeLessThan(61);
    await log.close();
  });

  it("says how much is gone from the last segment of a log that was closed", async () => {
    const files = await closedLog(1024 * 1024);
    const whole = files.get(segment(1)) as Uint8Array;
    files.set(segment(1), whole.slice(0, whole.length - 4_720));
    const report = await repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
    expect(report.otherLosses).toEqual([
      `Everything that stood in the last 4720 bytes of ${segment(1).slice(5)}, which are missing.`,
    ]);
  });

  it.each([0, 63])(
    "says that it cannot tell what stood in a last file of which %i bytes are left",
    async (left) => {
      const files = await closedLog();
      const last = segmentsOf(files).at(-1) as string;
      files.set(last, (files.get(last) as Uint8Array).slice(0, left));
      files.delete("/log/closed.mark");
      const report = await repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
      expect(report.otherLosses).toEqual([
        `Everything that stood in ${last.slice(5)}, of which only ${left} bytes were left.`,
      ]);
    },
  );

  it("says so where nothing is left of a log but the mark of its close", async () => {
    const files = new Map([...(await closedLog())].filter(([name]) => name.endsWith(".mark")));
    const refused = repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
    await expect(refused).rejects.toThrow(
      / is missing: the log ended in it when it was closed\. Nothing was changed; restore/,
    );
  });

  it("does not say of what it changes that nothing was changed, and says each problem once", async () => {
    const files = await closedLog();
    const bad = files.get(segment(2)) as Uint8Array;
    bad[1000] = (bad[1000] as number) ^ 1;
    const report = await repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
    expect(report.problems.join()).not.toContain("Nothing was changed");
    expect(new Set(report.problems).size).toBe(report.problems.length);
    expect(report.problems[0]).toMatch(/^\/log\/0+2\.wal, offset \d+: /);
  });

  it("that a crash interrupts says in the end all that is lost", { timeout: 60_000 }, async () => {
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
      // After the very last step nothing is left to repair: then the account beside the copies says it.
      const account = disk.files().get("/log/repair-backup-1/repair.json") ?? new Uint8Array();
      const said = second.changed
        ? second
        : (JSON.parse(new TextDecoder().decode(account)) as RepairReport);
      expect(said.lost).toEqual(whole.lost);
      expect(said.lostBytes).toBeGreaterThanOrEqual(whole.lostBytes);
      const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
      expect(log.bounds("a")).toEqual({ first: whole.lost[0]?.next, next: 61 });
      await log.close();
      // It is told once: a log that is sound is left alone after that.
      expect(await repairWalrus("/log", {}, { fileSystem: disk })).toMatchObject({
        changed: false,
        lost: [],
        otherLosses: [],
      });
    }
  });

  it("that goes on after an interruption keeps what the log has taken since", {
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
    let goneOn = 0;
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
        goneOn++;
        expect(isSame(name.replace("/log/", `${report.backup}/`)), name).toBe(true);
      }
    }
    expect(goneOn).toBeGreaterThan(10);
  });

  it.each([1, 2, 3, 4, 5])(
    "loses no more if it is interrupted at removal %i of what it has written anew",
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

  /** A log that has moved the entries of an idle topic to its end, again and again. */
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

  it("keeps what is sound before the corruption, though entries had been moved behind it", async () => {
    const files = await movedLog();
    const names = segmentsOf(files);
    let dropped = 0;
    for (const name of names) {
      const bytes = Buffer.from(files.get(name) as Uint8Array);
      // The steps meet the last entry that was moved.
      const moved = bytes.lastIndexOf(Buffer.alloc(10, 9));
      for (let at = moved < 0 ? 70 : moved % 150; at < bytes.length; at += 150) {
        const disk = new CrashDisk(files);
        const corrupt = disk.files();
        flip(corrupt, name, at);
        const spoilt = new CrashDisk(corrupt);
        const report = await repairWalrus("/log", {}, { fileSystem: spoilt }).catch(() => null);
        // Only the head of the one file that there is leaves nothing.
        if (report === null) expect([names.length, at < 300]).toEqual([1, true]);
        if (report === null) continue;
        const log = await openWalrus(
          { directory: "/log", segmentBytes: 4096, verifyOnOpen: "all" },
          { fileSystem: spoilt },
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

  it("that drops missing entries is gone on with after a crash", async () => {
    const files = await movedLog();
    const placeIn = (name: string): number =>
      Buffer.from(files.get(name) as Uint8Array).lastIndexOf(Buffer.alloc(10, 9));
    const newest = segmentsOf(files).findLast((name) => placeIn(name) > 0) as string;
    expect(newest).not.toBe(segmentsOf(files).at(-1));
    flip(files, newest, placeIn(newest));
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
  ])("keeps the other segments where the first one %s", async (_, spoil) => {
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

  it("changes nothing where nothing can be kept", async () => {
    const files = await closedLog(1024 * 1024);
    files.get(segment(1))?.fill(0, 0, 600);
    const disk = new CrashDisk(files);
    await expect(repairWalrus("/log", {}, { fileSystem: disk })).rejects.toThrow(
      "nothing was changed; restore a backup",
    );
    expect(disk.files()).toEqual(files);
  });

  it.each([
    ["the only file", 1, 1024 * 1024, 112],
    ["one of several files", 2, 4096, 64],
  ])(
    "makes the head of %s anew, wherever the bad byte in it is",
    { timeout: 60_000 },
    async (_, number, segmentBytes, length) => {
      const files = await closedLog(segmentBytes);
      for (let at = 0; at < length; at++) {
        const disk = new CrashDisk(files);
        const spoilt = disk.files();
        flip(spoilt, segment(number), at);
        const fileSystem = new CrashDisk(spoilt);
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

  it("says which cursors have lost their places", async () => {
    const disk = new CrashDisk();
    const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
    for (let i = 0; i < 9; i++) await log.append("a", new Uint8Array(9));
    await log.cursor("a", "old").consume({ maxEntries: 1 });
    for (const name of ["old", "new", "last"]) await log.cursor("a", name).peek();
    const places = [
      log.cursor("a", "old").seek(3),
      log.cursor("a", "new").seek(4),
      log.cursor("a", "last").seek(5),
    ];
    await Promise.all(places);
    await log.close();
    const files = disk.files();
    flip(files, segment(1), (files.get(segment(1))?.length ?? 0) - 1);
    // With it, all but the last place could still be told.
    flip(files, "/log/closed.mark", 40);
    const { otherLosses } = await repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
    expect(otherLosses).toEqual([
      'The place of cursor "old" in topic "a": it was at 3, and is at 2 again.',
      'The place of cursor "new" in topic "a": it was at 4, and is not stored any more.',
      expect.stringMatching(/^Whatever else stood in the \d+ bytes from offset/),
    ]);
  });

  it("keeps the places of cursors that stand behind the corruption", async () => {
    const disk = new CrashDisk();
    const log = await openWalrus({ directory: "/log", segmentBytes: 4096 }, { fileSystem: disk });
    for (let i = 0; i < 30; i++) await log.append("a", new Uint8Array(400));
    await log.cursor("a", "old").consume({ maxEntries: 3 });
    await log.append("a", new Uint8Array(400).fill(7));
    await log.cursor("a", "old").consume({ maxEntries: 3 });
    await log.cursor("a", "new").consume({ maxEntries: 9 });
    await log.close();
    const files = disk.files();
    const last = segmentsOf(files).at(-1) as string;
    flip(files, last, Buffer.from(files.get(last) as Uint8Array).indexOf(Buffer.alloc(99, 7)));
    const fileSystem = new CrashDisk(files);
    const { otherLosses } = await repairWalrus("/log", {}, { fileSystem });
    expect(otherLosses).toEqual([
      expect.stringMatching(
        /^Whatever else stood in the 424 bytes from offset \d+ of 0+\d\.wal on, which cannot be read\.$/,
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
  ])(
    "names what is lost of a write that is corrupt %s, and says that there may be more",
    async (_, isFollowed) => {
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
      // It would prove that the write was whole.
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
          /^Whatever else stood in the \d+ bytes from offset \d+ of 0+1\.wal on/,
        ),
      ]);
    },
  );

  it("that drops what a missing file had says what else it cuts", async () => {
    const files = await closedLog();
    files.delete(segment(1));
    const last = segmentsOf(files).at(-1) as string;
    const bytes = files.get(last) as Uint8Array;
    flip(files, last, bytes.length - 1);
    flip(files, "/log/closed.mark", 40);
    const { lostBytes, otherLosses } = await repairWalrus(
      "/log",
      {},
      { fileSystem: new CrashDisk(files) },
    );
    expect(otherLosses).toEqual([
      expect.stringMatching(/^Whatever else stood in the 472 bytes from offset/),
    ]);
    expect(lostBytes).toBe(472);
  });

  it.each(["closed", "not closed"])(
    "gives up only the segment that is another log's, in a log that was %s",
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

  it("believes the mark of a close as to whose log it is, and loses nothing by another's segment behind its end", async () => {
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

  it("of a directory without a log can be told from one of a sound log", async () => {
    expect(await containsWalrus("/log", { fileSystem: new CrashDisk() })).toBe(false);
    expect(await containsWalrus("/log", { fileSystem: new CrashDisk(await closedLog()) })).toBe(
      true,
    );
    await expect(containsWalrus("/nowhere/at/all")).rejects.toThrow(
      "There is no directory /nowhere/at/all; check the path.",
    );
    await expect(containsWalrus("/dev/null")).rejects.toThrow("/dev/null is no directory");
  });
});

describe("the backup of a repair", () => {
  /** A log of which the last file but one is missing: the last one has to go. */
  const gapped = async (): Promise<Map<string, Uint8Array>> => {
    const files = await closedLog();
    files.delete(segment(segmentsOf(files).length - 1));
    return files;
  };
  const copiesIn = (disk: CrashDisk): string[] =>
    [...disk.files().keys()].filter((name) => /repair-backup-\d+\/\d+\.wal/.test(name));
  const noRoom = (): Error => Object.assign(new Error("ENOSPC"), { code: "ENOSPC" });

  it("takes removed files over instead of copying them", async () => {
    const files = await closedLog();
    const removed = (files.get(segment(1)) as Uint8Array).fill(0, 0, 600);
    const disk = new CrashDisk(files);
    const made: string[] = [];
    disk.onIo = async (operation, path) => void (operation === "write" && made.push(path));
    await repairWalrus("/log", {}, { fileSystem: disk });
    expect(disk.files().get(`/log/repair-backup-1/${segment(1).slice(5)}`)).toEqual(removed);
    expect(made).not.toContain(`/log/repair-backup-1/${segment(1).slice(5)}`);
  });

  it("takes no more room after each try that fails for want of it", async () => {
    const disk = new CrashDisk(await gapped());
    const before = new Map([...disk.files()].filter(([name]) => !name.includes("backup")));
    let writes = 0;
    for (let round = 0; round < 3; round++) {
      writes = 0;
      disk.fault = (operation, path) =>
        operation === "write" && path.includes("backup") && ++writes === 2 ? noRoom() : null;
      await expect(repairWalrus("/log", {}, { fileSystem: disk })).rejects.toMatchObject({
        code: "OCTOPII_WALRUS_IO_FAILED",
      });
      expect(copiesIn(disk).length).toBeLessThanOrEqual(1);
      for (const [name, bytes] of before) expect(disk.files().get(name)).toEqual(bytes);
    }
    disk.fault = null;
    expect(await repairWalrus("/log", {}, { fileSystem: disk })).toMatchObject({
      changed: true,
      backup: "/log/repair-backup-1",
    });
  });

  it("still tells what the first try lost after the second one was interrupted, too", async () => {
    const files = await gapped();
    const whole = await repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
    const disk = new CrashDisk(files);
    // The first is interrupted when it has written the log anew, and the second while it makes copies.
    disk.fault = (operation, path) =>
      operation === "rename" && /backup-1\/\d+\.wal$/.test(path) ? noRoom() : null;
    await expect(repairWalrus("/log", {}, { fileSystem: disk })).rejects.toThrow("ENOSPC");
    disk.fault = (operation, path) =>
      operation === "write" && path.includes("backup-2") ? noRoom() : null;
    await expect(repairWalrus("/log", {}, { fileSystem: disk })).rejects.toThrow("ENOSPC");
    disk.fault = null;
    const third = await repairWalrus("/log", {}, { fileSystem: disk });
    expect(whole.lost).not.toEqual([]);
    expect(third.lost).toEqual(whole.lost);
    expect(third.otherLosses).toEqual(whole.otherLosses);
  });
});

describe("the id of a log that was repaired", () => {
  const idOf = async (disk: CrashDisk, options = {}): Promise<string> => {
    const log = await openWalrus({ directory: "/log", ...options }, { fileSystem: disk });
    await log.close();
    return log.status().logId;
  };
  const flipped = (files: Map<string, Uint8Array>, name: string, at: number): CrashDisk => {
    const bytes = files.get(name) as Uint8Array;
    bytes[at < 0 ? bytes.length + at : at] = (bytes.at(at) as number) ^ 1;
    return new CrashDisk(files);
  };

  it("is another if anything is lost, and another again after the next loss", async () => {
    const files = await closedLog(1024 * 1024);
    const ids = [await idOf(new CrashDisk(files))];
    let disk = new CrashDisk(files);
    for (let round = 1; round <= 2; round++) {
      disk = flipped(disk.files(), segment(1), 20_000 - 5_000 * round);
      const { newLogId } = await repairWalrus("/log", {}, { fileSystem: disk });
      expect(ids).not.toContain(newLogId);
      const expectedLogId = ids.at(-1);
      await expect(
        openWalrus({ directory: "/log", expectedLogId }, { fileSystem: disk }),
      ).rejects.toMatchObject({
        code: "OCTOPII_WALRUS_WRONG_LOG",
        details: { found: newLogId, lostData: true },
      });
      // For good: opening and closing it changes nothing about that.
      for (let opened = 0; opened < 2; opened++) expect(await idOf(disk)).toBe(newLogId);
      expect((await verifyWalrus("/log", {}, { fileSystem: disk })).logId).toBe(newLogId);
      expect((await inspectWalrus("/log", { fileSystem: disk }))?.logId).toBe(newLogId);
      ids.push(newLogId as string);
    }
  });

  it.each([
    ["the index of a segment", segment(1), -30],
    ["the mark of its close", "/log/closed.mark", 30],
  ])("stays where only %s was corrupt", async (_, name, at) => {
    const files = await closedLog();
    const id = await idOf(new CrashDisk(files));
    const disk = flipped(files, name, at);
    await expect(openWalrus({ directory: "/log" }, { fileSystem: disk })).rejects.toThrow(
      "corrupt",
    );
    expect(await repairWalrus("/log", {}, { fileSystem: disk })).toMatchObject({
      changed: true,
      lost: [],
      newLogId: null,
    });
    expect(await idOf(disk, { expectedLogId: id })).toBe(id);
  });

  it("is another once more where the mark that keeps it is corrupt", async () => {
    const disk = flipped(await closedLog(), segment(2), 1000);
    const { newLogId } = await repairWalrus("/log", {}, { fileSystem: disk });
    const spoilt = flipped(disk.files(), "/log/repaired.mark", 40);
    await expect(openWalrus({ directory: "/log" }, { fileSystem: spoilt })).rejects.toThrow(
      "/log/repaired.mark is corrupt",
    );
    const again = await repairWalrus("/log", {}, { fileSystem: spoilt });
    expect(again.lost).toEqual([]);
    expect(again.newLogId).not.toBe(newLogId);
    expect(await idOf(spoilt)).toBe(again.newLogId);
  });

  it("is another before anything is lost, whenever a crash comes", {
    timeout: 60_000,
  }, async () => {
    const files = await closedLog();
    const id = await idOf(new CrashDisk(files));
    const disk = flipped(files, segment(2), 1000);
    const { states } = await repairWithCrashes(disk, 11);
    let opened = 0;
    for (const state of states) {
      const found = await idOf(state, { verifyOnOpen: "all" }).catch(() => null);
      if (found !== null) opened++;
      expect(found).not.toBe(id);
    }
    expect(opened).toBeGreaterThan(10);
  });
});
