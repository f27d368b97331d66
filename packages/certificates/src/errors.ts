import { defineError, defineErrorGuard } from "@octopii/common";
import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
} from "@octopii/interfaces";

/**
 * The codes of {@link CertificatesError}:
 * - `OCTOPII_CERTIFICATES_UNREADABLE`: A certificate or key cannot be read or parsed. Remedy: Check
 *   the path, and use unencrypted PEM.
 * - `OCTOPII_CERTIFICATES_INVALID`: A key does not match its certificate, or the authority is not
 *   this cluster's or is outside its validity period. Remedy: Use the matching files, check the
 *   clock, or replace an expired authority.
 */
export type CertificatesErrorCode =
  "OCTOPII_CERTIFICATES_UNREADABLE" | "OCTOPII_CERTIFICATES_INVALID";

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
export const isCertificatesError: CodedErrorGuard<CertificatesError> =
  defineErrorGuard("CertificatesError");

export const unreadableError = (message: string, options?: CodedErrorOptions): CertificatesError =>
  new CertificatesError("OCTOPII_CERTIFICATES_UNREADABLE", message, options);

export const invalidError = (message: string, options?: CodedErrorOptions): CertificatesError =>
  new CertificatesError("OCTOPII_CERTIFICATES_INVALID", message, options);
