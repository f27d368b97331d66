import type { Context } from "./keys.js";
import type { Claim, ClaimInput, ClaimKey, LeaseNotFound } from "./types.js";

/** Appends a lease to the queue of a lock. Repeating the command returns the existing place. */
export function enqueueClaim(
  { db, revision, reject }: Context,
  { name, lease, value }: ClaimInput,
): { position: number; token: number } | LeaseNotFound {
  const row = db.leases.get(lease);
  if (row === undefined || row.ended) return reject("LEASE_NOT_FOUND", { lease });
  if (row.claim !== undefined) {
    const token = row.claim[0] === name ? db.lockClaims.get(row.claim)?.token : undefined;
    if (token === undefined) throw new Error(`Lease ${lease} already belongs to another lock.`);
    return { position: row.claim[1], token };
  }
  const token = db.lockHolders.get([name]) === undefined ? revision : 0;
  db.leases.set(lease, { ...row, claim: [name, revision] });
  if (token === 0) db.lockClaims.set([name, revision], { value, token });
  else grantLock(db, [name, revision], { value, token });
  return { position: revision, token };
}

/**
 * Removes a claim. If it held the lock, the same transaction grants the lock to the first waiter.
 * Each waiter watches only its own row, so no other waiter wakes up.
 */
export function removeClaim({ db, revision }: Context, key: ClaimKey): void {
  const [name] = key;
  const claim = db.lockClaims.get(key);
  db.lockClaims.delete(key);
  if (claim === undefined || claim.token === 0) return;
  const [next] = db.lockClaims.range({ prefix: [name], limit: 1 });
  if (next === undefined) {
    db.lockHolders.delete([name]);
    return;
  }
  grantLock(db, next.key, { value: next.value.value, token: revision });
}

/** Moves the value to the holder's row. A copy would grow the data, which fails at the quota. */
function grantLock(db: Context["db"], key: ClaimKey, holder: Claim): void {
  db.lockClaims.set(key, { value: "", token: holder.token });
  db.lockHolders.set([key[0]], holder);
}
