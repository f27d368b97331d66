/**
 * Converts an OpenSSL date such as `Nov 22 19:26:00 2026 GMT` to milliseconds since the Unix epoch.
 */
export function parseValidity(text: string): number {
  return Date.parse(text);
}
