import { describe, expect, it } from "vitest";
import { openWalrus } from "../src/index.ts";
import { inspectWalrus, repairWalrus, verifyWalrus } from "../src/tools/index.ts";
import { closedLog, segment } from "./support/closed-log.ts";
import { CrashDisk } from "./support/crash-disk.ts";
import { repairWithCrashes } from "./support/repair-with-crashes.ts";

describe("the ID of a repaired log", () => {
  const readLogId = async (disk: CrashDisk, options = {}): Promise<string> => {
    const log = await openWalrus({ directory: "/log", ...options }, { fileSystem: disk });
    await log.close();
    return log.status().logId;
  };
  const flipped = (files: Map<string, Uint8Array>, name: string, at: number): CrashDisk => {
    const bytes = files.get(name) as Uint8Array;
    bytes[at < 0 ? bytes.length + at : at] = (bytes.at(at) as number) ^ 1;
    return new CrashDisk(files);
  };

  it("changes with each repair that loses data", async () => {
    const files = await closedLog(1024 * 1024);
    const ids = [await readLogId(new CrashDisk(files))];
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
      // The new ID persists across reopens.
      for (let opened = 0; opened < 2; opened++) expect(await readLogId(disk)).toBe(newLogId);
      expect((await verifyWalrus("/log", {}, { fileSystem: disk })).logId).toBe(newLogId);
      expect((await inspectWalrus("/log", { fileSystem: disk }))?.logId).toBe(newLogId);
      ids.push(newLogId as string);
    }
  });

  it.each([
    ["the index of a segment", segment(1), -30],
    ["the clean shutdown marker", "/log/closed.mark", 30],
  ])("stays the same when only %s was corrupt", async (_, name, at) => {
    const files = await closedLog();
    const id = await readLogId(new CrashDisk(files));
    const disk = flipped(files, name, at);
    await expect(openWalrus({ directory: "/log" }, { fileSystem: disk })).rejects.toThrow(
      "corrupt",
    );
    expect(await repairWalrus("/log", {}, { fileSystem: disk })).toMatchObject({
      changed: true,
      lost: [],
      newLogId: null,
    });
    expect(await readLogId(disk, { expectedLogId: id })).toBe(id);
  });

  it("changes when the last segment is missing and the shutdown marker is corrupt", async () => {
    const files = await closedLog();
    files.delete(segment(8));
    const fileSystem = flipped(files, "/log/closed.mark", 30);
    expect((await repairWalrus("/log", {}, { fileSystem })).newLogId).not.toBeNull();
  });

  it("changes before any data is lost, wherever a crash occurs", {
    timeout: 60_000,
  }, async () => {
    const files = await closedLog();
    const id = await readLogId(new CrashDisk(files));
    const disk = flipped(files, segment(2), 1000);
    const { states } = await repairWithCrashes(disk, 11);
    let opened = 0;
    for (const state of states) {
      const found = await readLogId(state, { verifyOnOpen: "all" }).catch(() => null);
      if (found !== null) opened++;
      expect(found).not.toBe(id);
    }
    expect(opened).toBeGreaterThan(0);
  });
});
