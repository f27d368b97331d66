/** A parsed `host:port` address. */
export interface HostPort {
  /** A host name or IP address. An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
}

/** Restrictions on the addresses that {@link parseAddress} accepts. */
export interface AddressRules {
  /** The lowest valid port: 0 for a listen address (any free port), otherwise 1. */
  readonly minPort: 0 | 1;
}

/** The host is an IPv6 address with an optional zone, or a name that is not part of a URL. */
const addressPattern = /^(\[[0-9A-Fa-f:.]+(?:%[\w.-]+)?\]|[^\s:[\]/@]+):(\d{1,5})$/;

/**
 * Parses `host:port`. A host that contains a colon (IPv6) must be in brackets.
 * @returns null if the address is invalid.
 */
export function parseAddress(address: string, rules: AddressRules): HostPort | null {
  const [, host, digits] = addressPattern.exec(address) ?? [];
  const port = Number(digits);
  if (host === undefined || port < rules.minPort || port > 65_535) return null;
  return { host: host.startsWith("[") ? host.slice(1, -1) : host, port };
}

/** Parses `host:port`, or a port alone, which means 127.0.0.1. Returns null if it is invalid. */
export function parseListenAddress(address: string): HostPort | null {
  return parseAddress(address.replace(/^:?(?=\d+$)/, "127.0.0.1:"), { minPort: 0 });
}

/** Whether `address` is the path of a Unix socket (`/a`, `./a`) or of a Windows named pipe. */
export function isSocketPath(address: string): boolean {
  return /^(\.{0,2}\/|\\\\[.?]\\pipe\\)[^\0]+$/.test(address);
}

/** The inverse of {@link parseAddress}. A socket path as `host` has no port. */
export function formatAddress(host: string, port: number): string {
  if (isSocketPath(host)) return host;
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Whether `host` is an IP address that is reachable only from the same machine. */
export function isLoopback(host: string): boolean {
  return host === "::1" || /^127\.[\d.]+$/.test(host);
}
