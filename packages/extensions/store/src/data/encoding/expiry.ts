import { asBuffer } from "./rows.ts";

// The stored value of a row with a TTL is a marker byte, the log time of its expiry (f64), and the
// CBOR. If the TTL is its table's default, the log time of the write (f64) follows the expiry.
// A row that was explicitly made permanent has the expiry Infinity, so that `update` can keep it.
// Other rows are plain CBOR, which never starts with a marker because CBOR reserves both.

const ownMarker = 0xfc;
const defaultMarker = 0xfd;
const ownHeaderBytes = 9;
const defaultHeaderBytes = 17;

/** The header of a stored row. Its times are log times. */
export interface Expiry {
  /** When the row expires according to the code that wrote it, or Infinity. */
  readonly at: number;
  /** Set if `at` comes from the table's default TTL. A longer default then extends the row. */
  readonly writtenAt?: number;
}

/** Stands for a row without a header. Compare it by identity. */
export const noExpiry: Expiry = { at: Infinity };

/** Whether an expiry was given to its row, and does not come from the table's default TTL. */
export const isExplicit = (expiry: Expiry): boolean =>
  expiry !== noExpiry && expiry.writtenAt === undefined;

/** Reads a row's header. To learn when the row really expires, use `getRowExpiry`. */
export function readExpiry(stored: Uint8Array): Expiry {
  if (stored[0] !== ownMarker && stored[0] !== defaultMarker) return noExpiry;
  const header = asBuffer(stored);
  const at = header.readDoubleBE(1);
  return stored[0] === ownMarker ? { at } : { at, writtenAt: header.readDoubleBE(ownHeaderBytes) };
}

/** Strips the expiry header, if any, and returns the CBOR. It shares memory with `stored`. */
export function withoutExpiry(stored: Uint8Array): Uint8Array {
  if (stored[0] === ownMarker) return stored.subarray(ownHeaderBytes);
  return stored[0] === defaultMarker ? stored.subarray(defaultHeaderBytes) : stored;
}

/** Prepends the expiry header to a CBOR value, unless it is {@link noExpiry}. */
export function withExpiry(value: Uint8Array, expiry: Expiry): Uint8Array {
  if (expiry === noExpiry) return value;
  const { at, writtenAt } = expiry;
  const isDefault = writtenAt !== undefined;
  const headerBytes = isDefault ? defaultHeaderBytes : ownHeaderBytes;
  const stored = Buffer.allocUnsafe(headerBytes + value.length);
  stored.writeDoubleBE(at, stored.writeUInt8(isDefault ? defaultMarker : ownMarker));
  if (isDefault) stored.writeDoubleBE(writtenAt, ownHeaderBytes);
  stored.set(value, headerBytes);
  return stored;
}
