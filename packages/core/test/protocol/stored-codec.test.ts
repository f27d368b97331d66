import { expect, it } from "vitest";
import { createStoredCodec } from "../../src/protocol/stored-codec.ts";

const codec = createStoredCodec();

// The codec of commit 7c2178c4 wrote these bytes. Never change them.
it.each<[string, unknown]>([
  [
    "8600201818fb41f0000000000000fb4270000000000000fb3ff8000000000000",
    [0, -1, 24, 2 ** 32, 2 ** 40, 1.5],
  ],
  ["821b0000000000000001c249400000000000000000", [1n, 2n ** 70n]],
  ["83f5f6f7", [true, null, undefined]],
  ["6b6e61c3af766520f09f9099", "naïve 🐙"],
  ["d9bb904200d8", "\ud800"],
  ["a16161a1616201", { a: { b: 1 } }],
  ["d9bb9182695f5f70726f746f5f5f01", JSON.parse('{"__proto__":1}')],
  ["d90103a101d90102816161", new Map([[1, new Set(["a"])]])],
  [
    "82c11a6553f100c1fb41d954fc4007df3b",
    [new Date(1_700_000_000_000), new Date(1_700_000_000_123)],
  ],
  ["834101d8404102d84d420300", [Buffer.of(1), Uint8Array.of(2), Int16Array.of(3)]],
])("writes and reads %s", (hex, value) => {
  expect(Buffer.from(codec.encode(value)).toString("hex")).toBe(hex);
  expect(codec.decode(Buffer.from(hex, "hex"))).toEqual(value);
});

it("replaces the keys of a row with the number of its structure", () => {
  const rows = createStoredCodec({ structures: { list: [["a"]], select: () => 0 } });
  const hex = "d9e0008101";
  expect(Buffer.from(rows.encode({ a: 1 })).toString("hex")).toBe(hex);
  expect(rows.decode(Buffer.from(hex, "hex"))).toEqual({ a: 1 });
});
