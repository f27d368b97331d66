import { expect, test } from "vitest";
import { chainHash } from "../../src/oracles/entry-hash.ts";

test("hashes every bit of an entry's data, including trailing zeros", () => {
  const all: Uint8Array[] = [];
  for (let length = 0; length <= 9; length++) {
    all.push(new Uint8Array(length));
    for (let bit = 0; bit < 8 * length; bit++)
      all.push(new Uint8Array(length).fill(1 << (bit % 8), bit >> 3, (bit >> 3) + 1));
  }
  expect(
    new Set(all.map((data) => chainHash(0, { index: 1, term: 1, kind: "command", data }))).size,
  ).toBe(all.length);
});
