import { expect, test } from "vitest";
import { readU64, writeU64 } from "../src/index.ts";

test.each([
  0,
  0x01020304,
  2 ** 31,
  2 ** 32 - 1,
  2 ** 32,
  0x01020304050607,
  Number.MAX_SAFE_INTEGER,
])("writes and reads %d as a little-endian u64", (value) => {
  const bytes = Buffer.alloc(9, 0xaa);
  writeU64(bytes, 1, value);
  expect(bytes.readBigUInt64LE(1)).toBe(BigInt(value));
  expect(readU64(bytes, 1)).toBe(value);
});
