import type { Context } from "./keys.ts";
import type { LeaseClockRow } from "./types.ts";

// Leases are measured in lease time: the store time minus all periods without a leader. Clients
// cannot renew during such a period, so counting it would expire the leases of healthy clients.
//
// A new leader does not know when the previous one stopped. While leases exist, the leader
// therefore writes the current time to a checkpoint row at intervals. The next leader treats all
// time since the last checkpoint as downtime.

const timerKey = "coordination/lease-clock";
const minIntervalMs = 100;
/**
 * Each checkpoint interval is this much longer than the previous one, so that leases with a long
 * TTL need few writes. Granting or renewing a lease shortens the interval again if necessary.
 */
const intervalGrowth = 1.125;

const readClock = ({ db, now }: Context): LeaseClockRow =>
  db.leaseClock.get("") ?? { checkpointAt: now, downtimeMs: 0, intervalMs: 0 };

export const getExpiryTimerKey = (lease: number): string => `coordination/lease/${lease}`;

export function scheduleExpiry(context: Context, lease: number, afterMs: number): void {
  context.schedule({ key: getExpiryTimerKey(lease), afterMs }, "leaseExpire", lease);
}

/** Returns the lease time. */
export const getLeaseTime = (context: Context): number =>
  context.now - readClock(context).downtimeMs;

/**
 * Returns the lease time for a lease that is granted or renewed now. Also shortens the checkpoint
 * interval to a fraction of `ttlMs`, because a failover extends a lease by up to one interval.
 */
export function startLeaseTime(context: Context, ttlMs: number): number {
  const { downtimeMs, intervalMs } = readClock(context);
  if (intervalMs === 0 || intervalMs > Math.max(ttlMs / 4, 2 * minIntervalMs))
    writeCheckpoint(context, downtimeMs, Math.max(ttlMs / 5, minIntervalMs));
  return context.now - downtimeMs;
}

/** Records that the cluster has had a leader until now. */
export function checkpointLeaseTime(context: Context): void {
  const { downtimeMs, intervalMs } = readClock(context);
  const nextMs = Math.max(intervalMs * intervalGrowth, minIntervalMs);
  writeCheckpoint(context, downtimeMs, hasLeases(context) ? nextMs : 0);
}

/**
 * Makes the lease time continue from the last checkpoint, by counting the time since then as
 * downtime. Runs after an election, and after an operator resets the store time.
 */
export function resumeLeaseTime(context: Context): void {
  const { downtimeMs, checkpointAt } = readClock(context);
  const intervalMs = hasLeases(context) ? minIntervalMs : 0;
  writeCheckpoint(context, downtimeMs + context.now - checkpointAt, intervalMs);
}

const hasLeases = ({ db }: Context): boolean => db.leases.range({ limit: 1 }).length > 0;

function writeCheckpoint(context: Context, downtimeMs: number, nextMs: number): void {
  const intervalMs = Math.ceil(nextMs);
  context.db.leaseClock.set("", { checkpointAt: context.now, downtimeMs, intervalMs });
  if (intervalMs > 0) context.schedule({ key: timerKey, afterMs: intervalMs }, "leaseCheckpoint");
}
