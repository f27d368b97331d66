/**
 * Unsigned little-endian numbers in bytes whose length the caller has checked. Without a `DataView`: to ask a small array for its buffer moves it
 * off V8's heap, which costs more than all else that is done with it.
 */
const twoTo32 = 2 ** 32;

export function readU32(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
  const high = (bytes[at + 2] as number) | ((bytes[at + 3] as number) << 8);
  return (low | (high << 16)) >>> 0;
}

/** Writes `value` modulo 2^32 and without its fraction. */
export function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

/** Exact if the result is a safe integer. */
export function readU64(bytes: Uint8Array, at: number): number {
  const high = readU32(bytes, at + 4);
  // A product would be a float to V8, and so would be every index and term that comes of it.
  return high === 0 ? readU32(bytes, at) : high * twoTo32 + readU32(bytes, at);
}

/** @param value - a safe integer from 0. */
export function writeU64(bytes: Uint8Array, at: number, value: number): void {
  writeU32(bytes, at, value);
  writeU32(bytes, at + 4, value / twoTo32);
}
