import { describe, expect, it } from "vitest";
import { openWalrus } from "../src/index.ts";
import { type LogContents, repairWalrus } from "../src/tools/index.ts";
import type { RepairOptions } from "../src/tools/repair/types.ts";
import { segment } from "./support/closed-log.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const dataLoss = { code: "OCTOPII_WALRUS_DATA_LOSS" };
const open = (fileSystem: CrashDisk) => openWalrus({ directory: "/log" }, { fileSystem });
const repair = (fileSystem: CrashDisk, options: RepairOptions = {}) =>
  repairWalrus("/log", options, { fileSystem });

/** Overwrites `length` bytes of the first segment, starting at `words`. */
function damage(disk: CrashDisk, words: string, length: number): CrashDisk {
  const files = disk.files();
  const at = Buffer.from(files.get(segment(1)) ?? []).indexOf(words);
  files.get(segment(1))?.fill(1, at, at + length);
  return new CrashDisk(files);
}

/** Returns a log that is damaged from the second entry of `busy` on. `brief` follows that entry. */
async function createDamaged(length: number, segmentBytes = 1024 * 1024): Promise<CrashDisk> {
  const fileSystem = new CrashDisk();
  const log = await openWalrus({ directory: "/log", segmentBytes }, { fileSystem });
  for (const topic of ["idle", "idle", "active"])
    await log.append(topic, Buffer.from(`<${topic}>`));
  for (let index = 1; index <= 20; index++) {
    await log.append("busy", Buffer.from(`<busy ${index}>`.padEnd(300)));
    if (index === 2) await log.append("brief", Buffer.from("<brief>"));
  }
  await log.append("active", Buffer.from("<active>"));
  await log.close();
  return damage(fileSystem, "<busy 2>", length);
}

/** Returns how many entries a replay of each topic yields, or its error code. */
async function replay(disk: CrashDisk): Promise<unknown[]> {
  await using log = await open(disk);
  return await Promise.all(
    ["idle", "active", "brief", "busy"].map((topic) =>
      log.read(topic, log.bounds(topic).first).then(
        ({ length }) => length,
        ({ code }) => code,
      ),
    ),
  );
}

describe("after a repair", () => {
  const { code } = dataLoss;

  it("only the topic that a single corrupt record belonged to is suspect", async () => {
    const disk = await createDamaged(1);
    expect((await repair(disk)).suspectTopics).toEqual(["busy"]);
    expect(await replay(disk)).toEqual([2, 2, 1, code]);
  });

  it("a topic that a segment's index confirms is readable", async () => {
    const disk = await createDamaged(600, 4096);
    await repair(disk);
    expect(await replay(disk)).toEqual([2, 2, code, code]);
  });

  it("topics that may have lost entries stay whole, and fail until that is accepted", async () => {
    const disk = await createDamaged(600);
    expect((await repair(disk)).moved).toMatchObject([{ topic: "busy" }]);
    await repair(disk, { acceptLoss: true, dryRun: true });
    await repair(disk);
    expect(await replay(disk)).toEqual([code, code, code, code]);
    await repair(disk, { acceptLoss: true });
    expect(await replay(disk)).toEqual([2, 2, 0, 17]);
  });

  it("every way to read across the place fails, and a read after it succeeds", async () => {
    const disk = await createDamaged(1);
    await repair(disk);
    await using log = await open(disk);
    for (const read of [
      () => log.get("busy", 2),
      () => log.readReverse("busy", 20),
      () => log.entries("busy", 3).next(),
      () => log.tail("busy", 3).next(),
      () => log.cursor("busy", "reader").peek(),
      () => log.cursor("busy", "reader").consume(),
    ])
      await expect(read()).rejects.toMatchObject(dataLoss);
    expect(await log.read("busy", 4)).toHaveLength(17);
  });

  it("another repair keeps the loss unaccepted, and shows its places to select", async () => {
    const first = await createDamaged(600);
    await repair(first);
    const disk = damage(first, "<busy 10>", 1);
    await repair(disk);
    expect(await replay(disk)).toEqual([code, code, code, code]);
    const select = async (log: LogContents): Promise<LogContents> => {
      expect(log.topics.find(({ name }) => name === "active")).toMatchObject({ first: 2 });
      return log;
    };
    expect(await repair(disk, { select, dryRun: true })).toMatchObject({ changed: true });
    await expect(repair(disk, { select: async () => undefined as never })).rejects.toThrow(
      "select(): its result must be an object",
    );
    expect(await replay(disk)).toEqual([code, code, code, code]);
  });

  it("the entries before a gap stay separated where some may have been replaced", async () => {
    const fileSystem = new CrashDisk();
    const log = await open(fileSystem);
    for (const name of ["a 1", "b 1", "b 2", "b 3", "b 4", "a 2", "a 3", "a 4"])
      await log.append(name.charAt(0), Buffer.from(`<${name}>`.padEnd(300)));
    await log.close();
    const disk = damage(damage(fileSystem, "<b 2>", 600), "<a 3>", 1);
    const { moved } = await repair(disk);
    expect(moved.filter(({ topic }) => topic === "a")).toMatchObject([
      { first: 1, next: 2, mayBeReplaced: true },
      { first: 2, next: 3 },
    ]);
  });

  it("a malformed record of the loss blocks every topic", async () => {
    const repaired = await createDamaged(1);
    await repair(repaired);
    const disk = new CrashDisk(repaired.files().set("/log/unaccepted-loss.json", Buffer.from("{")));
    expect(await replay(disk)).toEqual([code, code, code, code]);
  });
});
