import { aClock, checkArgument, checkOptions, getExpiringMs, rule } from "@octopii/common";
import type { Clock } from "@octopii/interfaces";
import { systemClock } from "@octopii/system";
import { type CertificateInfo, readCertificate } from "./certificate-info.ts";

const aCertificate = rule(
  "PEM text, DER bytes or the result of readCertificate()",
  (value) =>
    typeof value === "string" ||
    value instanceof Uint8Array ||
    typeof (value as CertificateInfo | null)?.notAfterMs === "number",
);

/** The result of {@link checkValidity}. */
export interface ValidityReport {
  readonly state: "notYetValid" | "valid" | "expiring" | "expired";
  /** Milliseconds until it expires; negative afterwards. */
  readonly remainingMs: number;
  /** A message for the operator, with a remedy if one is needed. */
  readonly message: string;
}

/** Options of {@link checkValidity}. */
export interface ValidityOptions {
  /** Default: the system's clock. */
  readonly clock?: Clock;
}

const hourMs = 60 * 60 * 1000;
const dayMs = 24 * hourMs;

/**
 * Reports whether a certificate is currently valid. It is `expiring` in the last quarter of its
 * lifetime, but for at most 30 days.
 *
 * @throws {CertificatesError} `OCTOPII_CERTIFICATES_UNREADABLE` if `certificate` cannot be parsed.
 */
export function checkValidity(
  certificate: CertificateInfo | string | Uint8Array,
  options: ValidityOptions = {},
): ValidityReport {
  checkArgument("checkValidity()", "certificate", certificate, aCertificate);
  checkOptions("checkValidity()", options, { clock: aClock });
  const { clock = systemClock } = options;
  const info =
    typeof certificate === "string" || certificate instanceof Uint8Array
      ? readCertificate(certificate)
      : certificate;
  const now = clock.wallTime();
  const remainingMs = info.notAfterMs - now;
  const report = (state: ValidityReport["state"], text: string): ValidityReport => ({
    state,
    remainingMs,
    message: `The certificate of '${info.name ?? info.subject}' ${text}.`,
  });
  if (now < info.notBeforeMs)
    return report("notYetValid", "is not valid yet; check this machine's clock");
  if (remainingMs < 0) return report("expired", "has expired; issue a new one");
  const left =
    remainingMs < dayMs
      ? `${Math.floor(remainingMs / hourMs)} hours`
      : `${Math.floor(remainingMs / dayMs)} days`;
  return remainingMs <= getExpiringMs(info.notAfterMs - info.notBeforeMs)
    ? report("expiring", `expires in ${left}; issue a new one`)
    : report("valid", `is valid for ${left}`);
}
