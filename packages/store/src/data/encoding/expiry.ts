import { asBuffer } from "./rows.js";
import { decodeValue } from "./values.js";

// The value of a row that expires starts with a byte that CBOR reserves, and the log time of the
// expiry (f64). Other rows are plain CBOR.
const marker = 0xfc;
const headerBytes = 9;

/** Returns Infinity for a row that does not expire. */
export const getExpiry = (stored: Uint8Array): number =>
  stored[0] === marker ? asBuffer(stored).readDoubleBE(1) : Infinity;

/** Returns the CBOR of a row, as a view. */
export const withoutExpiry = (stored: Uint8Array): Uint8Array =>
  stored[0] === marker ? stored.subarray(headerBytes) : stored;

/** Decodes the value of a row. */
export const decodeStored = (stored: Uint8Array): unknown => decodeValue(withoutExpiry(stored));

/** Returns the bytes to store for a value. */
export function withExpiry(value: Uint8Array, expiresAt: number): Uint8Array {
  if (expiresAt === Infinity) return value;
  const stored = Buffer.allocUnsafe(headerBytes + value.length);
  stored.set(value, stored.writeDoubleBE(expiresAt, stored.writeUInt8(marker)));
  return stored;
}
