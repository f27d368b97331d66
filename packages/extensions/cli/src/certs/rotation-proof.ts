import { createPrivateKey, sign, verify, X509Certificate } from "node:crypto";
import { closeSync, constants, fstatSync, openSync, readFileSync, type Stats } from "node:fs";
import type { CertificateFiles } from "@octopii/certificates";
import { findPemCertificates } from "@octopii/common";
import { type CliError, inputError } from "../errors.ts";
import { statReplacedFile } from "../files/files.ts";

/**
 * Checks that root can safely rotate a certificate. A rotation copies the identity from the old
 * certificate, so a user who can write that file could forge one, such as an admin's, and have root
 * sign it. Unless only root can access the key, the old certificate must therefore match the old
 * key and be signed by a trusted authority.
 * @param certificate - The old certificate, as PEM.
 * @param authority - The certificate of the authority that will sign, as PEM.
 * @returns The owner and mode for the new key. They come from the open file that was checked,
 *   because a user could replace the file at that path afterwards.
 * @throws `OCTOPII_CLI_INVALID_INPUT`
 */
export function validateKeyHolder(
  paths: CertificateFiles,
  certificate: string,
  authority: string,
): Stats {
  const refuse = (problem: string, remedy = 'Use "octopii certs issue"'): CliError =>
    inputError(
      `${problem}, so another user may have chosen the identity. Nothing was changed. ${remedy}.`,
    );
  if (statReplacedFile(paths.privateKey) === undefined)
    throw refuse(`${paths.privateKey} is missing, or is a link to someone else's file`);
  const key = readWithStats(paths.privateKey);
  if (key.stats.uid === 0 && (key.stats.mode & 0o077) === 0) return key.stats;
  const old = new X509Certificate(findPemCertificates(certificate)[0] ?? certificate);
  if (!isKeyOf(old, key.text))
    throw refuse(`${paths.privateKey} is not the key of ${paths.certificate}`);
  const signer = new X509Certificate(authority);
  if (old.verify(signer.publicKey)) return key.stats;
  // The cluster may be changing its authority. Accept the previous one if the `authorities` file
  // lists both, and only root can write that file.
  const { text, stats } = readWithStats(paths.authorities);
  const listed = findPemCertificates(text).map((block) => new X509Certificate(block));
  if (
    stats.uid === 0 &&
    (stats.mode & 0o022) === 0 &&
    listed.some((one) => one.raw.equals(signer.raw)) &&
    listed.some((one) => old.verify(one.publicKey))
  )
    return key.stats;
  throw refuse(
    `${paths.certificate} was not signed by this authority`,
    `To change the authority, list both in ${paths.authorities} and let only root write that file, or use "octopii certs issue"`,
  );
}

function isKeyOf(certificate: X509Certificate, key: string): boolean {
  try {
    // Sign and verify instead of comparing public keys. A private key file contains its public key
    // as a separate field, which a forger could copy from the certificate.
    const challenge = certificate.raw;
    const signature = sign(null, challenge, createPrivateKey(key));
    return verify(null, challenge, certificate.publicKey, signature);
  } catch {
    return false;
  }
}

function readWithStats(path: string): { readonly text: string; readonly stats: Stats } {
  const descriptor = openSync(path, constants.O_NONBLOCK);
  try {
    return { stats: fstatSync(descriptor), text: readFileSync(descriptor, "utf8") };
  } finally {
    closeSync(descriptor);
  }
}
