import { describe, expect, it } from "vitest";
import { openWalrus, type Walrus } from "../src/index.ts";
import { repairWalrus, verifyWalrus } from "../src/tools/index.ts";
import type { RepairOptions } from "../src/tools/repair/types.ts";
import { CrashDisk } from "./support/crash-disk.ts";
import { repairWithCrashes } from "./support/repair-with-crashes.ts";

const segment = "/log/0000000000000001.wal";
const text = (words: string): Uint8Array => new TextEncoder().encode(words);

/** Runs `write` on a single-segment log, closes it and returns its files. */
async function createLog(
  write: (log: Walrus) => Promise<unknown>,
): Promise<Map<string, Uint8Array>> {
  const disk = new CrashDisk();
  const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
  await write(log);
  await log.close();
  return disk.files();
}

/**
 * Corrupts `length` bytes at `distance` before the payload `words`, repairs the log and returns its
 * contents.
 */
async function repaired(
  files: Map<string, Uint8Array>,
  words: string,
  distance: number,
  length = 1,
  topic = "a",
  select?: RepairOptions["select"],
) {
  const bytes = files.get(segment) as Uint8Array;
  const at = Buffer.from(bytes).indexOf(words) - distance;
  for (let i = at; i < at + length; i++) bytes[i] = (bytes[i] as number) ^ 0x15;
  const disk = new CrashDisk(files);
  const { lost, moved } = await repairWalrus(
    "/log",
    { acceptLoss: true, select },
    { fileSystem: disk },
  );
  const log = await openWalrus({ directory: "/log", verifyOnOpen: "all" }, { fileSystem: disk });
  const entries = await log.read(topic, log.bounds(topic).first);
  await log.close();
  return { lost, moved, entries: entries.map(({ payload }) => Buffer.from(payload).toString()) };
}

const range = (prefix: string, first: number, last: number): string[] =>
  Array.from({ length: last - first + 1 }, (_, at) => `${prefix}${first + at}`);

describe("the head of a segment", () => {
  const second = "/log/0000000000000002.wal";
  const twoSegments = async (): Promise<Map<string, Uint8Array>> => {
    const disk = new CrashDisk();
    const log = await openWalrus({ directory: "/log", segmentBytes: 4096 }, { fileSystem: disk });
    for (let i = 0; i < 12; i++) await log.append("a", new Uint8Array(400));
    await log.cursor("a", "reader", { mode: "at-most-once" }).consume();
    await log.close();
    return disk.files();
  };

  it("is rebuilt after any single corrupt byte, keeping the log ID", async () => {
    const files = await twoSegments();
    const valid = files.get(second) as Uint8Array;
    // Search for the next frame's whole magic, since random bytes may match part of it.
    const length = Buffer.from(valid).indexOf("WLFR", 65);
    expect(length).toBeGreaterThan(112);
    for (let at = 0; at < length; at += 3) {
      const disk = new CrashDisk(
        new Map(files).set(second, valid.with(at, (valid[at] as number) ^ 1)),
      );
      expect(await repairWalrus("/log", { acceptLoss: true }, { fileSystem: disk })).toMatchObject({
        changed: true,
        lost: [],
        newLogId: null,
      });
      expect(await verifyWalrus("/log", {}, { fileSystem: disk })).toMatchObject({
        valid: true,
        topics: [{ first: 1, next: 13, cursors: { reader: 13 } }],
      });
    }
  });

  it("does not restore the old ID when rebuilt after a loss", async () => {
    const files = await twoSegments();
    const { logId } = await openWalrus(
      { directory: "/log" },
      { fileSystem: new CrashDisk(files) },
    ).then(async (log) => {
      const status = log.status();
      await log.close();
      return status;
    });
    files.get(segment)?.fill(0, 0, 512);
    const head = files.get(second) as Uint8Array;
    head[30] = (head[30] as number) ^ 1;
    const disk = new CrashDisk(files);
    const { lost, newLogId } = await repairWalrus(
      "/log",
      { acceptLoss: true },
      { fileSystem: disk },
    );
    expect([lost.length, newLogId]).toEqual([1, expect.any(String)]);
    const old = openWalrus({ directory: "/log", expectedLogId: logId }, { fileSystem: disk });
    await expect(old).rejects.toMatchObject({ code: "OCTOPII_WALRUS_WRONG_LOG" });
  });

  it("cannot be repaired if no file has the log ID, and nothing is changed", async () => {
    const files = await twoSegments();
    for (const name of [segment, second]) files.get(name)?.fill(0, 0, 600);
    files.delete("/log/closed.mark");
    const disk = new CrashDisk(files);
    await expect(repairWalrus("/log", { acceptLoss: true }, { fileSystem: disk })).rejects.toThrow(
      "Nothing was changed. Restore the directory from a backup",
    );
    expect(disk.files()).toEqual(files);
  });
});

describe("a repair", () => {
  const replaced = (): Promise<Map<string, Uint8Array>> =>
    createLog(async (log) => {
      for (const words of [...range("old", 1, 8)]) await log.append("a", text(words));
      await log.append("idle", text("kept"));
      await log.appendBatch([
        { topic: "a", truncateBack: 5 },
        { topic: "a", append: range("new", 5, 8).map(text) },
      ]);
      for (const words of range("new", 9, 12)) await log.append("a", text(words));
    });

  it("finds the records after one with a corrupt length, and serves no replaced entry", async () => {
    // The truncation is the record before that of new5.
    const { lost, entries } = await repaired(await replaced(), "new5", 48);
    expect(entries).toEqual([...range("old", 1, 4), ...range("new", 5, 12)]);
    expect(lost).toEqual([]);
  });

  it("sets aside entries that unreadable records may have replaced, for select", async () => {
    const { moved, entries } = await repaired(
      await replaced(),
      "new5",
      48,
      24 + 28 * 4,
      "a",
      async (log) => log,
    );
    expect(entries).toEqual(range("new", 9, 12));
    expect(moved[0]).toMatchObject({ topic: "a", first: 1, next: 9, mayBeReplaced: true });
  });

  it.each(["never", "interval", "always"] as const)(
    "keeps the entries after corruption in a closed log, with sync %s",
    async (sync) => {
      const disk = new CrashDisk();
      const log = await openWalrus({ directory: "/log", sync }, { fileSystem: disk });
      for (const words of range("entry", 1, 9)) await log.append("a", text(words));
      await log.close();
      const { lost, entries } = await repaired(disk.files(), "entry4", 0);
      expect(entries).toEqual(range("entry", 5, 9));
      expect(lost).toEqual([{ topic: "a", first: 4, next: 5 }]);
    },
  );

  it.each([
    [
      "a bad byte in a log that was closed without a sync",
      1024 * 1024,
      (files: Map<string, Uint8Array>) => files.get(segment)?.fill(1, 3200, 3201),
    ],
    [
      "a missing file",
      4096,
      (files: Map<string, Uint8Array>) => files.delete("/log/0000000000000002.wal"),
    ],
  ])(
    "loses the same entries to %s wherever a crash interrupts it",
    { timeout: 60_000 },
    async (_, segmentBytes, spoil) => {
      const disk = new CrashDisk();
      const log = await openWalrus(
        { directory: "/log", segmentBytes, sync: "never" },
        { fileSystem: disk },
      );
      for (let i = 0; i < 40; i++) await log.append("a", new Uint8Array(400));
      await log.close();
      const files = disk.files();
      spoil(files);
      const { report: whole, states } = await repairWithCrashes(new CrashDisk(files), 13, 2, 3);
      expect(whole.lost).toEqual([
        { topic: "a", first: expect.any(Number), next: expect.any(Number) },
      ]);
      for (const state of new Map(states.map((one) => [one.fingerprint(), one])).values()) {
        const again = await repairWalrus("/log", { acceptLoss: true }, { fileSystem: state });
        if (again.changed)
          expect(again).toMatchObject({ lost: whole.lost, otherLosses: whole.otherLosses });
        const opened = await openWalrus(
          { directory: "/log", verifyOnOpen: "all" },
          { fileSystem: state },
        );
        expect(opened.bounds("a")).toEqual({ first: whole.lost[0]?.next, next: 41 });
        await opened.close();
      }
    },
  );

  it("does not probe every number in a long payload for a record", async () => {
    const numbers = new Uint8Array(
      Uint32Array.from({ length: 50_000 }, (_, at) => at % 60_000).buffer,
    );
    const files = await createLog(async (log) => {
      await log.append("a", text("first"));
      await log.appendBatch([
        { topic: "a", append: [numbers] },
        { topic: "b", append: [text("beside")] },
      ]);
      await log.append("a", text("last"));
    });
    const bytes = files.get(segment) as Uint8Array;
    const at = Buffer.from(bytes).indexOf("beside") - 100_000;
    bytes[at] = (bytes[at] as number) ^ 1;
    const disk = new CrashDisk(files);
    let reads = 0;
    disk.onIo = async (operation) => {
      if (operation === "read") reads++;
    };
    await repairWalrus("/log", { acceptLoss: true }, { fileSystem: disk });
    expect(reads).toBeLessThan(1_000);
    const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
    expect([log.bounds("a"), log.bounds("b")]).toEqual([
      { first: 3, next: 4 },
      { first: 1, next: 2 },
    ]);
    await log.close();
  });

  it("loses no other topic's entries to one corrupt record of a commit", async () => {
    const write = async (log: Walrus): Promise<void> => {
      for (let i = 1; i <= 5; i++)
        await log.appendBatch(
          ["a", "b", "c", "d"].map((topic) => ({ topic, append: [text(`entry ${topic}${i}`)] })),
        );
    };
    for (const topic of ["b", "c", "d"]) {
      // A shorter payload may also occur in the random log ID or in a checksum.
      const { lost, entries } = await repaired(await createLog(write), "entry a3", 24, 1, topic);
      expect(entries).toEqual(range(`entry ${topic}`, 1, 5));
      expect(lost).toEqual([{ topic: "a", first: 3, next: 4 }]);
    }
  });
});
