import type { Context } from "./keys.ts";
import { unparkGranted } from "./parked-leases.ts";
import type {
  Claim,
  ClaimInput,
  ClaimKey,
  ClaimMode,
  ClaimResult,
  Grant,
  HolderRow,
} from "./types.ts";

// Locks, elections, semaphores and read-write locks are all queues of claims. Claims are granted
// strictly in order, so the holders are the start of the queue, and no claim overtakes a waiter.

/** Keeps a transaction small when a writer's release admits many readers. */
const maxGrantsPerTransaction = 100;

/**
 * Maps a mode to its kind of lock. All claims on one name must be of the same kind: plain locks,
 * readers and writers, or permits of a semaphore. Its size may differ between claims, as it does
 * during a deploy, and each claim waits until there are fewer holders than its own size.
 */
const getKind = (mode: ClaimMode | undefined): string => typeof mode;

/** Whether a claim can hold the lock together with the current holders. */
function hasRoom(holder: HolderRow | undefined, mode: ClaimMode | undefined): boolean {
  if (holder?.group === undefined) return holder === undefined;
  if (typeof mode === "number") return holder.group.count < mode;
  return mode === "read" && holder.group.mode === "read";
}

/**
 * Returns the range of `lockClaims` that follows the holders of a semaphore or read-write lock. For
 * a plain lock, the range is the whole queue.
 */
const selectWaiters = (name: string, holder: HolderRow | undefined) => ({
  prefix: [name] as [string],
  gt: [name, holder?.group?.lastPosition ?? 0] as ClaimKey,
});

/** Returns the token of a claim, which is 0 unless it is granted, and its slot if it has one. */
export function getGrant({ db }: Context, key: ClaimKey | undefined): Grant {
  const { token = 0, slot } = (key && db.lockClaims.get(key)) ?? {};
  return slot === undefined ? { token } : { token, slot };
}

/** Appends a lease to the queue of a lock. Repeating the command returns the existing place. */
export function enqueueClaim(context: Context, input: ClaimInput): ClaimResult {
  const { db, revision, reject } = context;
  const { name, lease, value, mode, wait = true } = input;
  const row = db.leases.get(lease);
  if (row === undefined || row.ended) return reject("LEASE_NOT_FOUND", { lease });
  if (row.claim !== undefined) {
    const [claimedName, position] = row.claim;
    if (claimedName !== name) throw new Error(`Lease ${lease} already belongs to another lock.`);
    return { position, ...getGrant(context, row.claim) };
  }
  // A session that waited itself could be parked on one of its own waiters, and neither expire.
  if (db.leaseSessions.count({ prefix: [lease], limit: 1 }) > 0)
    throw new Error(`Lease ${lease} is the session of other waiters. Grant another lease.`);
  const holder = db.lockHolders.get([name]);
  if (holder !== undefined && getKind(holder.group?.mode) !== getKind(mode))
    return reject("LOCK_MISMATCH", { mode: holder.group?.mode });
  const isFree =
    holder === undefined ||
    (hasRoom(holder, mode) &&
      db.lockClaims.count({ ...selectWaiters(name, holder), limit: 1 }) === 0);
  if (!isFree && !wait) return { position: 0, token: 0 };
  const key: ClaimKey = [name, revision];
  const claim = mode === undefined ? { value, token: 0 } : { value, token: 0, mode };
  db.leases.set(lease, { ...row, claim: key });
  if (isFree) db.lockHolders.set([name], grantClaim(context, key, claim, holder));
  else db.lockClaims.set(key, claim);
  return { position: revision, ...getGrant(context, key) };
}

/** Removes a claim. The same transaction grants the lock to the waiters that it has blocked. */
export function removeClaim(context: Context, key: ClaimKey): void {
  const { db } = context;
  const [name] = key;
  const claim = db.lockClaims.get(key);
  if (claim === undefined) return;
  db.lockClaims.delete(key);
  if (claim.token !== 0) {
    const holder = db.lockHolders.get([name]);
    if (holder?.group === undefined || holder.group.count === 1) {
      db.lockHolders.delete([name]);
    } else {
      const { count, slots } = holder.group;
      const group = { ...holder.group, count: count - 1, slots: toggleSlot(slots, claim.slot) };
      db.lockHolders.set([name], { ...holder, group });
    }
  }
  grantWaiters(context, name);
}

/**
 * Grants the lock to waiters in queue order, until one has to keep waiting. After
 * `maxGrantsPerTransaction` grants, a timer continues in a new transaction. Each waiter watches
 * only its own row, so a grant wakes no other waiter.
 */
export function grantWaiters(context: Context, name: string): void {
  const { db } = context;
  let holder = db.lockHolders.get([name]);
  let grants = 0;
  for (const { key, value: claim } of db.lockClaims.iterate(selectWaiters(name, holder))) {
    if (!hasRoom(holder, claim.mode)) break;
    if (grants === maxGrantsPerTransaction) {
      context.schedule({ key: `coordination/lock/${name}`, afterMs: 0 }, "lockGrant", name);
      break;
    }
    if (claim.parkedLease !== undefined) unparkGranted(context, claim.parkedLease);
    holder = grantClaim(context, key, claim, holder);
    grants++;
  }
  if (holder !== undefined && grants > 0) db.lockHolders.set([name], holder);
}

/**
 * Gives a claim its fencing token, and returns the row that the caller must write to `lockHolders`.
 *
 * The value and the mode are removed from the claim, which frees more bytes than the token takes. A
 * handover must not grow the data, or it would fail while the store is at its size quota.
 */
function grantClaim(
  { db, revision: token }: Context,
  key: ClaimKey,
  { value, mode }: Claim,
  holder: HolderRow | undefined,
): HolderRow {
  const { count = 0, slots = new Uint8Array(0) } = holder?.group ?? {};
  const slot = typeof mode === "number" ? findFreeSlot(slots) : undefined;
  db.lockClaims.set(key, slot === undefined ? { value: "", token } : { value: "", token, slot });
  if (mode === undefined) return { value, token };
  const [, lastPosition] = key;
  const group = { mode, count: count + 1, lastPosition, slots: toggleSlot(slots, slot) };
  return { value, token, group };
}

/** Returns the lowest slot that is not held, so a handover never grows the bitmap. */
function findFreeSlot(slots: Uint8Array): number {
  let slot = 0;
  while (slots[slot >> 3] === 0xff) slot += 8;
  while ((slots[slot >> 3] ?? 0) & (1 << (slot & 7))) slot++;
  return slot;
}

function toggleSlot(slots: Uint8Array, slot: number | undefined): Uint8Array {
  if (slot === undefined) return slots;
  const index = slot >> 3;
  const toggled = new Uint8Array(Math.max(slots.length, index + 1));
  toggled.set(slots);
  toggled[index] = (slots[index] ?? 0) ^ (1 << (slot & 7));
  return toggled;
}
