import { nodeServerName, readCertificate } from "@octopii/certificates";
import {
  formatAddress,
  type HostPort,
  isLoopback,
  parseAddress,
  parseListenAddress,
} from "@octopii/common";
import type { StoreNode } from "@octopii/store";

/**
 * Returns the URL to advertise if the options have none.
 * @param certificate - The server's certificate, or undefined without TLS.
 */
export function getClientUrl(
  { cluster }: StoreNode,
  address: string,
  bound: HostPort,
  certificate: string | undefined,
): string {
  const own = cluster.membership().find(({ id }) => id === cluster.id)?.address;
  const isWildcard = bound.host === "0.0.0.0" || bound.host === "::";
  const named = isWildcard
    ? parseAddress(own ?? cluster.status().address, { minPort: 0 })
    : parseListenAddress(address);
  const { host } = named ?? bound;
  if (certificate === undefined) return `http://${formatAddress(host, bound.port)}`;
  return `https://${formatAddress(findCertifiedHost(certificate, host), bound.port)}`;
}

/** Returns `host` if the certificate is valid for it, or else a host that clients can verify. */
function findCertifiedHost(certificate: string, host: string): string {
  const { dnsNames, ipAddresses } = readCertificate(certificate);
  const names = [...dnsNames, ...ipAddresses];
  if (names.includes(host) || names.includes(host.replace(/^[^.]+/, "*"))) return host;
  const hosts = names.filter((name) => name !== nodeServerName && !name.startsWith("*"));
  return hosts.find((name) => name !== "localhost" && !isLoopback(name)) ?? hosts[0] ?? host;
}
