const two32 = 0x1_0000_0000;

/** Writes a safe integer as an unsigned 64-bit number, without a BigInt. */
export function setUint64(view: DataView, at: number, value: number): void {
  // The setter truncates and reduces modulo 2^32. An explicit `%` would call into the C library.
  view.setUint32(at, value, true);
  view.setUint32(at + 4, value / two32, true);
}

/** Reads an unsigned 64-bit number. The caller must check that the result is a safe integer. */
export function getUint64(view: DataView, at: number): number {
  return view.getUint32(at + 4, true) * two32 + view.getUint32(at, true);
}

/** Whether `bytes` begins with `prefix`. */
export function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  return bytes.length >= prefix.length && prefix.every((byte, at) => bytes[at] === byte);
}

/** Whether two arrays have the same bytes. */
export function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && startsWith(one, other);
}
