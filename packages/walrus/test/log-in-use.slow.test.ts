import { describe, expect, test } from "vitest";
import { openWalrus, type Walrus } from "../src/index.ts";
import type { DumpReport } from "../src/tools/dump.ts";
import { type DumpedRecord, dumpWalrus, inspectWalrus, verifyWalrus } from "../src/tools/index.ts";
import type { ToolDependencies } from "../src/tools/log-directory.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const mib = 1024 * 1024;

/** Runs a tool and returns the log's topics, or the problem. */
type Look = (dependencies: ToolDependencies) => Promise<unknown>;

const looks: readonly (readonly [string, Look])[] = [
  ["inspectWalrus", async (dependencies) => (await inspectWalrus("/log", dependencies))?.topics],
  [
    "verifyWalrus",
    async (dependencies) => {
      const { problem, topics } = await verifyWalrus("/log", {}, dependencies);
      return problem ?? topics;
    },
  ],
  [
    "dumpWalrus",
    async (dependencies) => {
      const given: DumpedRecord[] = [];
      await dumpWalrus("/log", (record) => void given.push(record), {}, dependencies);
      const places = given.map(({ segment, offset }) => segment * mib * 4 + offset);
      expect(places).toEqual([...new Set(places)].toSorted((a, b) => a - b));
      const last = given.findLast(({ type }) => type === "append");
      return [{ name: last?.topic, next: (last?.index ?? 0) + 1 }];
    },
  ],
];

/** A log, and an event that happens while a tool reads it. */
interface Scene {
  readonly log: Walrus;
  /** Returns the log handle that is current afterwards. */
  readonly event: () => Promise<Walrus>;
}

/**
 * Runs the scenario repeatedly, triggering the event at the first file read, then the second, and
 * so on.
 */
async function runDuringEvent(
  look: Look,
  begin: (disk: CrashDisk) => Promise<Scene>,
): Promise<unknown[]> {
  const found: unknown[] = [];
  for (let at = 1, happened = true; happened; at++) {
    const disk = new CrashDisk();
    const { event, log: first } = await begin(disk);
    let log = first;
    let reads = 0;
    happened = false;
    disk.onIo = async (operation) => {
      if (operation !== "read" || ++reads !== at) return;
      happened = true;
      log = await event();
    };
    found.push(await look({ fileSystem: disk }).catch((error: unknown) => error));
    await log.close();
  }
  expect(found.length).toBeGreaterThan(3);
  return found;
}

const open = (disk: CrashDisk, segmentBytes?: number): Promise<Walrus> =>
  openWalrus({ directory: "/log", segmentBytes }, { fileSystem: disk });

describe.each(looks)("%s reports no corruption when the log", (_, look) => {
  test("grows during the read", async () => {
    const found = await runDuringEvent(look, async (disk) => {
      const log = await open(disk);
      const end = mib - 700;
      while (log.status().bytes < end)
        await log.append("a", new Uint8Array(Math.min(50_000, end - log.status().bytes)));
      const event = async (): Promise<Walrus> => {
        for (let i = 0; i < 10; i++) await log.append("a", new Uint8Array(100));
        return log;
      };
      return { log, event };
    });
    for (const topics of found) expect(topics).toMatchObject([{ name: "a" }]);
  });

  test("loses its oldest segments", async () => {
    const found = await runDuringEvent(look, async (disk) => {
      const log = await open(disk, 4096);
      for (let i = 0; i < 20; i++) await log.append("a", new Uint8Array(1000));
      const event = async (): Promise<Walrus> => {
        await log.truncateFront("a", 18);
        while (log.status().firstSegment < 5) await new Promise((resolve) => setImmediate(resolve));
        return log;
      };
      return { log, event };
    });
    for (const topics of found) expect(topics).toMatchObject([{ name: "a", next: 21 }]);
  });

  test.each(["is opened", "is opened and closed again"])("%s", async (what) => {
    const found = await runDuringEvent(look, async (disk) => {
      const log = await open(disk, 4096);
      for (let i = 0; i < 10; i++) await log.append("a", new Uint8Array(1000));
      await log.close();
      const event = async (): Promise<Walrus> => {
        const again = await open(disk, 4096);
        await again.append("a", new Uint8Array(1000));
        if (what.endsWith("again")) await again.close();
        return again;
      };
      return { log, event };
    });
    for (const topics of found) expect(topics).toMatchObject([{ name: "a" }]);
  });
});

describe("dumpWalrus with a writer faster than its receiver", () => {
  /** Dumps a log of 28 segments that loses two and gains two after each dumped frame. */
  async function dumpSlowly(onRecord: (record: DumpedRecord) => void): Promise<DumpReport> {
    const disk = new CrashDisk();
    const log = await open(disk, 4096);
    const payload = new Uint8Array(3000);
    for (let i = 0; i < 28; i++) await log.append("a", payload);
    const ready = async (): Promise<void> => {
      const { firstSegment } = log.status();
      for (let i = 0; i < 2; i++) await log.append("a", payload);
      await log.truncateFront("a", log.bounds("a").first + 2);
      while (log.status().firstSegment < firstSegment + 2)
        await new Promise((resolve) => setImmediate(resolve));
    };
    try {
      return await dumpWalrus("/log", onRecord, { ready }, { fileSystem: disk });
    } finally {
      await log.close();
    }
  }

  test("skips removed segments repeatedly and reports an incomplete dump", async () => {
    const segments = new Set<number>();
    expect(await dumpSlowly(({ segment }) => void segments.add(segment))).toEqual({
      isComplete: false,
    });
    expect([...segments]).toEqual([1, 5, 9, 13, 17, 21, 25]);
  });

  test("reports a complete dump if nothing was removed", async () => {
    const fileSystem = new CrashDisk();
    const log = await open(fileSystem, 4096);
    for (let i = 0; i < 3; i++) await log.append("a", new Uint8Array(3000));
    expect(await dumpWalrus("/log", () => undefined, {}, { fileSystem })).toEqual({
      isComplete: true,
    });
    await log.close();
  });

  test("rejects with the receiver's error", async () => {
    const enough = new Error("enough");
    let appends = 0;
    const dumped = dumpSlowly(({ type }) => {
      if (type === "append" && ++appends === 1) throw enough;
    });
    await expect(dumped).rejects.toBe(enough);
    expect(appends).toBe(1);
  });
});
