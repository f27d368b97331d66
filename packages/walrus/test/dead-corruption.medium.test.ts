import { noopLogger } from "@octopii/common";
import type { Logger } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import { openWalrus, type Walrus } from "../src/index.ts";
import { repairWalrus, verifyWalrus } from "../src/tools/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";

/** Corruption of live and dead data in a log of several segments. */

const segment = (number: number): string => `/log/${String(number).padStart(16, "0")}.wal`;
const open = (fileSystem: CrashDisk, options = {}): Promise<Walrus> =>
  openWalrus({ directory: "/log", segmentBytes: 4096, ...options }, { fileSystem });

/** Finds the offset of a payload of `length` bytes equal to `fill`. */
const findPayload = (
  files: Map<string, Uint8Array>,
  path: string,
  fill: number,
  length: number,
): number => Buffer.from(files.get(path) ?? new Uint8Array()).indexOf(Buffer.alloc(length, fill));

function flip(files: Map<string, Uint8Array>, path: string, at: number): CrashDisk {
  const bytes = (files.get(path) ?? new Uint8Array()).slice();
  bytes[at] = (bytes[at] ?? 0) ^ 1;
  return new CrashDisk(new Map([...files, [path, bytes]]));
}

/**
 * Topic "raft" has 60 entries, with the first nine truncated. Topic "idle" has one entry before
 * them and one in the middle.
 */
async function makeLog(): Promise<Map<string, Uint8Array>> {
  const disk = new CrashDisk();
  const log = await open(disk);
  await log.append("idle", new Uint8Array(40).fill(201));
  for (let i = 1; i <= 60; i++) {
    await log.append("raft", new Uint8Array(200).fill(i));
    if (i === 30) await log.append("idle", new Uint8Array(40).fill(202));
  }
  await log.truncateFront("raft", 10);
  await log.close();
  expect(log.status()).toMatchObject({ firstSegment: 1, recovery: { deadCorruption: [] } });
  expect(log.status().segments).toBeGreaterThan(3);
  return disk.files();
}

async function readContents(log: Walrus): Promise<Record<string, number[]>> {
  const read = async (topic: string): Promise<number[]> =>
    (await log.read(topic, log.bounds(topic).first)).map(({ payload }) => payload[0] ?? 0);
  return { raft: await read("raft"), idle: await read("idle") };
}

const upTo = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

describe("corruption of truncated entries", () => {
  it("is reported by verify as harmless and left alone by repair", async () => {
    const files = await makeLog();
    const disk = flip(files, segment(1), findPayload(files, segment(1), 5, 200));
    const before = disk.files();
    const report = await verifyWalrus("/log", {}, { fileSystem: disk });
    expect(report).toMatchObject({ valid: true, problem: null });
    expect(report.topics).toMatchObject([
      { name: "idle", first: 1, next: 3 },
      { name: "raft", first: 10, next: 61 },
    ]);
    expect(report.deadCorruption).toEqual([
      {
        file: segment(1),
        offset: expect.any(Number),
        problem: expect.stringContaining("checksum"),
      },
    ]);
    expect(await repairWalrus("/log", { acceptLoss: true }, { fileSystem: disk })).toMatchObject({
      changed: false,
      lost: [],
      newLogId: null,
    });
    expect(disk.files()).toEqual(before);
  });

  it("is logged by verifyOnOpen all without failing the open", async () => {
    const files = await makeLog();
    const fileSystem = flip(files, segment(1), findPayload(files, segment(1), 5, 200));
    const warnings: unknown[] = [];
    const logger: Logger = {
      ...noopLogger,
      warn: (fields: unknown) => void warnings.push(fields),
    };
    const log = await openWalrus(
      { directory: "/log", segmentBytes: 4096, verifyOnOpen: "all" },
      { fileSystem, logger },
    );
    expect(await readContents(log)).toEqual({ raft: upTo(10, 60), idle: [201, 202] });
    expect(log.status().recovery.deadCorruption).toEqual([
      expect.objectContaining({ file: segment(1) }),
    ]);
    expect(warnings).toEqual(log.status().recovery.deadCorruption);
    await log.close();
  });
});

describe("corruption of live entries", () => {
  it.each([
    {
      name: "drops only them, and moves the earlier entries of their topic",
      fill: 20,
      length: 200,
      raft: upTo(21, 60),
      idle: [201, 202],
    },
    {
      name: "leaves other topics intact",
      fill: 202,
      length: 40,
      raft: upTo(10, 60),
      idle: [],
    },
  ])("$name", async ({ fill, length, raft, idle }) => {
    const files = await makeLog();
    const path = [1, 2, 3]
      .map(segment)
      .find((one) => findPayload(files, one, fill, length) >= 0) as string;
    const disk = flip(files, path, findPayload(files, path, fill, length));
    await expect(open(disk, { verifyOnOpen: "all" })).rejects.toMatchObject({
      code: "OCTOPII_WALRUS_CORRUPT",
      details: { file: path },
    });
    const report = await repairWalrus("/log", { acceptLoss: true }, { fileSystem: disk });
    const isRaft = fill === 20;
    expect(report.lost).toEqual([
      isRaft ? { topic: "raft", first: 20, next: 21 } : { topic: "idle", first: 2, next: 3 },
    ]);
    expect(report.newLogId).not.toBeNull();
    const log = await open(disk, { verifyOnOpen: "all" });
    expect(await readContents(log)).toEqual({ raft, idle });
    expect(report.moved).toMatchObject([isRaft ? { first: 10, next: 20 } : { first: 1, next: 2 }]);
    expect(log.bounds("idle").next).toBe(3);
    await log.close();
  });

  it("never undoes a truncation or loses later segments, at any offset", {
    timeout: 60_000,
  }, async () => {
    const files = await makeLog();
    const size = files.get(segment(2))?.length ?? 0;
    for (let at = 64; at < size; at += 37) {
      const disk = flip(files, segment(2), at);
      await repairWalrus("/log", { acceptLoss: true }, { fileSystem: disk });
      const log = await open(disk, { verifyOnOpen: "all" });
      const { raft = [] } = await readContents(log);
      expect(raft).toEqual(upTo(log.bounds("raft").first, 60));
      expect(raft.length, `flipped at ${at}`).toBeGreaterThan(25);
      expect(raft.length).toBeLessThan(52);
      await log.close();
    }
  });
});

describe("corruption in the last segment", () => {
  it("loses one entry of one topic and nothing of the other nine", async () => {
    const disk = new CrashDisk();
    const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
    const topics = Array.from({ length: 10 }, (_, at) => `t${at}`);
    for (let burst = 1; burst <= 10; burst++) {
      await Promise.all(
        topics.flatMap((topic) =>
          upTo(1, 7).map((at) => log.append(topic, new Uint8Array(50).fill(burst * 7 + at))),
        ),
      );
    }
    await log.truncateFront("t5", 30);
    await log.close();
    const files = disk.files();
    const corrupted = flip(files, segment(1), findPayload(files, segment(1), 9, 50));
    const report = await repairWalrus("/log", { acceptLoss: true }, { fileSystem: corrupted });
    expect(report.lost).toEqual([{ topic: "t0", first: 2, next: 3 }]);
    const again = await openWalrus(
      { directory: "/log", verifyOnOpen: "all" },
      { fileSystem: corrupted },
    );
    for (const topic of topics) {
      const first = topic === "t0" ? 3 : topic === "t5" ? 30 : 1;
      expect(again.bounds(topic)).toEqual({ first, next: 71 });
      expect((await again.read(topic, first)).map(({ payload }) => payload[0])).toEqual(
        upTo(first + 7, 77),
      );
    }
    await again.close();
  });
});
