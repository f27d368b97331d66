import { crc32 } from "node:zlib";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { toFailureCode, toFailureNumber } from "../src/protocol/failure-codes.ts";
import { featureBatch } from "../src/protocol/frame-format.ts";
import {
  decodeAbort,
  decodeChunk,
  decodeCount,
  decodeOffer,
  encodeAbort,
  encodeChunk,
  encodeCount,
  encodeOffer,
  encodeTotal,
  matchesTotal,
} from "../src/protocol/frames.ts";

// A leading byte order mark must be preserved.
const text = fc
  .tuple(fc.constantFrom("", "\uFEFF"), fc.string({ unit: "grapheme", maxLength: 60 }))
  .map((parts) => parts.join(""));
const u32 = fc.integer({ min: 0, max: 2 ** 32 - 1 });
const size = fc.maxSafeNat();
const digest = fc.uint8Array({ minLength: 32, maxLength: 32 });
const body = (frame: Uint8Array): Uint8Array => frame.subarray(4);

describe("frame encoding", () => {
  it("round-trips offers", async () => {
    const offer = fc.record({
      id: fc.uint8Array({ minLength: 16, maxLength: 16 }),
      name: text,
      size,
      chunkBytes: u32,
      hash: fc.nat(255),
      features: u32,
      metadata: fc.dictionary(text, text, { maxKeys: 8 }),
    });
    await fc.assert(
      fc.property(offer, text, ({ name, metadata, ...common }, checksum) => {
        const attributes = { permissions: 0o640, modifiedAtMs: 1.5 };
        const entries = [
          { path: "a", size: null, attributes, mayCollide: true, isFinal: true },
          { path: "b", size: null, attributes, mayCollide: false, target: name },
          { path: `a/${name}`, size: 1, checksum, attributes, mayCollide: false },
        ];
        const rest = (common.features & featureBatch) === 0 ? common : { ...common, entries };
        const decoded = decodeOffer(body(encodeOffer({ ...rest, name, metadata })));
        expect(decoded).toEqual({
          ...rest,
          name,
          metadata: Object.fromEntries(Object.entries(metadata)),
        });
      }),
    );
  });

  it("drops setuid, setgid and sticky from an offer, and rejects an invalid time", () => {
    const offer = {
      id: new Uint8Array(16),
      name: "x",
      metadata: {},
      size: 1,
      chunkBytes: 1,
      hash: 1,
      features: 0,
    };
    const decode = (modifiedAtMs: number) =>
      decodeOffer(
        body(encodeOffer({ ...offer, attributes: { permissions: 0o7755, modifiedAtMs } })),
      );
    expect(decode(1.5)).toMatchObject({ attributes: { permissions: 0o755, modifiedAtMs: 1.5 } });
    expect(decode(Number.NaN)).toBe("the modification time NaN is invalid");
  });

  it("rejects a chunk with unknown flags", () => {
    const frame = Buffer.concat(encodeChunk(0, new Uint8Array(1))).subarray(4);
    frame[1] = 1;
    frame.writeUInt32LE(crc32(frame.subarray(14), crc32(frame.subarray(0, 10))), 10);
    expect(decodeChunk(frame)).toBe("a chunk has the unknown flags 1");
  });

  it("round-trips chunks and detects any flipped bit", async () => {
    const data = fc.uint8Array({ minLength: 1, maxLength: 300 });
    await fc.assert(
      fc.property(size, data, fc.nat(), (offset, bytes, flip) => {
        const frame = body(new Uint8Array(Buffer.concat(encodeChunk(offset, bytes))));
        expect(decodeChunk(frame)).toEqual({ offset, data: bytes });
        const bit = flip % (frame.length * 8);
        frame[bit >> 3] = (frame[bit >> 3] ?? 0) ^ (1 << (bit & 7));
        expect(decodeChunk(frame)).toBeNull();
      }),
    );
  });

  it("round-trips counts, totals and aborts", async () => {
    await fc.assert(
      fc.property(size, digest, fc.nat(65_535), fc.boolean(), (count, bytes, number, isUnknown) => {
        expect(decodeCount(body(encodeCount("ack", count)))).toBe(count);
        expect(
          matchesTotal(body(encodeTotal("end", { size: count, digest: bytes })), {
            size: count,
            digest: bytes,
          }),
        ).toBe(true);
        const other = bytes.map((byte, at) => (at === count % 32 ? byte ^ 1 : byte));
        expect(
          matchesTotal(body(encodeTotal("end", { size: count, digest: bytes })), {
            size: count,
            digest: other,
          }),
        ).toBe(false);
        const abort = {
          number,
          outcome: isUnknown ? "unknown" : "failed",
          reason: "not today.",
        } as const;
        expect(decodeAbort(body(encodeAbort(abort)))).toEqual(abort);
      }),
    );
  });

  it("never throws on arbitrary bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        for (const decode of [decodeOffer, decodeChunk, decodeCount, decodeAbort])
          expect(() => decode(bytes)).not.toThrow();
        expect(() => matchesTotal(bytes, { size: 0, digest: new Uint8Array(32) })).not.toThrow();
      }),
    );
  });

  it("strips control characters from abort reasons and truncates them", () => {
    const frame = encodeAbort({
      number: 1,
      outcome: "failed",
      reason: `\x1b[2J${"x".repeat(9_000)}`,
    });
    expect(frame.length).toBeLessThan(600);
    expect(decodeAbort(body(frame))?.reason).toMatch(/^ \[2Jx+$/);
  });
});

describe("error numbers", () => {
  it("match packages/shipping-lane/FORMAT.md and default to REJECTED", () => {
    expect(
      Array.from({ length: 13 }, (_, at) => toFailureCode(at + 1).replace("OCTOPII_LANE_", "")),
    ).toEqual([
      ...[
        "REJECTED",
        "TOO_LARGE",
        "EXISTS",
        "BUSY",
        "CORRUPT",
        "STORAGE_FAILED",
        "INTERRUPTED",
        "CANCELLED",
      ],
      ...["SOURCE_CHANGED", "SOURCE_FAILED", "PROTOCOL", "CLOSED", "NAME_INVALID"],
    ]);
    expect(toFailureCode(999)).toBe("OCTOPII_LANE_REJECTED");
    expect(toFailureNumber("a caller's abort reason")).toBe(8);
  });
});
