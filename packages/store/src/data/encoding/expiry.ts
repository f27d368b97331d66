import { asBuffer } from "./rows.js";
import { decodeValue } from "./values.js";

// The stored value of a row with a TTL is a marker byte, the log time of its expiry (f64), and the
// CBOR. Other rows are plain CBOR, which never starts with the marker because CBOR reserves it.
const marker = 0xfc;
const headerBytes = 9;

/** Returns Infinity for a row that does not expire. */
export const getExpiry = (stored: Uint8Array): number =>
  stored[0] === marker ? asBuffer(stored).readDoubleBE(1) : Infinity;

/** Strips the expiry header, if any, and returns the CBOR. It shares memory with `stored`. */
export const withoutExpiry = (stored: Uint8Array): Uint8Array =>
  stored[0] === marker ? stored.subarray(headerBytes) : stored;

/** Decodes the value of a row. */
export const decodeStored = (stored: Uint8Array): unknown => decodeValue(withoutExpiry(stored));

/** Prepends the expiry header to a CBOR value, unless `expiresAt` is Infinity. */
export function withExpiry(value: Uint8Array, expiresAt: number): Uint8Array {
  if (expiresAt === Infinity) return value;
  const stored = Buffer.allocUnsafe(headerBytes + value.length);
  stored.set(value, stored.writeDoubleBE(expiresAt, stored.writeUInt8(marker)));
  return stored;
}
