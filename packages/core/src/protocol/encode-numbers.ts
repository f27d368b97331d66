import { writeU64 } from "@octopii/common";

/** Encodes safe integers as consecutive little-endian u64. */
export function encodeNumbers(numbers: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(8 * numbers.length);
  for (const [at, number] of numbers.entries()) writeU64(bytes, 8 * at, number);
  return bytes;
}
