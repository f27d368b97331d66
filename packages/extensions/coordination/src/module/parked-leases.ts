import type { Context } from "./keys.ts";
import { getLeaseTime, scheduleExpiry } from "./lease-clock.ts";

// A lease that has waited long for a lock is parked on a session: a lease that all waiters of one
// process share. It needs no keep-alives until it gets the lock or the session ends. From then on
// it expires on its own again, as if it had been renewed with the session.

/** The timer of a parked lease stays, so that a handover does not grow the data. */
export const parkedTimerMs: number = 24 * 60 * 60 * 1_000;
/** Keeps the transaction small that ends a session. */
const maxUnparkedPerTransaction = 100;
/** Keeps a session's row small. More grants between two keep-alives arrive only by watch. */
const maxReportedGrants = 100;

/** Returns false, and changes nothing, unless the lease waits for a lock and the session lives. */
export function parkLease(context: Context, input: { lease: number; session: number }): boolean {
  const { db } = context;
  const { lease, session } = input;
  const row = db.leases.get(lease);
  const claim = row?.claim && db.lockClaims.get(row.claim);
  if (row?.claim === undefined || claim?.token !== 0) return false;
  if (row.session !== undefined) return row.session === session;
  const parent = db.leases.get(session);
  // A session with a claim could be parked too, and leases would then keep each other alive.
  if (parent === undefined || parent.ended || parent.claim !== undefined) return false;
  db.leases.set(lease, { ...row, session });
  db.leaseSessions.set([session, lease], true);
  db.lockClaims.set(row.claim, { ...claim, parkedLease: lease });
  scheduleExpiry(context, lease, parkedTimerMs);
  return true;
}

/** Makes a lease expire on its own again. Does nothing if it is not parked. */
function unparkLease(context: Context, lease: number): void {
  const { db } = context;
  const stored = db.leases.get(lease);
  if (stored?.session === undefined) return;
  const { session, ...row } = stored;
  const renewedAt = Math.max(row.renewedAt, db.leases.get(session)?.renewedAt ?? 0);
  db.leases.set(lease, { ...row, renewedAt });
  db.leaseSessions.delete([session, lease]);
  scheduleExpiry(context, lease, Math.max(0, renewedAt + row.ttlMs - getLeaseTime(context)));
}

/**
 * Unparks a lease that has got its lock, and reports that in the session's next keep-alive. A
 * waiter with a stalled watch would otherwise hold the lock for a TTL without knowing it.
 */
export function unparkGranted(context: Context, lease: number): void {
  const { db } = context;
  const session = db.leases.get(lease)?.session;
  const row = session === undefined ? undefined : db.leases.get(session);
  unparkLease(context, lease);
  if (session === undefined || row === undefined || row.ended) return;
  const granted = [...(row.granted ?? []), lease].slice(-maxReportedGrants);
  db.leases.set(session, { ...row, granted });
}

/** Unparks the leases of a session that ends. Returns whether more are left. */
export function unparkAll(context: Context, session: number): boolean {
  const range = { prefix: [session] as [number], limit: maxUnparkedPerTransaction };
  const { keys, cursor } = context.db.leaseSessions.keyPage(range);
  for (const [, lease] of keys) unparkLease(context, lease);
  return cursor !== undefined;
}
