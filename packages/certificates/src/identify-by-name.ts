import type { Identify } from "@octopii/interfaces";
import { type CertificateInfo, readCertificate } from "./certificate-info.js";

/** Whom {@link identifyByName} accepts. */
export interface IdentifyByNameOptions {
  /** DNS names and URIs, of which a peer's certificate has to carry one exactly. Default: every certificate of the authority will do. */
  readonly names?: readonly string[];
}

/**
 * Makes the function by which a transport learns who a peer is, for clients and servers whose certificates come from an authority of your
 * own and name no cluster. The peer's name is the first DNS name or URI of its certificate that is accepted; its common name does not count
 * (RFC 9525). The transport has checked signature and dates. It never throws: whatever cannot be read is refused.
 * @throws RangeError if `names` is empty, as nobody could connect.
 */
export function identifyByName(options: IdentifyByNameOptions = {}): Identify {
  const names = options.names === undefined ? null : new Set(options.names);
  if (names?.size === 0)
    throw new RangeError(
      "Identify: names must hold a name, or be left out to accept every certificate.",
    );
  return (chain) => {
    const [leaf] = chain;
    if (leaf === undefined) return { accepted: false, reason: "the peer showed no certificate" };
    let info: CertificateInfo;
    try {
      info = readCertificate(leaf);
    } catch {
      return { accepted: false, reason: "the peer's certificate cannot be read" };
    }
    const own = [...info.dnsNames, ...info.uris];
    const name = own.find((one) => names === null || names.has(one));
    if (name !== undefined) return { accepted: true, peer: { name, cluster: null, nodeId: null } };
    const reason =
      own.length === 0
        ? "has no DNS name or URI"
        : `is for ${own.join(", ")}, and none of these may connect here`;
    return { accepted: false, reason: `the certificate of '${info.subject}' ${reason}` };
  };
}
