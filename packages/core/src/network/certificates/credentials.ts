import { createPrivateKey, hash, X509Certificate } from "node:crypto";
import { checkValidity, readCertificate } from "@octopii/certificates";
import { findPemCertificates, findPemPrivateKey } from "@octopii/common";
import type { Clock, NodeId, TlsCredentials } from "@octopii/interfaces";
import { configurationError } from "../../types/errors.ts";

/** Completes a sentence that starts with the name of a field that is not a string. */
export const pemTextReason: string = 'must be a string (read PEM files with the "utf8" encoding)';

/** Returns the fields of `credentials` that are not strings, such as Buffers. */
export function findNonTextFields(credentials: TlsCredentials): string[] {
  const names = ["certificate", "privateKey", "authorities"] as const;
  return names.filter((name) => typeof credentials?.[name] !== "string");
}

/**
 * Validates a node's own credentials. Returns one clause per problem, without a final period. Peers
 * would reject invalid credentials in the TLS handshake, but only this node can explain why.
 */
export function findCredentialProblems(
  credentials: TlsCredentials,
  cluster: string,
  nodeId: NodeId,
  clock: Clock,
): string[] {
  const wrongTypes = findNonTextFields(credentials);
  if (wrongTypes.length > 0)
    return wrongTypes.map((name) => `credentials.${name} ${pemTextReason}`);
  const certificate = parseCertificate(credentials.certificate);
  if (certificate === null)
    return [
      "the certificate is not valid PEM (use the one that the cluster's CA issued for this node)",
    ];
  const problems: string[] = [];
  const info = readCertificate(credentials.certificate);
  if (info.kind !== "node")
    problems.push(
      `the certificate is of kind "${info.kind}", not a node certificate (use the one that the cluster's CA issued for this node)`,
    );
  else {
    if (info.cluster !== cluster)
      problems.push(
        `the certificate is for cluster ${info.cluster}, not ${cluster} (use one issued for this cluster)`,
      );
    if (info.nodeId !== nodeId)
      problems.push(
        `the certificate is for node ${info.nodeId}, not ${nodeId} (each node needs its own)`,
      );
  }
  try {
    if (!certificate.checkPrivateKey(createPrivateKey(findPemPrivateKey(credentials.privateKey))))
      problems.push(
        "the private key does not match the certificate (use the key that was generated with it)",
      );
  } catch {
    problems.push(
      "the private key is not valid PEM (use the key that was generated with the certificate)",
    );
  }
  problems.push(...findIssuerProblems(certificate, credentials));
  const { state, message } = checkValidity(info, { clock });
  if (state !== "valid" && state !== "expiring") problems.push(message.replace(/\.$/, ""));
  return problems;
}

function findIssuerProblems(certificate: X509Certificate, credentials: TlsCredentials): string[] {
  const known = parseAuthorities(credentials.authorities);
  if (known.length === 0)
    return ["authorities contains no valid PEM certificate (add the cluster's CA certificate)"];
  const candidates = [...known, ...parseAuthorities(credentials.certificate)];
  // The loop also visits the issuers that it adds, and so follows the chain through intermediates.
  const path = new Set([certificate]);
  for (const child of path)
    for (const issuer of candidates)
      if (child.checkIssued(issuer) && child.verify(issuer.publicKey)) path.add(issuer);
  return known.some((authority) => path.has(authority))
    ? []
    : [
        "the certificate is not signed by any CA in authorities (issue it with the cluster's CA, or append its intermediate certificates)",
      ];
}

/**
 * Far more than a CA rotation needs. The data directory records the fingerprint of each CA, to
 * detect a start with another cluster's certificates, and that file (`node.json`) has a size limit.
 */
const maxAuthorities = 256;

/** Parses the certificates in a PEM string, ignoring any that are invalid. */
export function parseAuthorities(pem: string): X509Certificate[] {
  return findPemCertificates(pem)
    .map(parseCertificate)
    .filter((certificate) => certificate !== null);
}

/** Parses the first certificate in a PEM string. Returns null if it is invalid. */
function parseCertificate(pem: string): X509Certificate | null {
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
    hash("sha256", publicKey.export({ type: "spki", format: "der" }), "hex"),
  );
  return fingerprints.length === 0 ? null : [...new Set(fingerprints)].sort();
}
