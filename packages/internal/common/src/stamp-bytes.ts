import { crc32 } from "node:zlib";

/** Registered globally, because each package bundles its own copy of this module. */
const stampKey: unique symbol = /* @__PURE__ */ Symbol.for("octopii.stamped-bytes.v1");

/** zlib takes a length of 32 bits. */
const maxStepBytes = 2 ** 30;

/**
 * Returns a view of `bytes` that records their current CRC-32. A call that reads a buffer later can
 * then detect that its caller has reused it, without holding a copy. Call this before the first
 * `await`.
 */
export function stampBytes(bytes: Uint8Array): Uint8Array {
  // A detached buffer is empty too, and allows no new view.
  if (bytes.length === 0) return bytes;
  return Object.defineProperty(bytes.subarray(), stampKey, { value: getStamp(bytes) });
}

/** Returns the CRC-32 that {@link stampBytes} has recorded, or else that of the current content. */
export function getStamp(bytes: Uint8Array): number {
  if (stampKey in bytes) return bytes[stampKey] as number;
  let checksum = 0;
  for (let offset = 0; offset < bytes.length; offset += maxStepBytes)
    checksum = crc32(bytes.subarray(offset, offset + maxStepBytes), checksum);
  return checksum;
}
