/** The maximum length of a stream's protocol name. */
export const maxProtocolNameBytes = 64;

const namePattern = /^[\x20-\x7e]{1,64}$/;

/** Whether `name` is 1 to 64 printable ASCII characters. */
export function isProtocolName(name: string): boolean {
  return namePattern.test(name);
}

/** @throws RangeError unless `name` is 1 to 64 printable ASCII characters. */
export function validateProtocolName(name: string): void {
  if (isProtocolName(name)) return;
  throw new RangeError(
    `A protocol name must be 1 to ${maxProtocolNameBytes} printable ASCII characters, but got '${String(name).slice(0, 100)}'.`,
  );
}
