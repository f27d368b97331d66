import { expect, it } from "vitest";
import { hashBytes } from "../src/hash.ts";

it.each([1, 63, 64, 79, 200])("detects every flipped bit in %i bytes, at any offset", (length) => {
  const bytes = Uint8Array.from({ length }, (_, at) => 7 * at);
  const hashes = new Set([hashBytes(0, bytes), hashBytes(1, bytes)]);
  for (let bit = 0; bit < 8 * length; bit++) {
    const flipped = bytes.with(bit >> 3, (bytes[bit >> 3] as number) ^ (1 << (bit & 7)));
    hashes.add(hashBytes(0, flipped));
  }
  expect(hashes.size).toBe(8 * length + 2);
  expect(hashBytes(0, Uint8Array.of(9, ...bytes).subarray(1))).toBe(hashBytes(0, bytes));
});
