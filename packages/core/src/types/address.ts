import { parseAddress } from "@octopii/common";

/**
 * Whether `address` is a string of the form `host:port`.
 * @param minPort - 0 to accept port 0, which picks any free port.
 */
export function isAddress(address: unknown, minPort: 0 | 1): boolean {
  return typeof address === "string" && parseAddress(address, { minPort }) !== null;
}
