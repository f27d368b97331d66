import { describe, expect, it } from "vitest";
import { repairWalrus } from "../src/tools/index.js";
import { closedLog, listSegments, segment } from "./support/closed-log.js";
import { CrashDisk } from "./support/crash-disk.js";

describe("the backup of a repair", () => {
  /** A log whose second-to-last segment is missing, so the last one must be merged. */
  const gapped = async (): Promise<Map<string, Uint8Array>> => {
    const files = await closedLog();
    files.delete(segment(listSegments(files).length - 1));
    return files;
  };
  const copiesIn = (disk: CrashDisk): string[] =>
    [...disk.files().keys()].filter((name) => /repair-backup-\d+\/\d+\.wal/.test(name));
  const noRoom = (): Error => Object.assign(new Error("ENOSPC"), { code: "ENOSPC" });

  it("moves removed files instead of copying them", async () => {
    const files = await closedLog();
    const removed = (files.get(segment(1)) as Uint8Array).fill(0, 0, 600);
    const disk = new CrashDisk(files);
    const made: string[] = [];
    disk.onIo = async (operation, path) => void (operation === "write" && made.push(path));
    await repairWalrus("/log", {}, { fileSystem: disk });
    expect(disk.files().get(`/log/repair-backup-1/${segment(1).slice(5)}`)).toEqual(removed);
    expect(made).not.toContain(`/log/repair-backup-1/${segment(1).slice(5)}`);
  });

  it("does not grow with each attempt that fails with ENOSPC", async () => {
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

  it("still reports the first attempt's losses after a second interruption", async () => {
    const files = await gapped();
    const whole = await repairWalrus("/log", {}, { fileSystem: new CrashDisk(files) });
    const disk = new CrashDisk(files);
    // Interrupt the first attempt after it has rewritten the log, and the second while it writes
    // its backup.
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
