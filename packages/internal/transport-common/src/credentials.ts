import { createPrivateKey, X509Certificate } from "node:crypto";
import { findPemCertificates, findPemPrivateKey, TransportError } from "@octopii/common";
import type { TlsCredentials } from "@octopii/interfaces";
import {
  findAlgorithmProblem,
  findChainProblem,
  findIssuers,
  isSelfSigned,
  quoteSubject,
} from "./certificate-policy.ts";
import { getExpiry, getStart } from "./io/validity.ts";

/**
 * Checks that the credentials parse, that the key matches the certificate, and that peers can
 * accept them. TLS would detect these mistakes only during a handshake, where they look like the
 * peer's fault.
 * @returns the credentials as strict PEM, which both TLS libraries read in the same way.
 * @throws `INVALID_CONFIGURATION`.
 */
export function validateCredentials(credentials: TlsCredentials, wallTime: number): TlsCredentials {
  const invalid = (problem: string, options?: { cause: unknown }): Error =>
    new TransportError(
      "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
      `credentials.${problem}.`,
      options,
    );
  const parse = <T>(name: keyof TlsCredentials, problem: string, read: (pem: string) => T): T => {
    const pem = credentials[name];
    if (typeof pem !== "string")
      throw invalid(`${name} must be a string. Read PEM files with the "utf8" encoding`);
    try {
      return read(pem);
    } catch (cause) {
      throw invalid(`${name} ${problem}`, { cause });
    }
  };
  const chain = parse("certificate", "is not a PEM certificate", parseCertificates);
  const key = parse("privateKey", "is not an unencrypted PEM key", (pem) =>
    createPrivateKey(findPemPrivateKey(pem)),
  );
  const authorities = parse(
    "authorities",
    "contains no PEM certificate, or a damaged one",
    parseCertificates,
  );
  const [own, ...rest] = chain;
  if (!own.checkPrivateKey(key))
    throw invalid(
      "privateKey does not match credentials.certificate. Use the key that was issued with the certificate, and put that certificate before its issuers",
    );
  const chainProblem = findChainProblem(own, rest);
  if (chainProblem !== null) throw invalid(`certificate is not accepted: ${chainProblem}`);
  const trustProblem = findTrustProblem(authorities);
  if (trustProblem !== null) throw invalid(`authorities is not accepted: ${trustProblem}`);
  // Node.js reports only part of a peer's chain unless each issuer follows what it signed.
  const path = findIssuers(own, sortIssuers(rest, wallTime));
  return {
    certificate: [...new Set([...path, ...rest])].join(""),
    privateKey: key.export({ type: "pkcs8", format: "pem" }).toString(),
    authorities: sortIssuers(authorities, wallTime).join(""),
  };
}

/**
 * The QUIC engine uses the first issuer that matches, whatever its dates. A renewed CA certificate
 * must therefore precede the one that it replaces, unless it is not valid yet.
 */
function sortIssuers(issuers: readonly X509Certificate[], wallTime: number): X509Certificate[] {
  const rank = (one: X509Certificate): number => (getStart(one) > wallTime ? 0 : getExpiry(one));
  return [...issuers].sort((a, b) => rank(b) - rank(a));
}

type Certificates = readonly [X509Certificate, ...X509Certificate[]];

/** @throws if `pem` has no certificate or an invalid one. */
function parseCertificates(pem: string): Certificates {
  const [first = "", ...rest] = new Set(findPemCertificates(pem));
  return [new X509Certificate(first), ...rest.map((block) => new X509Certificate(block))];
}

function findTrustProblem(authorities: Certificates): string | null {
  const weak = authorities.map(findAlgorithmProblem).find(Boolean);
  if (weak) return weak;
  // The QUIC engine accepts only chains that end in a self-signed certificate.
  const orphan = authorities.find((one) => !findIssuers(one, authorities).some(isSelfSigned));
  if (orphan === undefined) return null;
  return `${quoteSubject(orphan)} is not a root, so it cannot be a trust anchor; add its self-signed root certificate and any CA between them. That trusts every CA below the root, so use a dedicated root if you need fewer`;
}
