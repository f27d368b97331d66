import { createPrivateKey, hash, X509Certificate } from "node:crypto";
import { secretPrefix } from "@octopii/common";
import { parseCertificate } from "./certificate-info.ts";
import { type CertificatesError, unreadableError } from "./errors.ts";
import type { IssuedCertificate } from "./io/issue.ts";

/** The contents of a secret, as PEM. */
export interface SecretContents {
  readonly authority: IssuedCertificate;
  /** The certificates of the other authorities that are trusted during a rotation. */
  readonly trusted: readonly string[];
}

const checksumChars = 8;

const computeChecksum = (text: string): string =>
  hash("sha256", text, "hex").slice(0, checksumChars);

/**
 * Returns the prefix, the key, its certificate, the other certificates and a checksum, separated by
 * dots. Keys and certificates are DER in base64url, which needs no quotes in a shell or in YAML.
 */
export function encodeSecret({ authority, trusted }: SecretContents): string {
  const key = createPrivateKey(authority.privateKey).export({ type: "pkcs8", format: "der" });
  const certificates = [authority.certificate, ...trusted].map((pem) => parseCertificate(pem).raw);
  const fields = new Set([key, ...certificates].map((der) => der.toString("base64url")));
  const body = `${secretPrefix}${[...fields].join(".")}.`;
  return body + computeChecksum(body);
}

/**
 * @param subject - Names the text in an error. No error quotes the text, or has a cause that might.
 * @throws {CertificatesError} `OCTOPII_CERTIFICATES_UNREADABLE`.
 */
export function decodeSecret(text: string, subject: string): SecretContents {
  const refuse = (problem: string): CertificatesError => unreadableError(`${subject} ${problem}.`);
  if (!text.startsWith(secretPrefix))
    throw refuse(
      'is not one that "octopii certs secret" created. Use the line that it prints, without quotes. A password does not work, and a path belongs in secretFile',
    );
  const damaged = "is incomplete or was changed. Copy the whole line again, and nothing else";
  const body = text.slice(0, -checksumChars);
  if (text !== body + computeChecksum(body)) throw refuse(damaged);
  const fields = body.slice(secretPrefix.length, -1).split(".");
  const [key, own, ...others] = fields.map((field) => Buffer.from(field, "base64url"));
  if (key === undefined || own === undefined) throw refuse(damaged);
  try {
    const parsed = createPrivateKey({ key, type: "pkcs8", format: "der" });
    const privateKey = parsed.export({ type: "pkcs8", format: "pem" }).toString();
    return { authority: { certificate: toPem(own), privateKey }, trusted: others.map(toPem) };
  } catch {
    throw refuse(damaged);
  }
}

const toPem = (der: Uint8Array): string => new X509Certificate(der).toString();
