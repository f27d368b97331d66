import assert from "node:assert/strict";

/** Returns position-dependent bytes, so that lost, duplicated or reordered data is detected. */
export function pattern(length: number, salt = 0): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let index = 0; index < length; index += 1)
    bytes[index] = (Math.imul(index ^ (index >>> 8) ^ (index >>> 16), 31) + salt) & 0xff;
  return bytes;
}

/** Compares large arrays and reports only the first difference. */
export function assertSameBytes(actual: Uint8Array, expected: Uint8Array, what: string): void {
  const length = Math.min(actual.length, expected.length);
  for (let index = 0; index < length; index += 1) {
    if (actual[index] !== expected[index]) {
      assert.fail(
        `${what}: byte ${index} of ${expected.length} is ${actual[index]}, expected ${expected[index]}`,
      );
    }
  }
  assert.equal(actual.length, expected.length, `${what}: wrong number of bytes`);
}
