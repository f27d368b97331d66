import { beforeAll, expect, test } from "vitest";
import {
  FrameKind,
  frameHeaderBytes,
  RecordType,
  segmentHeaderBytes,
} from "../src/format/format.ts";
import { type Hasher, openHasher } from "../src/format/hasher.ts";
import { decodeSegmentHeader, segmentSeed } from "../src/format/segment-header.ts";
import { openWalrus } from "../src/index.ts";
import { FrameBuilder } from "../src/write/frame-builder.ts";
import { CrashDisk } from "./support/crash-disk.ts";
import { payload } from "./support/model.ts";

const options = { directory: "/log", preallocateBytes: 0 };
const path = "/log/0000000000000001.wal";
/** The size of a segment header plus an empty checkpoint. */
const head = segmentHeaderBytes + frameHeaderBytes;

let hasher: Hasher;
beforeAll(async () => {
  hasher = await openHasher();
});

/** An unclosed log with one entry in topic 1. */
async function smallLog(): Promise<Uint8Array> {
  const disk = new CrashDisk();
  const log = await openWalrus(options, { fileSystem: disk });
  await log.append("a", payload("a1"));
  return disk.files().get(path) ?? new Uint8Array(0);
}

/**
 * Builds a frame that is valid for this log at `position`, after the frame with checksum
 * `previous`.
 */
function frameAt(
  log: Uint8Array,
  position: number,
  previous: bigint,
  index: number,
  text: string,
  kind: number = FrameKind.commit,
): Uint8Array {
  const seed = segmentSeed(decodeSegmentHeader(path, log.subarray(0, 64), hasher).logId, 1, hasher);
  const builder = new FrameBuilder();
  builder.add(RecordType.append, 1, index, payload(text));
  return Buffer.concat(
    builder.finish(kind, { seed, position, previous, durable: position }, hasher).buffers,
  );
}

/** Returns the checksum of the log's only commit frame. */
function lastChecksum(log: Uint8Array): bigint {
  return Buffer.from(log).readBigUInt64LE(head + 40);
}

async function open(...parts: Uint8Array[]): Promise<{ next: number; tornBytes: number }> {
  const log = await openWalrus(options, {
    fileSystem: new CrashDisk(new Map([[path, Buffer.concat(parts)]])),
  });
  return { next: log.bounds("a").next, tornBytes: log.status().recovery.tornBytes };
}

test("accepts a valid hand-built frame (control for the tests below)", async () => {
  const log = await smallLog();
  expect(await open(log, frameAt(log, log.length, lastChecksum(log), 2, "a2"))).toEqual({
    next: 3,
    tornBytes: 0,
  });
});

test("reports a valid frame with the wrong previous checksum as corruption", async () => {
  const log = await smallLog();
  await expect(
    open(log, frameAt(log, log.length, lastChecksum(log) + 1n, 2, "a2")),
  ).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_CORRUPT",
    details: {
      file: path,
      offset: log.length,
      problem: "the frame does not chain to the previous one",
    },
  });
});

test("reports a frame header that is followed by the records of another write", async () => {
  const log = await smallLog();
  const written = frameAt(log, log.length, lastChecksum(log), 2, "new");
  const older = frameAt(log, log.length, lastChecksum(log), 2, "old");
  const mixed = Buffer.concat([
    written.subarray(0, frameHeaderBytes),
    older.subarray(frameHeaderBytes),
  ]);
  await expect(open(log, mixed)).rejects.toThrow("do not match the frame's digest");
});

test.each([
  ["an unexpected index", 5, FrameKind.commit, /entry 5 of topic "a" where 2 was expected/],
  ["an unknown kind", 2, 9, /unknown frame kind 9/],
  ["a misplaced checkpoint", 2, FrameKind.checkpoint, /unexpected record type 1 in a checkpoint/],
  ["an entry in a seal", 2, FrameKind.seal, /unexpected record type 1 in a seal/],
])("reports a complete frame with %s as corruption", async (_, index, kind, problem) => {
  const log = await smallLog();
  const frame = frameAt(log, log.length, lastChecksum(log), index, "a2", kind);
  await expect(open(log, frame)).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_CORRUPT",
    message: expect.stringMatching(problem),
  });
});

test("leaves no bytes of a truncated tail after the next append", async () => {
  const log = await smallLog();
  const first = frameAt(log, log.length, lastChecksum(log), 2, "torn one".padEnd(100, "."));
  const disk = new CrashDisk(new Map([[path, Buffer.concat([log, first.subarray(0, -1)])]]));
  const opened = await openWalrus(options, { fileSystem: disk });
  expect(opened.status().recovery.tornBytes).toBe(first.length - 1);
  await opened.append("a", payload("2"));
  const bytes = disk.files().get(path) ?? new Uint8Array(0);
  expect(Buffer.from(bytes).includes("torn one")).toBe(false);
  expect(bytes.length).toBe(log.length + frameHeaderBytes + 24 + 3);
});
