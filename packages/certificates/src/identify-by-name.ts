import { arrayOf, aString, checkOptions } from "@octopii/common";
import type { Identify } from "@octopii/interfaces";
import { type CertificateInfo, readCertificate } from "./certificate-info.js";

/** Options of {@link identifyByName}. */
export interface IdentifyByNameOptions {
  /**
   * The accepted DNS names and URIs. A peer's certificate must contain one of them exactly.
   * Default: any name is accepted.
   */
  readonly names?: readonly string[];
}

/**
 * Creates a transport's `identify` function for certificates that come from your own authority and
 * name no cluster.
 *
 * The peer's name is the first accepted DNS name or URI in its certificate. The common name is
 * ignored (RFC 9525). The returned function never throws: it rejects a certificate that it cannot
 * parse.
 *
 * @throws RangeError if `names` is empty.
 */
export function identifyByName(options: IdentifyByNameOptions = {}): Identify {
  checkOptions("identifyByName()", options, { names: arrayOf(aString) });
  const names = options.names === undefined ? null : new Set(options.names);
  if (names?.size === 0)
    throw new RangeError(
      "identifyByName: names must not be empty. Omit it to accept every certificate.",
    );
  return (chain) => {
    const [leaf] = chain;
    if (leaf === undefined) return { accepted: false, reason: "the peer presented no certificate" };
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
        : `is for ${own.join(", ")}, which is not in the list of accepted names`;
    return { accepted: false, reason: `the certificate of '${info.subject}' ${reason}` };
  };
}
