import type { Context } from "./keys.js";
import type { LeaseClockRow } from "./types.js";

// Leases run on lease time, which is the store time minus the time without a leader. No client can
// renew a lease during that time. A new leader cannot tell when the previous one stopped, so while
// there are leases, the leader writes checkpoints. Time after the last one does not count.

const timerKey = "coordination/lease-clock";
const minIntervalMs = 100;
/** The interval grows with the age of the leases, so a long TTL needs few checkpoints. */
const intervalGrowth = 1.125;

const readClock = ({ db, now }: Context): LeaseClockRow =>
  db.leaseClock.get("") ?? { checkpointAt: now, downtimeMs: 0, intervalMs: 0 };

/** Returns the lease time. */
export const getLeaseTime = (context: Context): number =>
  context.now - readClock(context).downtimeMs;

/** Returns the lease time, and makes checkpoints frequent enough for a lease that starts now. */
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

/** Continues from the last checkpoint, after an election or a reset of the store time. */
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
