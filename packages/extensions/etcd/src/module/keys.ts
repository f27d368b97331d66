import { StoreRejection } from "@octopii/store";
import type { Bytes, EtcdRejectionCode, KeyRange } from "./types.js";

// A key is stored as a string with one character for each byte, which sorts like the bytes.

/** The stored keys `from <= key < to`. Without `to`, there is no upper bound. */
export interface Span {
  readonly from: string;
  readonly to: string | undefined;
}

/**
 * The longest etcd key, as `measureKey` counts it. The store limits its keys to 1,900 bytes, and a
 * key of the log table also contains the table's name and three numbers.
 */
const maxKeyBytes = 1_820;
/**
 * The bound of a range may be slightly longer than a key, because a client requests the next page
 * by appending a byte to the last key that it received.
 */
const maxBoundBytes = maxKeyBytes + 32;

export const reject = (code: EtcdRejectionCode, message: string): StoreRejection =>
  new StoreRejection(code, undefined, message);

export const toBuffer = (bytes: Bytes = ""): Buffer =>
  typeof bytes === "string"
    ? Buffer.from(bytes)
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** Converts a key to its stored form, with one character per byte. `toBytes` reverses this. */
export const toText = (bytes: Bytes | undefined): string => toBuffer(bytes).toString("latin1");

export const toBytes = (key: string): Uint8Array => Buffer.from(key, "latin1");

export const contains = ({ from, to }: Span, key: string): boolean =>
  key >= from && (to === undefined || key < to);

/** Whether a span covers exactly one key. */
export const isPoint = ({ from, to }: Span): boolean => to === `${from}\0`;

export function toSpan({ key, rangeEnd }: Partial<KeyRange>): Span {
  const [from, end] = [toText(key), toText(rangeEnd)];
  if (end === "") return { from, to: `${from}\0` };
  return { from, to: end === "\0" ? undefined : end };
}

/** Returns a key's size in the store, which takes two bytes for 0, 1 and each byte above 127. */
export function measureKey(key: string): number {
  let bytes = key.length;
  for (let at = 0; at < key.length; at++)
    if (key.charCodeAt(at) < 2 || key.charCodeAt(at) > 127) bytes++;
  return bytes;
}

/** @throws {StoreRejection} `EMPTY_KEY` or `REQUEST_TOO_LARGE`. */
export function validateKey(bytes: Bytes, maxBytes: number = maxKeyBytes): void {
  const { length } = bytes;
  if (length === 0) throw reject("EMPTY_KEY", "The key is empty. Pass at least one byte.");
  // A key this short fits however it is encoded, so skip the exact measurement.
  if (length <= maxBytes / 8 || measureKey(toText(bytes)) <= maxBytes) return;
  const message = `The key exceeds ${maxKeyBytes} bytes, of which 0, 1 and those above 127 count twice. Use a shorter key.`;
  throw reject("REQUEST_TOO_LARGE", message);
}

/** @throws as {@link validateKey}. */
export function validateRange({ key, rangeEnd }: KeyRange): void {
  validateKey(key, maxBoundBytes);
  if (rangeEnd?.length) validateKey(rangeEnd, maxBoundBytes);
}
