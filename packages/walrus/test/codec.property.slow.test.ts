import { toDataView } from "@octopii/common";
import * as fc from "fast-check";
import { beforeAll, expect, test } from "vitest";
import { getUint64, setUint64 } from "../src/format/bytes.ts";
import { FrameKind, frameHeaderBytes, RecordType } from "../src/format/format.ts";
import { type Hasher, openHasher } from "../src/format/hasher.ts";
import { decodeSegmentHeader, encodeSegmentHeader } from "../src/format/segment-header.ts";
import { FrameScanner } from "../src/recovery/frame-scanner.ts";
import { ScanWindow, windowBytes } from "../src/recovery/scan-window.ts";
import { FrameBuilder } from "../src/write/frame-builder.ts";
import { FrameRecords } from "../src/write/frame-records.ts";

let hasher: Hasher;
beforeAll(async () => {
  hasher = await openHasher();
});

/** Creates a scanner over bytes in memory. */
function scannerOver(bytes: Uint8Array, seed: bigint): FrameScanner {
  const file = {
    read: async (buffer: Uint8Array, position: number) => {
      const part = bytes.subarray(position, position + buffer.length);
      buffer.set(part);
      return part.length;
    },
    write: () => Promise.reject(new Error("read only")),
    sync: () => Promise.reject(new Error("read only")),
    truncate: () => Promise.reject(new Error("read only")),
    stat: () => Promise.reject(new Error("read only")),
    setAttributes: () => Promise.reject(new Error("read only")),
    size: async () => bytes.length,
    close: async () => undefined,
  };
  return new FrameScanner(
    new ScanWindow(file, bytes.length, new Uint8Array(windowBytes)),
    seed,
    hasher,
  );
}

const safeIndex = fc.oneof(fc.integer({ min: 1, max: 1000 }), fc.maxSafeNat());
const lengths = fc.oneof(
  { weight: 20, arbitrary: fc.nat(300) },
  { weight: 1, arbitrary: fc.integer({ min: 65_535, max: 300_000 }) },
);
const record = fc.record({
  type: fc.constantFrom(RecordType.append, RecordType.truncateBack, RecordType.truncateFront, 200),
  topic: fc.integer({ min: 1, max: 0xff_ffff }),
  index: safeIndex,
  length: lengths,
  fill: fc.nat(255),
});

function build(
  records: readonly { type: number; topic: number; index: number; length: number; fill: number }[],
  position: number,
  seed: bigint,
) {
  const builder = new FrameBuilder();
  for (const { type, topic, index, length, fill } of records) {
    // Only entries may be longer than a window. Other records have almost no payload.
    const kept = type === RecordType.append ? length : 0;
    builder.add(type, topic, index, kept === 0 ? null : new Uint8Array(kept).fill(fill));
  }
  const frame = builder.finish(
    FrameKind.commit,
    { seed, position, previous: 17n, durable: position },
    hasher,
  );
  return { bytes: Buffer.concat(frame.buffers), frame, columns: builder.records };
}

function rows(records: FrameRecords): number[][] {
  return Array.from({ length: records.count }, (_, at) =>
    [
      records.types[at],
      records.topics[at],
      records.indexes[at],
      records.offsets[at],
      records.lengths[at],
    ].map((value) => value ?? -1),
  );
}

test("round-trips a frame at any offset", async () => {
  const frames = fc.record({
    records: fc.array(record, { maxLength: 40 }),
    position: fc.nat(5000),
    seed: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
  });
  await fc.assert(
    fc.property(frames, async ({ records, position, seed }) => {
      const { bytes, frame, columns } = build(records, position, seed);
      expect(bytes.length).toBe(frame.byteLength);
      const read = new FrameRecords();
      const found = await scannerOver(Buffer.concat([new Uint8Array(position), bytes]), seed).read(
        position,
        read,
      );
      expect(found).toMatchObject({ corrupt: false, end: position + bytes.length });
      if (!found.corrupt)
        expect(found.header).toMatchObject({
          kind: FrameKind.commit,
          count: records.length,
          previous: 17n,
          checksum: frame.checksum,
        });
      expect(rows(read)).toEqual(rows(columns));
      expect(rows(read).map(([type, topic, index]) => [type, topic, index])).toEqual(
        records.map(({ type, topic, index }) => [type, topic, index]),
      );
    }),
    { numRuns: 150 },
  );
});

test("rejects a frame at another offset, in another segment or with a flipped bit", async () => {
  const cases = fc.record({
    records: fc.array(record, { maxLength: 5 }),
    shift: fc.integer({ min: 1, max: 50 }),
    spot: fc.nat(),
    bit: fc.nat(7),
  });
  await fc.assert(
    fc.property(cases, async ({ records, shift, spot, bit }) => {
      const { bytes } = build(records, 100, 5n);
      const at = (position: number, content: Uint8Array) =>
        Buffer.concat([new Uint8Array(position), content]);
      const read = new FrameRecords();
      expect((await scannerOver(at(100, bytes), 5n).read(100, read)).corrupt).toBe(false);
      expect((await scannerOver(at(100 + shift, bytes), 5n).read(100 + shift, read)).corrupt).toBe(
        true,
      );
      expect((await scannerOver(at(100, bytes), 6n).read(100, read)).corrupt).toBe(true);
      const flipped = Uint8Array.from(bytes);
      flipped[spot % flipped.length] = (flipped[spot % flipped.length] ?? 0) ^ (1 << bit);
      expect((await scannerOver(at(100, flipped), 5n).read(100, read)).corrupt).toBe(true);
    }),
    { numRuns: 150 },
  );
});

test("never throws on random bytes, and finds a frame among them", async () => {
  const cases = fc.record({
    before: fc.uint8Array({ maxLength: 500 }),
    after: fc.uint8Array({ maxLength: 500 }),
    magics: fc.nat(20),
  });
  await fc.assert(
    fc.property(cases, async ({ before, after, magics }) => {
      const noise = Buffer.concat([
        before,
        ...Array.from({ length: magics }, () => Buffer.from("WLFR")),
        after,
      ]);
      const read = new FrameRecords();
      expect((await scannerOver(noise, 3n).read(0, read)).corrupt).toBe(true);
      expect(await scannerOver(noise, 3n).find(0)).toBe(null);
      const { bytes } = build(
        [{ type: 1, topic: 1, index: 1, length: 3, fill: 1 }],
        noise.length,
        3n,
      );
      expect(await scannerOver(Buffer.concat([noise, bytes, after]), 3n).find(0)).toBe(
        noise.length,
      );
    }),
    { numRuns: 300 },
  );
});

test("finds a frame that straddles the edge of the window", async () => {
  for (const position of [
    windowBytes - frameHeaderBytes,
    windowBytes - 47,
    windowBytes - 1,
    windowBytes,
    2 * windowBytes - 60,
  ]) {
    const { bytes } = build([], position, 3n);
    const file = Buffer.concat([new Uint8Array(position).fill(0x57), bytes]);
    expect(await scannerOver(file, 3n).find(1)).toBe(position);
  }
});

test("round-trips every safe integer as a uint64", async () => {
  const view = new DataView(new ArrayBuffer(8));
  await fc.assert(
    fc.property(fc.maxSafeNat(), (value) => {
      setUint64(view, 0, value);
      expect(getUint64(view, 0)).toBe(value);
      expect(view.getBigUint64(0, true)).toBe(BigInt(value));
    }),
  );
});

test("round-trips a segment header in the documented layout", async () => {
  const headers = fc.record({
    version: fc.constantFrom(2, 3),
    number: safeIndex,
    logId: fc.uint8Array({ minLength: 16, maxLength: 16 }),
    previous: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
  });
  await fc.assert(
    fc.property(headers, (header) => {
      const { bytes, checksum } = encodeSegmentHeader(header, hasher);
      expect(bytes.length).toBe(64);
      expect(decodeSegmentHeader("file", bytes, hasher)).toEqual({ ...header, checksum });
      expect(Buffer.from(bytes.subarray(0, 8)).toString()).toBe("OCTOWAL1");
      expect(toDataView(bytes).getUint16(8, true)).toBe(header.version);
    }),
  );
});

test("computes xxHash64 in one piece and incrementally", () => {
  expect(hasher.hash(new Uint8Array(0), 0n)).toBe(0xef46db3751d8e999n);
  expect(hasher.hash(new TextEncoder().encode("abc"), 0n)).toBe(0x44bc2cf5ad770999n);
  const bytes = Uint8Array.from({ length: 700_000 }, (_, at) => (at * 31) % 256);
  const whole = hasher.hash(bytes, 9n);
  expect(
    hasher
      .start(9n)
      .update(bytes.subarray(0, 1))
      .update(bytes.subarray(1, 400_000))
      .update(bytes.subarray(400_000))
      .digest(),
  ).toBe(whole);
});

test.each([10, 2 * windowBytes])(
  "rejects a record of %i bytes with unknown flags",
  async (length) => {
    // The flags byte follows the 56-bit index, so this index sets a flag under a valid checksum.
    const { bytes } = build(
      [{ type: RecordType.append, topic: 1, index: 2 ** 56, length, fill: 1 }],
      0,
      5n,
    );
    expect(bytes[frameHeaderBytes + 15]).toBe(1);
    expect((await scannerOver(bytes, 5n).read(0, new FrameRecords())).corrupt).toBe(true);
  },
);
