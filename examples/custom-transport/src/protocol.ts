import type { CodedErrorOptions, TransportError, TransportErrorCode } from "@octopii/interfaces";

/** The wire format, and helpers that connections and streams share. */

/**
 * Frame types. A frame is a type (1 byte), a stream ID (4), a length (4) and a payload. Numbers are
 * big-endian.
 */
export const kinds = {
  hello: 1,
  accept: 2,
  reject: 3,
  open: 4,
  data: 5,
  end: 6,
  reset: 7,
  stop: 8,
  credit: 9,
  close: 10,
  ping: 11,
} as const;
export const headerBytes = 9;
/** Checked before a frame is buffered. */
export const maxFrameBytes: number = 64 * 1024;
export const uint32 = (value: number): Buffer =>
  Buffer.from([value >>> 24, value >>> 16, value >>> 8, value]);
/**
 * Runs a callback in its own event loop turn, in order, so that it never runs inside a method call
 * or another callback.
 */
export const later = (callback: () => void): void => void setImmediate(callback);
export function checkCode(code: number): void {
  if (!Number.isInteger(code) || code < 0 || code > 0xffff_ffff)
    throw new RangeError(`The code must be an integer from 0 to 2^32 - 1, but it is ${code}.`);
}

/** Creates an error with one of the codes that all transports share. */
export function createError(
  code: TransportErrorCode,
  message: string,
  options: Pick<CodedErrorOptions, "cause" | "details"> = {},
): TransportError {
  return Object.assign(new Error(message), { code }, options);
}
