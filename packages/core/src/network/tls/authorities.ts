import { createHash, X509Certificate } from "node:crypto";
import { findPemCertificates } from "@octopii/common";
import { configurationError } from "../../types/errors.js";

/** Far more than a CA rotation needs. The limit exists because `node.json` records them all. */
const maxAuthorities = 256;

/** Parses the certificates in a PEM string, ignoring any that are invalid. */
export function parseAuthorities(pem: string): X509Certificate[] {
  return findPemCertificates(pem)
    .map(parseCertificate)
    .filter((certificate) => certificate !== null);
}

/** Parses the first certificate in a PEM string. Returns null if it is invalid. */
export function parseCertificate(pem: string): X509Certificate | null {
  try {
    return new X509Certificate(findPemCertificates(pem)[0] ?? "");
  } catch {
    return null;
  }
}

/**
 * Returns the sorted hex SHA-256 of each authority's public key (SPKI, RFC 5280 §4.1), which stays
 * the same when its certificate is renewed. Returns null if there are no certificates.
 * @throws {CoreError} `CONFIGURATION_INVALID` if there are too many to record.
 */
export function getAuthorityFingerprints(pem: string): readonly string[] | null {
  const authorities = parseAuthorities(pem);
  if (authorities.length > maxAuthorities) {
    throw configurationError([
      `authorities contains ${authorities.length} certificates, but the limit is ${maxAuthorities}`,
    ]);
  }
  const fingerprints = authorities.map(({ publicKey }) =>
    createHash("sha256")
      .update(publicKey.export({ type: "spki", format: "der" }))
      .digest("hex"),
  );
  return fingerprints.length === 0 ? null : [...new Set(fingerprints)].sort();
}
