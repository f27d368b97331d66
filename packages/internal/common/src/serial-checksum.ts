import { hashFnv1a } from "./hash.ts";

const checksumDigits = 8;

/**
 * Replaces the last digits of a hexadecimal serial number with a checksum of the others. A cluster
 * has no list of issued certificates, so nothing else would reveal a typo in a revocation.
 * Issued certificates keep their numbers, so the checksum must never change.
 * @returns Upper-case digits.
 */
export function addSerialChecksum(serialNumber: string): string {
  const digits = serialNumber.toUpperCase().slice(0, -checksumDigits);
  const checksum = hashFnv1a(digits).toString(16).padStart(checksumDigits, "0");
  return digits + checksum.toUpperCase();
}

/** Whether these upper-case digits are a serial number of 16 bytes that ends in its checksum. */
export const hasSerialChecksum = (digits: string): boolean =>
  digits.length === 32 && addSerialChecksum(digits) === digits;
