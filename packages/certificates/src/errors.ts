import { defineError, defineErrorGuard } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard } from "@octopii/interfaces";

/**
 * The codes of {@link CertificatesError}:
 * - `OCTOPII_CERTIFICATES_UNREADABLE`: a certificate or key cannot be read or parsed.
 * - `OCTOPII_CERTIFICATES_KEY_MISMATCH`: a private key does not match its certificate.
 * - `OCTOPII_CERTIFICATES_NOT_AN_AUTHORITY`: the signing certificate is not an Octopii authority.
 * - `OCTOPII_CERTIFICATES_WRONG_CLUSTER`: the authority belongs to a different cluster.
 * - `OCTOPII_CERTIFICATES_AUTHORITY_EXPIRED`: the authority has expired or is not valid yet.
 */
export type CertificatesErrorCode =
  | "OCTOPII_CERTIFICATES_UNREADABLE"
  | "OCTOPII_CERTIFICATES_KEY_MISMATCH"
  | "OCTOPII_CERTIFICATES_NOT_AN_AUTHORITY"
  | "OCTOPII_CERTIFICATES_WRONG_CLUSTER"
  | "OCTOPII_CERTIFICATES_AUTHORITY_EXPIRED";

/** A certificate could not be read or issued. Check for it with {@link isCertificatesError}. */
export interface CertificatesError extends CodedError {
  readonly code: CertificatesErrorCode;
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link CertificatesError}. */
export const CertificatesError: CodedErrorClass<CertificatesError> = defineError(
  "CertificatesError",
  { details: {} },
);

/**
 * Tests for a {@link CertificatesError}, optionally with a given code. Works across package copies.
 */
export const isCertificatesError: CodedErrorGuard<CertificatesError> = defineErrorGuard({
  codePrefix: "OCTOPII_CERTIFICATES_",
});
