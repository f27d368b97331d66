import type { X509Certificate } from "node:crypto";

/** Returns the first instant at which `certificate` is valid, in milliseconds since the epoch. */
export const getStart = (certificate: X509Certificate): number => Date.parse(certificate.validFrom);

/** Returns the last instant at which `certificate` is valid, in milliseconds since the epoch. */
export const getExpiry = (certificate: X509Certificate): number => Date.parse(certificate.validTo);
