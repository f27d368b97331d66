import { X509Certificate } from "node:crypto";
import { findPemCertificates, getExpiringMs, shareAcrossCopies } from "@octopii/common";
import type { Clock, Logger, Timer } from "@octopii/interfaces";
import { backgroundScheduler, printToStderr } from "@octopii/system";
import { quoteSubject } from "./certificate-policy.ts";
import { getExpiry, getStart } from "./io/validity.ts";

/** Timers do not follow the wall clock when it is set, or while the machine sleeps. */
const maxCheckIntervalMs = 60 * 60 * 1000;
const repeatMs = 24 * maxCheckIntervalMs;

/**
 * When each logger last received each warning. Transports share this, because one holder of a
 * certificate may have several: one for each protocol, or one for each short-lived client.
 */
const warnedAt = /* @__PURE__ */ shareAcrossCopies(
  "expiryWarnings.v1",
  () => new WeakMap<object, Map<string, number>>(),
);

/**
 * Warns once a day while the first certificate of `pem` is expiring or expired, and at its expiry.
 * The timer never keeps the process alive, so it does not use the transport's scheduler.
 * @param logger - Without one, the warning goes to stderr.
 */
export function watchExpiry(pem: string, clock: Clock, logger: Logger | undefined): Timer {
  const certificate = new X509Certificate(findPemCertificates(pem)[0] ?? "");
  const expiry = getExpiry(certificate);
  // oxlint-disable-next-line no-restricted-globals -- It formats a time, and reads no clock.
  const expiryText = new Date(expiry).toISOString();
  const warnFrom = expiry - getExpiringMs(expiry - getStart(certificate));
  const warn = (now: number): void => {
    const verb = now > expiry ? "expired" : "expires";
    if (!admitWarning(logger ?? warnedAt, `${certificate.fingerprint256} ${verb}`, now)) return;
    const message = `The certificate of ${quoteSubject(certificate)} ${verb} at ${expiryText}. Renew it with "octopii certs rotate", or with the tool that issued it.`;
    if (logger === undefined) printToStderr(message, "warn");
    else logger.warn({ remainingMs: expiry - now }, message);
  };
  let timer: Timer;
  const check = (): void => {
    const now = clock.wallTime();
    if (now >= warnFrom) warn(now);
    const nextChange = [warnFrom, expiry + 1].find((time) => time > now) ?? Infinity;
    timer = backgroundScheduler.setTimer(Math.min(maxCheckIntervalMs, nextChange - now), check);
  };
  check();
  return { cancel: () => timer.cancel() };
}

/** Records a warning and returns true, unless `receiver` has had it within a day. */
function admitWarning(receiver: object, warning: string, now: number): boolean {
  const recent = warnedAt.getOrInsertComputed(receiver, () => new Map<string, number>());
  for (const [key, time] of recent) if (Math.abs(now - time) >= repeatMs) recent.delete(key);
  if (recent.has(warning)) return false;
  recent.set(warning, now);
  return true;
}
