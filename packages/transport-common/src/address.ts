import { type HostPort, parseAddress } from "@octopii/common";
import type { CreateError } from "./context.js";

/** An IPv6 address with an optional zone, or a name that does not look like part of a URL. */
const hostPattern = /^(?:\[[0-9A-Fa-f:.]+(?:%[\w.-]+)?\]|[^[/@]+)$/;

/**
 * Parses an address to listen on (`minPort` 0) or to dial (`minPort` 1).
 * @throws `INVALID_ADDRESS`.
 */
export function parseSocketAddress(
  address: string,
  minPort: 0 | 1,
  createError: CreateError,
): HostPort {
  const parsed = parseAddress(address, { minPort, hostPattern });
  if (parsed !== null) return parsed;
  const message = `Invalid address '${address.slice(0, 300)}'. Use host:port with a port from ${minPort} to 65535, and put an IPv6 host in brackets.`;
  throw createError("INVALID_ADDRESS", message);
}

/** Whether `host` is the IP address that means "all interfaces". */
export function isWildcard(host: string): boolean {
  return host === "::" || host === "0.0.0.0";
}
