import { defineError, defineErrorGuard } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard } from "@octopii/interfaces";

/**
 * What went wrong:
 * - `OCTOPII_CERTIFICATES_UNREADABLE`: text that should be a PEM certificate or key is not.
 * - `OCTOPII_CERTIFICATES_KEY_MISMATCH`: a private key does not belong to its certificate.
 * - `OCTOPII_CERTIFICATES_NOT_AN_AUTHORITY`: the certificate that should sign is not an authority's.
 * - `OCTOPII_CERTIFICATES_WRONG_CLUSTER`: an authority was asked to issue for another cluster than its own.
 * - `OCTOPII_CERTIFICATES_AUTHORITY_EXPIRED`: the authority's own validity is over, or has not begun.
 */
export type CertificatesErrorCode =
  | "OCTOPII_CERTIFICATES_UNREADABLE"
  | "OCTOPII_CERTIFICATES_KEY_MISMATCH"
  | "OCTOPII_CERTIFICATES_NOT_AN_AUTHORITY"
  | "OCTOPII_CERTIFICATES_WRONG_CLUSTER"
  | "OCTOPII_CERTIFICATES_AUTHORITY_EXPIRED";

/** Why a certificate could not be read or issued. Test it with {@link isCertificatesError}. */
export interface CertificatesError extends CodedError {
  readonly code: CertificatesErrorCode;
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link CertificatesError}. */
export const CertificatesError: CodedErrorClass<CertificatesError> = defineError(
  "CertificatesError",
  { details: {} },
);

/** Tests for a {@link CertificatesError}, optionally with a given code. Works across package copies. */
export const isCertificatesError: CodedErrorGuard<CertificatesError> = defineErrorGuard({
  codePrefix: "OCTOPII_CERTIFICATES_",
});
