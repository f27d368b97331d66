import { X509Certificate } from "node:crypto";
import { findPemCertificates } from "@octopii/common";
import { isSelfSigned } from "./certificate-policy.ts";
import { getExpiry } from "./io/validity.ts";

/**
 * The authorities that a transport trusts. TLS verifies a peer only during the handshake, so open
 * connections verify it again here. A rotation replaces the whole object.
 */
export class TrustStore {
  readonly #pem: string;
  #authorities: readonly X509Certificate[] | null = null;

  /** @param pem - parsed on first use, by which time the transport has validated it. */
  constructor(pem: string) {
    this.#pem = pem;
  }

  /**
   * Looks for a path of unexpired certificates from a peer to a trusted root.
   * @param chain - DER certificates that TLS has verified, leaf first.
   * @returns the wall time until which the result holds, or why there is no such path.
   */
  verify(chain: readonly Uint8Array[], wallTime: number): number | string {
    this.#authorities ??= findPemCertificates(this.#pem).map((pem) => new X509Certificate(pem));
    const isCurrent = (one: X509Certificate): boolean => getExpiry(one) >= wallTime;
    const [leaf, ...rest] = chain.map((der) => new X509Certificate(der));
    if (leaf === undefined || !isCurrent(leaf)) return "the certificate has expired";
    const authorities = this.#authorities.filter(isCurrent);
    const candidates = [...authorities, ...rest.filter((one) => one.ca && isCurrent(one))];
    const path = new Set([leaf]);
    for (const child of path) {
      if (authorities.some(({ raw }) => raw.equals(child.raw)) && isSelfSigned(child))
        return Math.min(...[...path].map(getExpiry));
      for (const issuer of candidates)
        if (!path.has(issuer) && child.checkIssued(issuer) && child.verify(issuer.publicKey))
          path.add(issuer);
    }
    return "the certificate's authority has expired or is no longer trusted";
  }
}
