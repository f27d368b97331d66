import { describe, expect, it } from "vitest";
import { maxTopicId, recordHeaderBytes } from "../src/format/format.ts";
import { openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { LogState } from "../src/state/log-state.ts";
import { type DumpedRecord, dumpWalrus, inspectWalrus, repairWalrus } from "../src/tools/index.ts";
import { segment } from "./support/closed-log.ts";
import { CrashDisk } from "./support/crash-disk.ts";
import { describeLog, payload } from "./support/model.ts";

const open = (fileSystem = new CrashDisk(), options: Partial<WalrusOptions> = {}) =>
  openWalrus({ directory: "/log", segmentBytes: 4096, ...options }, { fileSystem });

/** Appends three entries to topic `a`. */
const fill = (log: Walrus, text: string) =>
  log.appendBatch([{ topic: "a", append: [1, 2, 3].map((n) => payload(`${text}${n}`)) }]);

const toText = (entries: readonly { payload: Uint8Array }[]): string =>
  Buffer.concat(entries.map((entry) => entry.payload)).toString();

const allNew = "<new1><new2><new3>";

describe("deleteTopic()", () => {
  it("frees the topic's share of maxTopics, maxCursors and maxDiskBytes", async () => {
    const disk = new CrashDisk();
    const limits = { maxTopics: 1, maxCursors: 1, maxDiskBytes: 4 * 4096 };
    for (let round = 1; round <= 12; round++) {
      await using log = await open(disk, limits);
      for (const topic of [`first ${round}`, `second ${round}`]) {
        for (const old of log.topics()) await log.deleteTopic(old);
        await log.append(topic, payload("entry", 3000));
        await log.cursor(topic, "reader").seek(2);
        expect(log.topics()).toEqual([topic]);
      }
    }
  });

  it("frees the space that the topics used in checkpoints", async () => {
    await using log = await open(new CrashDisk(), { maxDiskBytes: 8 * 4096 });
    await log.append("kept", new Uint8Array(2000));
    const createUntilFull = async (): Promise<void> => {
      for (let n = 0; ; n++) await log.append(`${n}`.padEnd(200, "x"), new Uint8Array(1));
    };
    for (let round = 0; round < 5; round++) {
      await expect(createUntilFull()).rejects.toMatchObject({ code: "OCTOPII_WALRUS_FULL" });
      const created = log.topics().slice(1);
      expect(created.length).toBeGreaterThan(10);
      await Promise.all(created.map((topic) => log.deleteTopic(topic)));
    }
  });

  it("resolves a repeated call only when the deletion is written", async () => {
    await using log = await open();
    await fill(log, "old");
    void log.deleteTopic("a");
    await log.deleteTopic("a");
    expect(await log.read("a", 1)).toEqual([]);
  });

  it("rejects the late checkpoint of an old cursor", async () => {
    await using log = await open();
    await fill(log, "old");
    const old = log.cursor("a", "reader");
    await old.consume();
    await old.checkpoint(1);
    const late = expect(old.checkpoint(3)).rejects.toMatchObject({ code: "OCTOPII_WALRUS_CLOSED" });
    await Promise.all([log.deleteTopic("a"), fill(log, "new"), late]);
    expect(log.cursors("a").size).toBe(0);
    expect(toText(await log.cursor("a", "reader").consume())).toBe(allNew);
  });

  it("rejects the read of an old cursor that was waiting for a back truncation", async () => {
    await using log = await open();
    await fill(log, "old");
    const old = log.cursor("a", "reader");
    await old.seek(2);
    // The read starts in a microtask: after the truncation, and before the deletion.
    const consumed = old.consume();
    const replaced = Promise.resolve().then(() =>
      Promise.all([log.deleteTopic("a"), fill(log, "new")]),
    );
    const truncated = log.truncateBack("a", 3);
    await expect(consumed).rejects.toMatchObject({ code: "OCTOPII_WALRUS_CLOSED" });
    await Promise.all([replaced, truncated]);
  });

  it("rejects the topic's calls that wait for space, and admits the others", async () => {
    await using log = await open(new CrashDisk(), { maxDiskBytes: 4 * 4096, whenFull: "wait" });
    const old = payload("old", 3500);
    for (let count = 0; count < 4; count++) await log.append("a", old);
    const waiting = Promise.allSettled([
      log.append("unwritten", old),
      log.append("a", old),
      log.appendBatch([
        { topic: "a", truncateFront: 3 },
        { topic: "b", append: [old] },
      ]),
      log.append("b", old),
    ]);
    await Promise.all([log.deleteTopic("unwritten"), log.deleteTopic("a"), fill(log, "new")]);
    const rejected = { reason: { code: "OCTOPII_WALRUS_TRUNCATED", outcome: "failed" } };
    expect(await waiting).toMatchObject([rejected, rejected, rejected, { value: 1 }]);
    expect(log.topics()).toEqual(["b", "a"]);
    expect(toText(await log.read("a", 1))).toBe(allNew);
  });

  it("gives the whole new topic to readers that start during the deletion", async () => {
    await using log = await open(new CrashDisk(), { retention: "consumed" });
    await fill(log, "old");
    await log.cursor("a", "reader").seek(3);
    const writes = [log.truncateFront("a", 3), log.deleteTopic("a"), fill(log, "new")];
    const cursor = log.cursor("a", "reader");
    const [tailed, consumed] = await Promise.all([log.tail("a", 1).next(), cursor.consume()]);
    await Promise.all(writes);
    expect(toText([tailed.value])).toBe("<new1>");
    expect(toText(consumed)).toBe(allNew);
    expect([...log.cursors("a")]).toEqual([["reader", 1]]);
  });

  it("fails old iterators, whether they are waiting, paused or unused", async () => {
    await using log = await open();
    const early = log.tail("a", 1, { maxEntries: 1 });
    await fill(log, "old");
    const paused = log.entries("a", 1, { maxBytes: 1 });
    const unused = log.tail("a", 2);
    const truncated = { code: "OCTOPII_WALRUS_TRUNCATED", details: { first: 1 } };
    const waiting = expect(log.tail("a", 4).next()).rejects.toMatchObject(truncated);
    await Promise.all([early.next(), paused.next()]);
    await Promise.all([log.deleteTopic("a"), fill(log, "new"), waiting]);
    for (const iterator of [early, paused, unused])
      await expect(iterator.next()).rejects.toMatchObject(truncated);
  });

  it("keeps a rewrite in progress from copying old entries into the new topic", async () => {
    const disk = new CrashDisk();
    await using log = await open(disk);
    await fill(log, "old");
    disk.onIo = async (operation) => {
      if (operation !== "read") return;
      disk.onIo = null;
      await Promise.all([log.deleteTopic("a"), fill(log, "new")]);
    };
    await log.reclaim(true);
    expect(toText(await log.read("a", 1))).toBe(allNew);
  });

  it("wraps topic IDs around, past those in use and over an old topic's sealed runs", () => {
    const state = new LogState();
    state.declare({ id: 1, name: "a", first: 1, next: 3 });
    expect(state.findFreeId(maxTopicId - 1)).toBe(maxTopicId);
    expect(state.findFreeId(maxTopicId)).toBe(2);
    state.addSealedRuns(1, [{ topic: 1, first: 1, count: 5, bytes: 500, recordAt: 900 }]);
    state.addSealedRuns(2, [{ topic: 1, first: 1, count: 2, bytes: 60, recordAt: 900 }]);
    expect(state.topic("a")?.runs).toMatchObject([{ table: { segment: 2 }, bytes: 60 }]);
  });
});

describe("size()", () => {
  it("is exact for a topic that was truncated inside a sealed segment", async () => {
    const disk = new CrashDisk();
    const log = await open(disk);
    for (const length of [3000, 10, 20, 2000]) await log.append("a", new Uint8Array(length));
    await log.truncateFront("a", 2);
    await log.close();
    await using reopened = await open(disk);
    expect([await reopened.size("a"), await reopened.size("unknown")]).toEqual([2030, 0]);
  });
});

describe("a repair", () => {
  it.each([
    ["is readable in a corrupt frame", "cursor", (log: Walrus) => log.sync()],
    ["is revealed by a new topic", "deleteTopic", (log: Walrus) => fill(log, "new")],
    [
      "is revealed by a checkpoint",
      "deleteTopic",
      (log: Walrus) => log.append("b", payload("b", 4000)),
    ],
  ])("keeps a deletion that %s", async (_, corruptType, continueLog) => {
    const disk = new CrashDisk();
    const log = await open(disk, { retention: "consumed" });
    await log.append("b", payload("b"));
    await fill(log, "old");
    await log.cursor("a", "reader").seek(3);
    log.cursor("a", "late");
    await log.deleteTopic("a");
    await continueLog(log);
    const expected = await describeLog(log);
    await log.close();
    const summary = await inspectWalrus("/log", { fileSystem: disk });
    expect(summary?.topics.map(({ name }) => name)).toEqual(log.topics());

    const records: DumpedRecord[] = [];
    await dumpWalrus("/log", (record) => records.push(record), {}, { fileSystem: disk });
    const corrupt = records.findLast(({ type }) => type === corruptType);
    expect(corrupt).toMatchObject({ topic: "a", segment: 1 });
    const at = corrupt?.offset ?? 0;
    const files = disk.files();
    files.get(segment(1))?.fill(0xff, at, at + recordHeaderBytes);
    // Corruption in dead data alone needs no repair.
    files.get("/log/closed.mark")?.fill(0xff, 56);
    const fileSystem = new CrashDisk(files);
    const report = await repairWalrus("/log", { acceptLoss: true }, { fileSystem });
    expect(report).toMatchObject({ changed: true, lost: [], moved: [] });
    await using repaired = await open(fileSystem);
    expect(await describeLog(repaired)).toBe(expected);
  });
});
