import { createPrivateKey, type X509Certificate } from "node:crypto";
import { checkValidity, readCertificate } from "@octopii/certificates";
import { findPemPrivateKey } from "@octopii/common";
import type { Clock, NodeId, TlsCredentials } from "@octopii/interfaces";
import { parseAuthorities, parseCertificate } from "./authorities.js";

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
export function validateCredentials(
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
  return [
    ...validateIdentity(credentials.certificate, cluster, nodeId),
    ...validateKey(certificate, credentials.privateKey),
    ...validateIssuer(certificate, credentials),
    ...validateExpiry(credentials.certificate, clock),
  ];
}

function validateIdentity(pem: string, cluster: string, nodeId: NodeId): string[] {
  const info = readCertificate(pem);
  if (info.kind !== "node")
    return [
      `the certificate is of kind "${info.kind}", not a node certificate (use the one that the cluster's CA issued for this node)`,
    ];
  const problems: string[] = [];
  if (info.cluster !== cluster)
    problems.push(
      `the certificate is for cluster ${String(info.cluster)}, not ${cluster} (use one issued for this cluster)`,
    );
  if (info.nodeId !== nodeId)
    problems.push(
      `the certificate is for node ${String(info.nodeId)}, not ${nodeId} (each node needs its own)`,
    );
  return problems;
}

function validateKey(certificate: X509Certificate, privateKey: string): string[] {
  try {
    return certificate.checkPrivateKey(createPrivateKey(findPemPrivateKey(privateKey)))
      ? []
      : ["the private key does not match the certificate (use the key that was generated with it)"];
  } catch {
    return [
      "the private key is not valid PEM (use the key that was generated with the certificate)",
    ];
  }
}

function validateIssuer(certificate: X509Certificate, credentials: TlsCredentials): string[] {
  const known = parseAuthorities(credentials.authorities);
  if (known.length === 0)
    return ["authorities contains no valid PEM certificate (add the cluster's CA certificate)"];
  const candidates = [...known, ...parseAuthorities(credentials.certificate)];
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

function validateExpiry(pem: string, clock: Clock): string[] {
  const { state, message } = checkValidity(pem, { clock });
  return state === "valid" || state === "expiring" ? [] : [message.replace(/\.$/, "")];
}
