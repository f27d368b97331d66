import { X509Certificate } from "node:crypto";
import { findPemCertificates, hasSerialChecksum } from "@octopii/common";
import { CoreError } from "../types/errors.ts";
import { parseSerialNumber } from "./serial-number.ts";

/** `cluster` is that of a certificate of Octopii, if the caller has passed one. */
export interface RevokedCertificate {
  readonly serialNumber: string;
  readonly cluster?: string;
}

/**
 * Returns the serial number that an argument of `revokeCertificate()` stands for. A value that is
 * neither a number nor a certificate is returned, and fails the check of every admin request.
 */
export function findSerialNumber(
  certificate: string | Uint8Array | X509Certificate,
  skipChecksum: boolean,
): RevokedCertificate {
  if (certificate instanceof X509Certificate) return readSerialNumber(certificate);
  const text =
    certificate instanceof Uint8Array ? new TextDecoder().decode(certificate) : certificate;
  if (typeof text === "string" && text.includes("-----")) return readSerialNumber(parsePem(text));
  const digits = parseSerialNumber(text);
  if (digits === null || skipChecksum || hasSerialChecksum(digits)) return { serialNumber: text };
  throw reject(
    `The checksum of the serial number ${text} does not match, so nothing was revoked. Correct the number, or pass the certificate. For a number from another CA or an older release, set skipChecksum.`,
  );
}

/** The error does not quote the text, which may have a private key. */
function parsePem(text: string): X509Certificate {
  try {
    return new X509Certificate(findPemCertificates(text)[0] ?? "");
  } catch (cause) {
    throw reject("The PEM text has no valid certificate. Pass the whole certificate.", cause);
  }
}

/** Members compare the list with a peer's own certificate, not with those that issued it. */
function readSerialNumber({
  ca,
  serialNumber,
  subjectAltName,
}: X509Certificate): RevokedCertificate {
  const cluster = /URI:octopii:\/\/([^/]+)\//.exec(subjectAltName ?? "")?.[1];
  if (!ca) return cluster === undefined ? { serialNumber } : { serialNumber, cluster };
  throw reject(
    "This is the certificate of a CA, which cannot be revoked. Pass that of a node or a client, or rotate the CA.",
  );
}

const reject = (message: string, cause?: unknown): CoreError =>
  new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message, cause === undefined ? {} : { cause });
