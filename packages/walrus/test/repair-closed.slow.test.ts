import { describe, expect, it } from "vitest";
import { openWalrus } from "../src/index.ts";
import { repairWalrus } from "../src/tools/index.ts";
import { closedLog, segment } from "./support/closed-log.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const text = (words: string): Uint8Array => new TextEncoder().encode(words);

/** A closed log whose last segment has replaced entries, followed by other entries. */
async function replacedLog(
  sync: "always" | "interval" | "never",
): Promise<Map<string, Uint8Array>> {
  const disk = new CrashDisk();
  const log = await openWalrus(
    { directory: "/log", segmentBytes: 8192, sync },
    { fileSystem: disk },
  );
  for (let i = 1; i <= 30; i++) await log.append("a", text(`old${i}`.padEnd(400)));
  for (const words of ["spoil me", "sound"]) await log.append("corrupt", text(words));
  await log.truncateBack("a", 28);
  await log.append("a", text("new28"));
  for (let i = 1; i <= 5; i++) await log.append("behind", text(`kept${i}`));
  await log.close();
  return disk.files();
}

function corruptLastSegment(files: Map<string, Uint8Array>): void {
  const last = files.get(segment(2)) as Uint8Array;
  const at = Buffer.from(last).indexOf("spoil me");
  expect(at).toBeGreaterThan(0);
  last[at] = (last[at] as number) ^ 1;
}

async function readContents(fileSystem: CrashDisk) {
  const log = await openWalrus({ directory: "/log", verifyOnOpen: "all" }, { fileSystem });
  const behind = await log.read("behind", log.bounds("behind").first);
  const newest = await log.get("a", 28);
  await log.close();
  return {
    behind: behind.map(({ payload }) => Buffer.from(payload).toString()),
    newest: Buffer.from(newest?.payload ?? []).toString(),
  };
}

const kept = { behind: [1, 2, 3, 4, 5].map((i) => `kept${i}`), newest: "new28" };

describe("a repair of a closed log", () => {
  const spoils: [string, (files: Map<string, Uint8Array>) => unknown][] = [
    [
      "is truncated",
      (files) => files.set(segment(1), (files.get(segment(1)) as Uint8Array).slice(0, 3000)),
    ],
    ["has lost its head", (files) => files.get(segment(1))?.fill(0, 0, 600)],
  ];

  describe.each(spoils)("when an older segment %s", (_, spoil) => {
    it.each(["always", "interval", "never"] as const)(
      "keeps the entries after corruption in the last segment, with sync %s",
      async (sync) => {
        const files = await replacedLog(sync);
        spoil(files);
        corruptLastSegment(files);
        const fileSystem = new CrashDisk(files);
        const { lost } = await repairWalrus("/log", { acceptLoss: true }, { fileSystem });
        expect(lost.map(({ topic }) => topic).sort()).toEqual(["a", "corrupt"]);
        expect(await readContents(fileSystem)).toEqual(kept);
      },
    );
  });

  it("restores replaced entries when the last segment is missing", async () => {
    const disk = new CrashDisk();
    const log = await openWalrus({ directory: "/log", segmentBytes: 4096 }, { fileSystem: disk });
    for (let i = 1; i <= 12; i++) await log.append("a", text(`old${i}`.padEnd(400)));
    await log.truncateBack("a", 2);
    await log.append("a", text("new2"));
    await log.close();
    const files = disk.files();
    expect(files.delete(segment(2))).toBe(true);
    const fileSystem = new CrashDisk(files);
    expect(
      (await repairWalrus("/log", { acceptLoss: true }, { fileSystem })).newLogId,
    ).not.toBeNull();
    const again = await openWalrus({ directory: "/log" }, { fileSystem });
    expect(Buffer.from((await again.get("a", 2))?.payload ?? []).toString()).toContain("old2");
    await again.close();
  });

  it("reverts to the truncation point of the last segment, at any offset", async () => {
    const files = await closedLog(1024 * 1024);
    const whole = files.get(segment(1)) as Uint8Array;
    // Each entry takes 472 bytes.
    for (let gone = 1; gone < 1000; gone += 37) {
      const fileSystem = new CrashDisk(
        new Map(files).set(segment(1), whole.slice(0, whole.length - gone)),
      );
      expect(
        (await repairWalrus("/log", { acceptLoss: true }, { fileSystem })).newLogId,
      ).not.toBeNull();
      const log = await openWalrus({ directory: "/log" }, { fileSystem });
      expect(log.bounds("a")).toEqual({ first: 1, next: 61 - Math.ceil(gone / 472) });
      await log.close();
    }
  });
});

it("reports a lost torn write but keeps the log ID, as recovery would", async () => {
  const files = await closedLog();
  files.delete("/log/closed.mark");
  const last = files.get(
    segment([...files.keys()].filter((name) => name.endsWith(".wal")).length),
  ) as Uint8Array;
  // The last frame lacks its header, and has data up to its last byte.
  last.fill(0, -472, -424).fill(1, -400);
  const head = files.get(segment(2)) as Uint8Array;
  head[30] = (head[30] as number) ^ 1;
  const report = await repairWalrus(
    "/log",
    { acceptLoss: true },
    { fileSystem: new CrashDisk(files) },
  );
  expect(report).toMatchObject({ changed: true, newLogId: null });
  expect(report.otherLosses).toEqual([expect.stringContaining("A torn write of 472 bytes")]);
});

it.each<[string, (files: Map<string, Uint8Array>) => unknown]>([
  ["an entry", corruptLastSegment],
  ["an index", (files) => files.get(segment(1))?.fill(0, -8)],
])("stops a repair of %s on a read error, and loses nothing extra on retry", async (_, spoil) => {
  const files = await replacedLog("never");
  spoil(files);
  const { lost, newLogId } = await repairWalrus(
    "/log",
    { acceptLoss: true },
    { fileSystem: new CrashDisk(files) },
  );
  for (let failing = 1; ; failing++) {
    const fileSystem = new CrashDisk(files);
    let reads = 0;
    fileSystem.fault = (operation) =>
      operation === "read" && ++reads === failing ? new Error("EIO") : null;
    const report = await repairWalrus("/log", { acceptLoss: true }, { fileSystem }).catch(
      (error: unknown) => {
        expect(error).toMatchObject({ code: "OCTOPII_WALRUS_IO_FAILED" });
        return repairWalrus("/log", { acceptLoss: true }, { fileSystem });
      },
    );
    if (reads < failing) return;
    expect(await readContents(fileSystem)).toEqual(kept);
    expect(report).toMatchObject({
      lost,
      newLogId: newLogId === null ? null : expect.any(String),
    });
  }
});
