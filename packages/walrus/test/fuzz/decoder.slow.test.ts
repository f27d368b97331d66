import { toDataView } from "@octopii/common";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { FrameKind, RecordType } from "../../src/format/format.ts";
import { readFrameHeader, writeFrameHeader } from "../../src/format/frame-codec.ts";
import { type Hasher, openHasher } from "../../src/format/hasher.ts";
import { decodeCleanShutdownMarker, encodeCleanShutdownMarker } from "../../src/format/marker.ts";
import {
  decodeCursorRecord,
  decodeTopicRecord,
  recordLength,
} from "../../src/format/record-codec.ts";
import {
  decodeDirectory,
  decodeLocations,
  decodeTrailer,
  encodeDirectory,
  encodeTrailer,
} from "../../src/format/segment-footer.ts";
import { decodeSegmentHeader, encodeSegmentHeader } from "../../src/format/segment-header.ts";
import { isWalrusError } from "../../src/index.ts";
import { FrameScanner } from "../../src/recovery/frame-scanner.ts";
import { ScanWindow } from "../../src/recovery/scan-window.ts";
import { readSegmentMetadata } from "../../src/recovery/segment-metadata.ts";
import { LogState } from "../../src/state/log-state.ts";
import { FrameBuilder } from "../../src/write/frame-builder.ts";
import { FrameRecords } from "../../src/write/frame-records.ts";
import { seededRandom } from "../support/crash-disk.ts";
import { memoryFile } from "../support/memory-file.ts";

const factor = process.env.OCTOPII_TEST_LONG === "1" ? 10 : 1;
const checksumSeed = 77n;
const windowSize = 4096;

let hasher: Hasher;
const { stackTraceLimit } = Error;
beforeAll(async () => {
  hasher = await openHasher();
  // Capturing stack traces for millions of errors would take 90% of the time.
  Error.stackTraceLimit = 0;
});
afterAll(() => {
  Error.stackTraceLimit = stackTraceLimit;
});

/**
 * A thousand times larger than any input, and far below the 4 GiB that a forged length can claim.
 */
const capBytes = 1024 * 1024;
let largestBytes = 0;
beforeEach(() => {
  largestBytes = 0;
  // These are the only types that decoders allocate by length.
  for (const kind of [Uint8Array, Uint32Array, Float64Array]) {
    const construct = (_: unknown, given: unknown[]): object => {
      if (typeof given[0] === "number")
        largestBytes = Math.max(largestBytes, given[0] * kind.BYTES_PER_ELEMENT);
      return Reflect.construct(kind, given);
    };
    vi.stubGlobal(kind.name, new Proxy(kind, { construct }));
  }
});
afterEach(() => {
  vi.unstubAllGlobals();
  expect(largestBytes).toBeGreaterThan(0);
  expect(largestBytes).toBeLessThanOrEqual(capBytes);
});

/**
 * Mutates `bytes` in place by flipping, overwriting, copying or truncating. Returns the remaining
 * part.
 */
function spoil(random: () => number, bytes: Uint8Array): Uint8Array {
  const below = (limit: number): number => Math.floor(random() * limit);
  let length = bytes.length;
  for (let again = 1 + below(3); again > 0; again--) {
    const at = below(length);
    const kind = below(5);
    if (kind === 0) bytes[at] = (bytes[at] ?? 0) ^ (1 << below(8));
    else if (kind === 1) bytes[at] = [0, 1, 0x7f, 0x80, 0xff][below(5)] ?? 0;
    else if (kind === 2) bytes.fill(below(2) * 0xff, at, at + 4 * (1 + below(2)));
    else if (kind === 3) length = Math.max(1, at);
    else bytes.copyWithin(at, below(length), Math.min(length, below(length) + 16));
  }
  return bytes.subarray(0, length);
}

/**
 * Checksum offsets. Half of the inputs get a valid checksum, to exercise the code after that check.
 */
const sealed = { header: 56, mark: 56, frame: 40 } as const;

/** Builds a frame with one record of each common type. */
function exampleFrame(): Uint8Array {
  const builder = new FrameBuilder();
  builder.addTopic(1, "topic", 1, 1);
  builder.add(RecordType.append, 1, 1, new Uint8Array(20));
  builder.addCursor(1, "cursor", 1);
  const place = { seed: checksumSeed, position: 0, previous: 5n, durable: 0 };
  return Uint8Array.from(Buffer.concat(builder.finish(FrameKind.commit, place, hasher).buffers));
}

type Decode = (bytes: Uint8Array, view: DataView) => unknown;

/**
 * Pairs each decoder with a valid input. On invalid input a decoder must return null or throw a
 * `WalrusError`.
 */
function decoders(): [Uint8Array, Decode][] {
  const record = (decode: typeof decodeTopicRecord | typeof decodeCursorRecord): Decode => {
    return (bytes, view) =>
      bytes.length >= 24 && recordLength(view, 0) <= bytes.length - 24 && decode(bytes, view, 0);
  };
  const seal = { sealAt: 100, directoryAt: 200, seal: 7n };
  const run = { topic: 1, first: 4, count: 10, bytes: 500, recordAt: 64 };
  const header = { version: 2, number: 3, logId: new Uint8Array(16), previous: 9n };
  const mark = { logId: new Uint8Array(16), segment: 4, end: 900, last: 8n };
  const frame = exampleFrame();
  return [
    [
      encodeSegmentHeader(header, hasher).bytes,
      (bytes) => decodeSegmentHeader("file", bytes, hasher),
    ],
    [
      encodeCleanShutdownMarker(mark, hasher),
      (bytes) => decodeCleanShutdownMarker("file", bytes, hasher),
    ],
    [
      encodeTrailer(seal, checksumSeed, hasher),
      (bytes) => decodeTrailer(bytes, checksumSeed, hasher),
    ],
    [encodeDirectory([run]), decodeDirectory],
    [encodeDirectory([run]), decodeLocations],
    [
      frame,
      (bytes, view) =>
        bytes.length >= 48 && readFrameHeader(bytes, view, 0, 0, checksumSeed, hasher),
    ],
    [frame.slice(48), record(decodeTopicRecord)],
    [frame.slice(-30), record(decodeCursorRecord)],
  ];
}

function expectTyped(decode: Decode, bytes: Uint8Array, view: DataView): void {
  try {
    decode(bytes, view);
  } catch (error) {
    if (!isWalrusError(error)) throw error;
  }
}

test(`decodes ${factor}000000 fuzzed inputs without crashing, hanging or over-allocating`, {
  timeout: 1_800_000,
}, () => {
  const random = seededRandom(5);
  const all = decoders();
  const scratch = new Uint8Array(512);
  for (let input = 0; input < factor * 1_000_000; input++) {
    const [example, decode] = all[input % all.length] ?? [scratch, decodeLocations];
    const copy = scratch.subarray(0, example.length);
    copy.set(example);
    const bytes = spoil(random, copy);
    const view = toDataView(bytes);
    const at = input % 3 === 0 ? sealed.frame : sealed.header;
    if (random() < 0.5 && bytes.length >= at + 8)
      view.setBigUint64(at, hasher.hash(bytes.subarray(0, at), 0n), true);
    expectTyped(decode, bytes, view);
    // Occasionally feed the input to all other decoders too.
    if (random() < 0.1) for (const [, other] of all) expectTyped(other, bytes, view);
  }
});

/** Builds a frame with random contents and valid checksums. */
function forged(random: () => number): Uint8Array {
  const below = (limit: number): number => Math.floor(random() * limit);
  const builder = new FrameBuilder();
  const count = below(4);
  for (let at = 0; at < count; at++) {
    const type = [1, 2, 3, 4, 5, 6, 7, 8, 128, 129, 200][below(11)] ?? 1;
    const index = [0, 1, 2, below(100), Number.MAX_SAFE_INTEGER, 2 ** 53 * 3][below(6)] ?? 1;
    builder.add(type, below(4), index, new Uint8Array(below(30)).fill(below(256)));
  }
  const place = { seed: checksumSeed, position: 0, previous: 5n, durable: below(100) };
  const bytes = Buffer.concat(builder.finish(1 + below(4), place, hasher).buffers);
  const copy = Uint8Array.from(bytes);
  if (below(3) === 0) {
    const header = readFrameHeader(copy, toDataView(copy), 0, 0, checksumSeed, hasher);
    const lie = {
      ...header,
      kind: below(5),
      count: below(2) === 0 ? 2 ** 32 - 1 : below(9),
      bodyBytes: below(2) === 0 ? 2 ** 32 - 1 : below(200),
    };
    writeFrameHeader(
      copy,
      toDataView(copy),
      { previous: 5n, durable: 0, fill: 0, weightedFill: 0, digest: 0n, ...lie },
      0,
      checksumSeed,
      hasher,
    );
  }
  return copy;
}

test(`scans and applies ${factor * 60_000} mutated or forged frames without crashing`, {
  timeout: 600_000,
}, async () => {
  const random = seededRandom(6);
  const window = new Uint8Array(windowSize);
  const records = new FrameRecords();
  const outcomes = { corrupt: 0, inconsistent: 0, applied: 0 };
  const example = exampleFrame();
  for (let input = 0; input < factor * 60_000; input++) {
    const bytes = input % 2 === 0 ? forged(random) : spoil(random, example.slice());
    const scanner = new FrameScanner(
      new ScanWindow(memoryFile(bytes), bytes.length, window),
      checksumSeed,
      hasher,
    );
    const frame = await scanner.read(0, records);
    if (frame.corrupt) {
      outcomes.corrupt++;
      continue;
    }
    const state = new LogState();
    state.segments.add(1, bytes.length, 0);
    const inconsistency =
      frame.header.kind === FrameKind.checkpoint
        ? state.loadCheckpoint(records)
        : state.applyCommit(records, 1);
    if (inconsistency === null) outcomes.applied++;
    else outcomes.inconsistent++;
  }
  for (const count of Object.values(outcomes)) expect(count).toBeGreaterThan(100);
});

test(`rejects ${factor * 30_000} random segment trailers as corrupt`, {
  timeout: 600_000,
}, async () => {
  const random = seededRandom(7);
  const header = encodeSegmentHeader(
    { version: 2, number: 1, logId: new Uint8Array(16), previous: 0n },
    hasher,
  ).bytes;
  for (let input = 0; input < factor * 30_000; input++) {
    const noise = Uint8Array.from({ length: 1 + Math.floor(random() * 200) }, () =>
      Math.floor(random() * 256),
    );
    const bytes = Buffer.concat([header, noise]);
    const failure = await readSegmentMetadata(
      "file",
      memoryFile(bytes),
      bytes.length,
      1,
      hasher,
    ).catch((error: unknown) => error);
    if (!isWalrusError(failure, "OCTOPII_WALRUS_CORRUPT"))
      expect.fail(`input ${input}: ${String(failure)}`);
  }
});
