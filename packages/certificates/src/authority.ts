import { createPrivateKey } from "node:crypto";
import { checkArgument, checkDependencies, isObject, resolveOptions, rule } from "@octopii/common";
import type { Clock, Random } from "@octopii/interfaces";
import { systemClock, systemRandom } from "@octopii/system";
import { type CertificateInfo, parseCertificate, readCertificate } from "./certificate-info.ts";
import { invalidError, unreadableError } from "./errors.ts";
import { type CertificateRequest, type IssuedCertificate, issue } from "./io/issue.ts";
import type { CertificateSubject } from "./names.ts";
import {
  type AuthorityOptions,
  authorityTable,
  type ClientCertificateOptions,
  clientTable,
  type NodeCertificateOptions,
  nodeTable,
} from "./options.ts";

const anAuthority = rule("an object with the PEM strings certificate and privateKey", (value) => {
  if (!isObject(value)) return false;
  const { certificate, privateKey } = value;
  return typeof certificate === "string" && typeof privateKey === "string";
});

/**
 * Injectable dependencies for issuing certificates. Keys always come from the system's
 * cryptography.
 */
export interface CertificateDependencies {
  /** Provides the current date. Default: the system clock. */
  readonly clock?: Clock;
  /** Generates serial numbers. Default: the system's secure generator. */
  readonly random?: Random;
}

const dayMs = 24 * 60 * 60 * 1000;
/** Certificates are backdated so that a peer with a slow clock accepts them immediately. */
const backdateMs = 60 * 60 * 1000;
const serialNumberBytes = 16;

type Validity = Pick<CertificateRequest, "serialNumber" | "notBeforeMs" | "notAfterMs">;

export function createSerialNumber({ random = systemRandom }: CertificateDependencies): Uint8Array {
  return random.bytes(serialNumberBytes);
}

function createValidity(days: number, dependencies: CertificateDependencies): Validity {
  const now = (dependencies.clock ?? systemClock).wallTime();
  return {
    serialNumber: createSerialNumber(dependencies),
    notBeforeMs: now - backdateMs,
    notAfterMs: now + days * dayMs,
  };
}

/**
 * Creates a cluster's certificate authority: an ECDSA P-256 key pair and a self-signed certificate.
 * Keep the private key secret, because it can issue certificates that join the cluster.
 *
 * @throws RangeError if an option is invalid.
 */
export async function createAuthority(
  options: AuthorityOptions,
  dependencies: CertificateDependencies = {},
): Promise<IssuedCertificate> {
  checkDependencies("createAuthority()", dependencies);
  const { cluster, validityDays } = resolveOptions("authority", authorityTable, options);
  // A common name has at most 64 characters (RFC 5280 appendix A.1).
  const commonName = `${cluster} authority`.slice(0, 64);
  const subject = { kind: "authority", cluster } as const;
  return issue({ commonName, subject, ...createValidity(validityDays, dependencies) }, null);
}

/**
 * Issues a key pair and a certificate for a node. The certificate is valid for server and client
 * authentication, and contains the DNS name `node.octopii.internal`. Transports verify that fixed
 * name by default, so that a node can be reached at any address.
 *
 * @throws RangeError if an option is invalid.
 * @throws {CertificatesError} if `authority` cannot sign it; see {@link CertificatesErrorCode}.
 */
export async function issueNodeCertificate(
  authority: IssuedCertificate,
  options: NodeCertificateOptions,
  dependencies: CertificateDependencies = {},
): Promise<IssuedCertificate> {
  checkArgument("issueNodeCertificate()", "authority", authority, anAuthority);
  checkDependencies("issueNodeCertificate()", dependencies);
  const { cluster, nodeId, name, validityDays } = resolveOptions(
    "node certificate",
    nodeTable,
    options,
  );
  const subject = { kind: "node", cluster, nodeId } as const;
  return sign(authority, name, subject, validityDays, dependencies);
}

/**
 * Issues a key pair and a certificate for a client. The certificate is valid for client
 * authentication only.
 *
 * @throws RangeError if an option is invalid.
 * @throws {CertificatesError} if `authority` cannot sign it; see {@link CertificatesErrorCode}.
 */
export async function issueClientCertificate(
  authority: IssuedCertificate,
  options: ClientCertificateOptions,
  dependencies: CertificateDependencies = {},
): Promise<IssuedCertificate> {
  checkArgument("issueClientCertificate()", "authority", authority, anAuthority);
  checkDependencies("issueClientCertificate()", dependencies);
  const { cluster, name, role, validityDays } = resolveOptions(
    "client certificate",
    clientTable,
    options,
  );
  return sign(authority, name, { kind: "client", cluster, name, role }, validityDays, dependencies);
}

/** Checks that `authority` can sign for `subject` now, and signs within its validity period. */
function sign(
  authority: IssuedCertificate,
  commonName: string,
  subject: CertificateSubject,
  days: number,
  dependencies: CertificateDependencies,
): Promise<IssuedCertificate> {
  const { cluster } = subject;
  const info = readCertificate(authority.certificate);
  if (info.kind !== "authority") {
    const message = `The certificate of ${info.subject} is not an Octopii certificate authority. Use one from createAuthority().`;
    throw invalidError(message);
  }
  if (info.cluster !== cluster) {
    const message = `This authority signs for cluster '${info.cluster}', not '${cluster}'. Use the authority of '${cluster}'.`;
    throw invalidError(message, {
      details: { cluster: info.cluster },
    });
  }
  checkKey(authority);
  checkAuthorityValidity(info, (dependencies.clock ?? systemClock).wallTime());
  const wanted = createValidity(days, dependencies);
  const notBeforeMs = Math.max(wanted.notBeforeMs, info.notBeforeMs);
  const notAfterMs = Math.min(wanted.notAfterMs, info.notAfterMs);
  return issue({ ...wanted, commonName, subject, notBeforeMs, notAfterMs }, authority);
}

function checkKey(authority: IssuedCertificate): void {
  const certificate = parseCertificate(authority.certificate);
  const { asymmetricKeyType, asymmetricKeyDetails } = certificate.publicKey;
  const keyType = asymmetricKeyDetails?.namedCurve ?? asymmetricKeyType;
  if (keyType !== "prime256v1") {
    const message = `The authority has a key of type ${keyType}, but Octopii signs only with ECDSA P-256. Issue the certificate with the tool that created the authority, or use createAuthority().`;
    throw invalidError(message);
  }
  let matches: boolean;
  try {
    matches = certificate.checkPrivateKey(createPrivateKey(authority.privateKey));
  } catch (cause) {
    throw unreadableError("The authority's private key is not an unencrypted PEM key.", { cause });
  }
  if (matches) return;
  throw invalidError(
    "The authority's private key does not match its certificate. Pass the key that was created with it.",
  );
}

function checkAuthorityValidity(info: CertificateInfo, now: number): void {
  if (now >= info.notBeforeMs && now <= info.notAfterMs) return;
  const problem = now > info.notAfterMs ? "has expired" : "is not valid yet";
  const message = `The authority of cluster '${info.cluster}' ${problem}. Check this machine's clock, or create a new authority.`;
  throw invalidError(message, {
    details: { notBeforeMs: info.notBeforeMs, notAfterMs: info.notAfterMs },
  });
}
