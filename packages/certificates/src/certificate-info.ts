import { X509Certificate } from "node:crypto";
import { findPemCertificates } from "@octopii/common";
import type { ClientRole, NodeId } from "@octopii/interfaces";
import { unreadableError } from "./errors.ts";
import { parseValidity } from "./io/issue.ts";
import { type CertificateSubject, isName, parseSubject } from "./names.ts";

/** The parsed fields of a certificate. */
export interface CertificateInfo {
  /**
   * `other`: the certificate does not name exactly one Octopii subject, so no cluster accepts it.
   */
  readonly kind: "authority" | "node" | "client" | "other";
  /** The cluster it was issued for; null for `other`. */
  readonly cluster: string | null;
  /** The node ID; null unless `kind` is `node`. */
  readonly nodeId: NodeId | null;
  /**
   * The name of the node or client; null for the other kinds. A node's name is its common name, or
   * `node-ID` if that is missing or not a valid name.
   */
  readonly name: string | null;
  /** The client's role; null unless `kind` is `client`. */
  readonly role: ClientRole | null;
  /** Upper-case hexadecimal. */
  readonly serialNumber: string;
  readonly subject: string;
  readonly issuer: string;
  /** The validity period, inclusive, in milliseconds since the Unix epoch. */
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** The SHA-256 hash of the DER encoding, as colon-separated hexadecimal bytes. */
  readonly fingerprint: string;
  readonly dnsNames: readonly string[];
  readonly uris: readonly string[];
  /** Whether the extended key usage includes `serverAuth`. */
  readonly serverUse: boolean;
  /** Whether the extended key usage includes `clientAuth`. */
  readonly clientUse: boolean;
}

const serverAuthOid = "1.3.6.1.5.5.7.3.1";
const clientAuthOid = "1.3.6.1.5.5.7.3.2";

/**
 * Extracts one type of name from Node's `subjectAltName` text. Skips entries that Node quoted for
 * containing special characters, which Octopii names never do.
 */
function parseAlternativeNames(text: string | undefined, prefix: string): string[] {
  if (text === undefined) return [];
  return text
    .split(", ")
    .filter((entry) => entry.startsWith(prefix) && !entry.includes('"'))
    .map((entry) => entry.slice(prefix.length));
}

/**
 * Returns the identity in the certificate's only Octopii URI. With two URIs, the role would depend
 * on which one is read, so the result is null. A malformed, quoted or upper-case URI counts too.
 */
function findSubject(alternativeNames = ""): CertificateSubject | null {
  const [entry, ...others] = alternativeNames
    .split(", ")
    .filter((one) => /^URI:"?octopii:/i.test(one));
  return entry === undefined || others.length > 0 ? null : parseSubject(entry.slice("URI:".length));
}

/** Returns the last (most specific) common name, or null if it is missing or not a valid name. */
function parseCommonName(subject: string | undefined): string | null {
  // Node.js escapes both separators inside values, so a value cannot forge a `CN=` part.
  const names = (subject ?? "").split(/\n| \+ /).filter((part) => part.startsWith("CN="));
  const name = names.at(-1)?.slice("CN=".length);
  return isName(name) ? name : null;
}

/**
 * Parses the first certificate in `certificate`. Does not verify its signature or validity period.
 *
 * @param certificate - PEM text or DER bytes.
 * @throws {CertificatesError} `OCTOPII_CERTIFICATES_UNREADABLE` if it cannot be parsed.
 */
export function readCertificate(certificate: string | Uint8Array): CertificateInfo {
  const parsed = parseCertificate(certificate);
  const uris = parseAlternativeNames(parsed.subjectAltName, "URI:");
  const named = findSubject(parsed.subjectAltName);
  // The URI and the basic constraints must agree on whether this is an authority.
  const subject = named !== null && (named.kind === "authority") === parsed.ca ? named : null;
  // Despite its name, `keyUsage` in Node.js lists the extended key usages.
  const usages = (parsed.keyUsage as string[] | undefined) ?? [];
  return {
    kind: subject?.kind ?? "other",
    cluster: subject?.cluster ?? null,
    nodeId: subject?.kind === "node" ? subject.nodeId : null,
    name:
      subject?.kind === "client"
        ? subject.name
        : subject?.kind === "node"
          ? (parseCommonName(parsed.subject) ?? `node-${subject.nodeId}`)
          : null,
    role: subject?.kind === "client" ? subject.role : null,
    serialNumber: parsed.serialNumber,
    // An empty subject is undefined.
    subject: (parsed.subject as string | undefined)?.replaceAll("\n", ", ") ?? "",
    issuer: parsed.issuer.replaceAll("\n", ", "),
    notBeforeMs: parseValidity(parsed.validFrom),
    notAfterMs: parseValidity(parsed.validTo),
    fingerprint: parsed.fingerprint256,
    dnsNames: parseAlternativeNames(parsed.subjectAltName, "DNS:"),
    uris,
    serverUse: usages.includes(serverAuthOid),
    clientUse: usages.includes(clientAuthOid),
  };
}

/** @throws {CertificatesError} `OCTOPII_CERTIFICATES_UNREADABLE`. */
export function parseCertificate(certificate: string | Uint8Array): X509Certificate {
  try {
    const [block] = typeof certificate === "string" ? findPemCertificates(certificate) : [];
    return new X509Certificate(block ?? certificate);
  } catch (cause) {
    throw unreadableError(
      "The input is not a PEM or DER certificate. Pass the contents of a certificate file.",
      {
        cause,
      },
    );
  }
}
