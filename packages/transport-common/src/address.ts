import { type HostPort, parseAddress, TransportError } from "@octopii/common";

/**
 * Parses an address to listen on (`minPort` 0) or to dial (`minPort` 1).
 * @throws `INVALID_CONFIGURATION`.
 */
export function parseSocketAddress(address: string, minPort: 0 | 1): HostPort {
  const parsed = parseAddress(address, { minPort });
  if (parsed !== null) return parsed;
  const message = `Invalid address '${address.slice(0, 300)}'. Use host:port with a port from ${minPort} to 65535, and put an IPv6 host in brackets.`;
  throw new TransportError("OCTOPII_TRANSPORT_INVALID_CONFIGURATION", message);
}

/** Whether `host` is the IP address that means "all interfaces". */
export function isWildcard(host: string): boolean {
  return host === "::" || host === "0.0.0.0";
}
