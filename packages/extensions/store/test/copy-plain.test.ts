import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { copyAndMeasure, copyPlain, notPlain } from "../src/data/encoding/copy-plain.ts";
import { decodeValue, encodeValue } from "../src/data/encoding/values.ts";

const aValue = fc.anything({
  key: fc.oneof(fc.string({ unit: "binary" }), fc.constantFrom("__proto__", "constructor", "0")),
  ...{ withBigInt: true, withDate: true, withMap: true, withNullPrototype: true },
  ...{ withSparseArray: true, withTypedArray: true, withUnicodeString: true },
});

describe("copyPlain", () => {
  it("returns what the codec returns, within the size limit, or leaves the value to it", async () => {
    let copied = 0;
    await fc.assert(
      fc.property(aValue, fc.nat(2_000), (value, maxBytes) => {
        const copy = copyPlain(value, maxBytes);
        if (copy === notPlain) return;
        copied++;
        const encoded = encodeValue(value);
        expect(encoded.length).toBeLessThanOrEqual(maxBytes);
        expect(copy).toEqual(decodeValue(encoded));
      }),
      { numRuns: 2_000 },
    );
    expect(copied).toBeGreaterThan(200);
  });

  it("measures a copy as no larger than its CBOR, but counts its text and bytes", async () => {
    await fc.assert(
      fc.property(aValue, (value) => {
        const copied = copyAndMeasure(value, Infinity);
        if (copied) expect(copied.bytes).toBeLessThanOrEqual(encodeValue(value).length);
      }),
    );
    const value = { text: "x".repeat(1_000), bytes: Buffer.alloc(1_000), list: Array(1_000) };
    expect(copyAndMeasure(value, Infinity)?.bytes).toBeGreaterThan(3_000);
  });

  it("shares no object with the value", () => {
    const value = { list: [{ zero: -0 }], at: new Date(1), bytes: Buffer.of(1) };
    const copy = copyPlain(value, 1_000) as typeof value;
    expect(copy).toStrictEqual({ ...value, list: [{ zero: 0 }] });
    for (const key of ["list", "at", "bytes"] as const) expect(copy[key]).not.toBe(value[key]);
    expect(copy.list[0]).not.toBe(value.list[0]);
  });

  const cycle: unknown[] = [];
  cycle.push(cycle);

  it.each([
    ["a cycle", cycle],
    ["a function", { run: () => 1 }],
    ["a symbol as a key", { [Symbol("key")]: 1 }],
    ["a class instance", [new URL("https://example.com")]],
    ["an invalid date", { at: new Date(Number.NaN) }],
  ])("leaves %s to the codec", (_, value) => {
    expect(copyPlain(value, 1_000)).toBe(notPlain);
  });
});
