import { type Context, deleteKeys } from "./keys.ts";
import { getExpiryTimerKey, getLeaseTime, scheduleExpiry, startLeaseTime } from "./lease-clock.ts";
import { getGrant, removeClaim } from "./locks.ts";
import { parkedTimerMs, unparkAll } from "./parked-leases.ts";
import type { LeaseNotFound, Renewal } from "./types.ts";

/** Returns the id of the new lease. It is a revision, so it is never reused. */
export function grantLease(context: Context, ttlMs: number): number {
  const { db, revision } = context;
  db.leases.set(revision, { ttlMs, renewedAt: startLeaseTime(context, ttlMs) });
  scheduleExpiry(context, revision, ttlMs);
  return revision;
}

/**
 * Renews a lease. To save writes, this leaves the expiry timer at the old deadline. When the timer
 * fires, `expireLease` finds the renewal and schedules the timer again.
 * @returns The fencing token if the lease holds a lock, otherwise 0.
 */
export function renewLease(context: Context, lease: number): Renewal | LeaseNotFound {
  const { db } = context;
  const row = db.leases.get(lease);
  if (row === undefined || row.ended) return context.reject("LEASE_NOT_FOUND", { lease });
  const { granted, ...kept } = row;
  db.leases.set(lease, { ...kept, renewedAt: startLeaseTime(context, row.ttlMs) });
  return { ...getGrant(context, row.claim), ...(granted && { granted }) };
}

/** Ends a lease that is due, and otherwise sets its timer to the current deadline. */
export function expireLease(context: Context, lease: number): void {
  const { db } = context;
  const row = db.leases.get(lease);
  if (row === undefined) return;
  if (row.session !== undefined) return scheduleExpiry(context, lease, parkedTimerMs);
  const remainingMs = row.renewedAt + row.ttlMs - getLeaseTime(context);
  if (row.ended || remainingMs <= 0) revokeLease(context, lease);
  else scheduleExpiry(context, lease, remainingMs);
}

/**
 * Ends a lease, releases its lock and deletes its keys. If the keys do not fit in one transaction,
 * returns `more: true` and schedules the expiry timer to delete the rest.
 */
export function revokeLease(context: Context, lease: number): { more: boolean } {
  const { db } = context;
  const row = db.leases.get(lease);
  if (row === undefined) return { more: false };
  if (row.claim !== undefined) removeClaim(context, row.claim);
  if (row.session !== undefined) db.leaseSessions.delete([row.session, lease]);
  const hasParked = unparkAll(context, lease);
  const { entries, cursor } = db.leaseKeys.page({ prefix: [lease] });
  const keys = entries.map(({ key: [, leasedKey] }) => leasedKey);
  const more = deleteKeys(context, keys) < keys.length || cursor !== undefined || hasParked;
  if (more) {
    db.leases.set(lease, { ttlMs: row.ttlMs, renewedAt: row.renewedAt, ended: true });
    scheduleExpiry(context, lease, 0);
  } else {
    db.leases.delete(lease);
    context.cancel(getExpiryTimerKey(lease));
  }
  return { more };
}
