/** The reset code of a stream that the peer rejected because its `onStream` was null. */
export const streamRejectedCode = 0xffff_ffff;

/** @throws RangeError unless `code` is an integer from 0 to 2^32-1. */
export function checkCode(code: number): void {
  if (Number.isInteger(code) && code >= 0 && code <= 0xffff_ffff) return;
  throw new RangeError(`code must be an integer from 0 to 4294967295, but got ${code}.`);
}

/** @throws RangeError unless `protocol` is 1 to 64 printable ASCII characters. */
export function checkProtocol(protocol: string): void {
  if (/^[\x20-\x7e]{1,64}$/.test(protocol)) return;
  throw new RangeError(
    `protocol must be 1 to 64 printable ASCII characters, but got ${JSON.stringify(protocol)}.`,
  );
}
