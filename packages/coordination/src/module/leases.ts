import { type Context, deleteKeys } from "./keys.js";
import { removeClaim } from "./locks.js";
import type { LeaseNotFound } from "./types.js";

const getTimerKey = (lease: number): string => `coordination/lease/${lease}`;

function scheduleExpiry(context: Context, lease: number, at: number): void {
  context.schedule({ key: getTimerKey(lease), at }, "leaseExpire", lease);
}

/** Returns the id of the new lease. It is a revision, so it is never reused. */
export function grantLease(context: Context, ttlMs: number): number {
  const { db, now, revision } = context;
  db.leases.set(revision, { ttlMs, renewedAt: now });
  scheduleExpiry(context, revision, now + ttlMs);
  return revision;
}

/**
 * Renews a lease with one write. Its timer moves only when it fires.
 * @returns The fencing token if the lease holds a lock, otherwise 0.
 */
export function renewLease(context: Context, lease: number): { token: number } | LeaseNotFound {
  const { db, now } = context;
  const row = db.leases.get(lease);
  if (row === undefined || row.ended) return context.reject("LEASE_NOT_FOUND", { lease });
  db.leases.set(lease, { ...row, renewedAt: now });
  return { token: (row.claim && db.lockClaims.get(row.claim)?.token) ?? 0 };
}

/** Gives every lease its full time again, because no client could renew it without a leader. */
export function extendAllLeases({ db, now }: Context): void {
  db.leaseEpoch.set("electedAt", now);
}

/** Ends a lease that is due, and otherwise sets its timer to the current deadline. */
export function expireLease(context: Context, lease: number): void {
  const { db, now } = context;
  const row = db.leases.get(lease);
  if (row === undefined) return;
  const deadline = Math.max(row.renewedAt, db.leaseEpoch.get("electedAt") ?? 0) + row.ttlMs;
  if (row.ended || deadline <= now) revokeLease(context, lease);
  else scheduleExpiry(context, lease, deadline);
}

/** Ends a lease. If its keys do not fit in one transaction, its timer deletes the others. */
export function revokeLease(context: Context, lease: number): { more: boolean } {
  const { db, now } = context;
  const row = db.leases.get(lease);
  if (row === undefined) return { more: false };
  if (row.claim !== undefined) removeClaim(context, row.claim);
  const { entries, cursor } = db.leaseKeys.range({ prefix: [lease] });
  const keys = entries.map(({ key }) => key[1]);
  const more = deleteKeys(context, keys) < keys.length || cursor !== undefined;
  if (more) {
    db.leases.set(lease, { ttlMs: row.ttlMs, renewedAt: row.renewedAt, ended: true });
    scheduleExpiry(context, lease, now);
  } else {
    db.leases.delete(lease);
    context.cancel(getTimerKey(lease));
  }
  return { more };
}
