/** RFC 5280 §4.1.2.2 allows 20 bytes. Some issuers exceed that, or use negative numbers. */
const pattern = /^(-?)0*([0-9A-F]{1,64})$/;

/**
 * Converts a hexadecimal serial number, with or without colons, to the form in `PeerIdentity`.
 * Returns null for any other value.
 */
export function parseSerialNumber(value: unknown): string | null {
  if (typeof value !== "string" || value.length > 100) return null;
  const [, sign, digits] = pattern.exec(value.replaceAll(":", "").toUpperCase()) ?? [];
  if (digits === undefined) return null;
  return `${sign}${digits.length % 2 === 1 && digits !== "0" ? "0" : ""}${digits}`;
}
