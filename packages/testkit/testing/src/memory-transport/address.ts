import { type HostPort, parseAddress as parseHostPort, TransportError } from "@octopii/common";

/** Host names that refer to the local machine. */
const localHosts: ReadonlySet<string> = new Set(["localhost", "127.0.0.1", "0.0.0.0", "::1", "::"]);

/** @throws {TransportError} `OCTOPII_TRANSPORT_INVALID_CONFIGURATION`. */
export function parseAddress(text: string, ownHost: string): HostPort {
  const parsed = parseHostPort(text, { minPort: 0 });
  if (parsed === null) {
    throw new TransportError(
      "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
      `Invalid address "${text}". Use host:port, with an IPv6 host in brackets.`,
    );
  }
  return localHosts.has(parsed.host) ? { ...parsed, host: ownHost } : parsed;
}
