import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { cborCodec } from "../src/index.ts";

const codec = cborCodec<unknown>();
const decode = (digits: string) => codec.decode(Buffer.from(digits.replaceAll(" ", ""), "hex"));
const manyKeys = Array.from({ length: 40 }, (_, at) => `61 ${(0x30 + at).toString(16)} 00`).join(
  "",
);

describe("CBOR from another encoder", () => {
  it.each([
    ["62 c328", "not valid UTF-8"],
    [`78 50 ${"61".repeat(79)} ff`, "not valid UTF-8"],
    ["a1 63 eda080 00", "not valid UTF-8"],
    ["64 efbbbf61", "byte order mark"],
    ["a2 6161 01 6161 02", 'repeats the key "a"'],
    ["a2 6161 01 780161 02", 'repeats the key "a"'],
    ["a2 01 01 6131 02", 'repeats the key "1"'],
    ["a2 20 01 3b0000000000000000 02", 'repeats the key "-1"'],
    ["a2 6161 a1 6162 00 6161 02", 'repeats the key "a"'],
    ["81 a1 6161 a2 6162 00 6162 00", 'repeats the key "b"'],
    [`b829 ${manyKeys} 6130 00`, 'repeats the key "0"'],
    ["d90103 a2 01 01 1801 02", 'repeats the key "1"'],
    ["a1 69 5f5f70726f746f5f5f 01", "__proto__"],
    ["a1 f5 01", "neither text nor an integer"],
  ])("refuses %s", (digits, problem) => {
    expect(() => decode(digits)).toThrow(problem);
  });

  it.each<[string, unknown]>([
    ["a2 01 6161 6161 6161", { 1: "a", a: "a" }],
    ["a2 6161 a1 6162 00 6162 a1 6161 00", { a: { b: 0 }, b: { a: 0 } }],
    [
      "d90103 a2 01 01 6131 02",
      new Map<unknown, number>([
        [1, 1],
        ["1", 2],
      ]),
    ],
  ])("decodes %s", (digits, value) => {
    expect(decode(digits)).toEqual(value);
  });

  it("accepts all keys and strings that its own encoder writes", async () => {
    const odd = fc.constantFrom(
      "__proto__",
      "\ufeffa",
      "\ud800",
      "1",
      1,
      1n,
      -1,
      -1n,
      2 ** 53,
      2n ** 60n,
      2n ** 60n + 1n,
      0.5,
      null,
    );
    const key = fc.oneof(
      odd,
      fc.string({ unit: "binary", maxLength: 40 }),
      fc.constant(0).map(() => ({})),
    );
    await fc.assert(
      fc.property(fc.array(key, { maxLength: 50, size: "max" }), (keys) => {
        const entries = keys.map((one) => [one, one] as const);
        for (const value of [new Map(entries), Object.fromEntries(entries)]) {
          const bytes = codec.encode(value);
          expect(codec.encode(codec.decode(bytes))).toEqual(bytes);
        }
      }),
    );
  });
});

describe("the result of encode()", () => {
  it("retains no more than the pool of Node.js, also after a large message", () => {
    const large = codec.encode(Buffer.alloc(3 * 1024 * 1024));
    expect(large.buffer.byteLength).toBe(large.length);
    expect(codec.encode("small").buffer.byteLength).toBeLessThanOrEqual(Buffer.poolSize + 64);
  });

  it("stays intact when another result is transferred", () => {
    const [kept, moved] = [codec.encode("kept"), codec.encode("moved")];
    try {
      structuredClone(moved, { transfer: [moved.buffer as ArrayBuffer] });
    } catch {
      // Newer versions of Node.js throw here. Older ones copy the buffer.
    }
    expect(codec.decode(kept)).toBe("kept");
  });
});

it("quotes only the start of a large key", () => {
  expect(() => codec.encode({ ["k".repeat(1e6)]: () => 0 })).toThrow(/^.{1,400}$/);
});
