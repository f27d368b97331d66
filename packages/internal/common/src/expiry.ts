/** Long enough for a weekly check to notice. */
const maxWarningMs = 30 * 24 * 60 * 60 * 1000;
/**
 * The final share of its lifetime in which a certificate is expiring. Issuers such as cert-manager
 * renew when a third remains, so a renewal on schedule causes no warning.
 */
const warningShare = 1 / 4;

/** Returns for how long before its expiry a certificate with this lifetime counts as expiring. */
export function getExpiringMs(lifetimeMs: number): number {
  return Math.min(maxWarningMs, lifetimeMs * warningShare);
}
