// OpenSSL (TCP) and BoringSSL (QUIC) verify chains, but disagree about algorithms, key usage and
// names. Both transports apply these stricter rules, so that they accept the same certificates.
import { X509Certificate } from "node:crypto";

const minRsaBits = 2048;
const curves: ReadonlySet<string> = new Set(["prime256v1", "secp384r1", "secp521r1"]);
/** Bounds the work that a peer can cause. */
const maxChainCertificates = 10;

/** The accepted contents of a certificate's `signatureAlgorithm`, in hexadecimal DER. */
const signatureAlgorithms: readonly RegExp[] = [
  // ECDSA (RFC 5758 §3.2) and RSA (RFC 4055 §5) with SHA-256, SHA-384 or SHA-512.
  /^06082a8648ce3d04030[234]/,
  /^06092a864886f70d01010[bcd]/,
  // Ed25519 (RFC 8410 §3).
  /^06032b6570/,
  // RSA-PSS (RFC 4055 §3.1) with one of those hashes throughout, and a salt of the same length.
  ...[1, 2, 3].map((n) => {
    const hash = `30..060960864801650304020${n}(0500)?`;
    const mask = `30..06092a864886f70d010108${hash}`;
    return new RegExp(`^06092a864886f70d01010a30..a0..${hash}a1..${mask}a2030201${n + 1}0$`);
  }),
];

const extensionsTag = 0xa3;
const keyUsageOid = "551d0f";
const digitalSignatureBit = 0x80;

interface DerElement {
  readonly tag: number;
  readonly content: Buffer;
}

/** Splits the content of a constructed DER element. */
function readChildren(parent: Pick<DerElement, "content"> | undefined): DerElement[] {
  const children: DerElement[] = [];
  for (let rest = parent?.content; rest !== undefined && rest.length > 0;) {
    const first = rest.readUInt8(1);
    const start = first < 0x80 ? 2 : 2 + first - 0x80;
    const end = start + (first < 0x80 ? first : rest.readUIntBE(2, start - 2));
    children.push({ tag: rest.readUInt8(0), content: rest.subarray(start, end) });
    rest = rest.subarray(end);
  }
  return children;
}

/** Returns `tbsCertificate`, `signatureAlgorithm` and `signatureValue` (RFC 5280 §4.1). */
function readFields(certificate: X509Certificate): DerElement[] {
  return readChildren(readChildren({ content: certificate.raw })[0]);
}

/** Whether the key usage is absent or allows signing a handshake (RFC 8446 §4.4.2.2). */
function canSign(certificate: X509Certificate): boolean {
  const extensions = readChildren(readFields(certificate)[0]).find((x) => x.tag === extensionsTag);
  const keyUsage = readChildren(readChildren(extensions)[0])
    .map(readChildren)
    .find(([oid]) => oid?.content.toString("hex") === keyUsageOid);
  if (keyUsage === undefined) return true;
  const [bits] = readChildren(keyUsage.at(-1));
  return ((bits?.content[1] ?? 0) & digitalSignatureBit) !== 0;
}

/** Whether `certificate` is a root, or a leaf that is its own authority. */
export function isSelfSigned(certificate: X509Certificate): boolean {
  return certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey);
}

/** Returns the subject in quotes, for a message. */
export function quoteSubject({ subject = "" }: X509Certificate): string {
  return `'${subject.replaceAll("\n", ", ")}'`;
}

/** Returns why the key or the signature of `certificate` is not accepted, or null. */
export function findAlgorithmProblem(certificate: X509Certificate): string | null {
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = certificate.publicKey;
  const { modulusLength = 0, namedCurve = "" } = details ?? {};
  const name = quoteSubject(certificate);
  if (
    !(type === "rsa" ? modulusLength >= minRsaBits : type === "ed25519" || curves.has(namedCurve))
  ) {
    const key = type === "rsa" ? `${modulusLength}-bit RSA` : namedCurve || type;
    return `the ${key} key of ${name} is weak or unsupported; use P-256, P-384, P-521, Ed25519 or RSA with at least ${minRsaBits} bits`;
  }
  const algorithm = readFields(certificate)[1]?.content.toString("hex") ?? "";
  // Trust in a root does not depend on its own signature.
  if (signatureAlgorithms.some((one) => one.test(algorithm)) || isSelfSigned(certificate))
    return null;
  return `the signature algorithm of ${name} is weak or unsupported; use Ed25519, SHA-256, SHA-384 or SHA-512, and for RSA-PSS a salt as long as the hash`;
}

/** Returns `leaf` and each of `candidates` that may be among its issuers. */
export function findIssuers(
  leaf: X509Certificate,
  candidates: readonly X509Certificate[],
): X509Certificate[] {
  const path = new Set([leaf]);
  for (const certificate of path)
    for (const candidate of candidates) if (certificate.checkIssued(candidate)) path.add(candidate);
  return [...path];
}

/** Returns why `leaf` or one of its issuers in `rest` is not accepted, or null. */
export function findChainProblem(
  leaf: X509Certificate,
  rest: readonly X509Certificate[],
): string | null {
  if (rest.length >= maxChainCertificates)
    return `the chain has more than ${maxChainCertificates} certificates; remove the unrelated ones`;
  if (!canSign(leaf)) return `the key usage of ${quoteSubject(leaf)} must include digitalSignature`;
  return findIssuers(leaf, rest).map(findAlgorithmProblem).find(Boolean) ?? null;
}

/**
 * Returns why a peer's chain, which TLS has verified, is not accepted, or null.
 * @param serverName - the DNS name that the leaf must contain. Null for an incoming connection.
 */
export function findPeerProblem(
  chain: readonly Uint8Array[],
  serverName: string | null,
): string | null {
  try {
    const [leaf, ...rest] = chain.map((der) => new X509Certificate(der));
    if (leaf === undefined) return "a certificate is required but none was presented";
    // The common name is not a host name (RFC 9525 §2).
    if (
      serverName !== null &&
      !leaf.checkHost(serverName, { subject: "never", partialWildcards: false })
    )
      return `certificate not acceptable: it does not contain the name ${serverName}; set the option serverName to a DNS name that it contains`;
    return findChainProblem(leaf, rest);
  } catch {
    return "the peer's certificate cannot be read";
  }
}
