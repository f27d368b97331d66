import type { CommandContext, QueryContext, Table } from "@octopii/store";
import { History, weighKey } from "./history.js";
import { reject, toBytes } from "./keys.js";
import { decodeLease, encodeLease, getTable, type Lease, type LeaseRow } from "./tables.js";
import type { LeaseStatus } from "./types.js";

/** The shortest and longest TTL in seconds, as in etcd with its default election timeout. */
const minTtl = 2;
const maxTtl = 9_000_000_000;
const maxListedLeases = 5_000;

const getLeases = (context: QueryContext): Table<LeaseRow> => getTable(context, "leases");
const getLeaseKeys = (context: QueryContext): Table<true, [lease: string, key: string]> =>
  getTable(context, "leaseKeys");

const createNotFoundError = (id: string): Error =>
  reject("LEASE_NOT_FOUND", `Lease ${id} does not exist, or has expired. Grant a new one.`);

function findLease(context: QueryContext, id: bigint): Lease | undefined {
  const row = getLeases(context).get(String(id));
  return row && decodeLease(row);
}

/**
 * Returns the time until a lease expires. As in etcd, an election restarts the TTL of every lease,
 * because clients could not renew their leases while there was no leader.
 */
function getRemainingMs({ state, context }: History, lease: Lease): number {
  const { election } = state;
  const startedAt =
    lease.electionRevision === election.storeRevision ? lease.renewedAt : election.time;
  return startedAt + lease.ttl * 1_000 - context.now;
}

function renew(history: History, id: string, ttl: number): LeaseStatus {
  const { context, revision, state } = history;
  const electionRevision = state.election.storeRevision;
  getLeases(context).set(id, encodeLease({ ttl, renewedAt: context.now, electionRevision }));
  return { revision, id: BigInt(id), ttl, grantedTtl: ttl, keys: [] };
}

/**
 * Sets the timer that runs `expireLease`. To stay cheap, a keep-alive does not move this timer.
 * Instead, `expireLease` sets it again if the lease still has time left.
 */
const scheduleExpiry = (context: CommandContext, id: string, afterMs: number): void =>
  context.schedule({ key: `etcd.lease/${id}`, afterMs }, "etcd.expireLease", BigInt(id));

/** @throws {StoreRejection} unless the lease exists and has room for `key`. */
export function validateAttachment(
  history: History,
  id: string,
  key: string,
  maxKeys: number,
): void {
  if (getLeases(history.context).get(id) === undefined) throw createNotFoundError(id);
  if (history.weighLease(id) + weighKey(key) <= maxKeys) return;
  const message = `Lease ${id} is limited to ${maxKeys} keys, and to fewer long ones, so that one revision can delete them. Use another lease, or raise maxTxnKeys.`;
  throw reject("REQUEST_TOO_LARGE", message);
}

/** @param request - An `id` of 0 lets the store choose one. */
export function grantLease(
  context: CommandContext,
  request: { readonly id: bigint; readonly ttl: number },
): LeaseStatus {
  if (request.ttl > maxTtl)
    throw reject("LEASE_TTL_TOO_LARGE", `A lease lasts at most ${maxTtl} seconds.`);
  const randomBits = (bits: number): bigint => BigInt(Math.floor(context.random() * 2 ** bits));
  const id = String(request.id || (1n << 62n) | (randomBits(30) << 32n) | randomBits(32));
  if (getLeases(context).get(id) !== undefined)
    throw reject("LEASE_EXISTS", `Lease ${id} exists. Choose another ID.`);
  const ttl = Math.max(request.ttl, minTtl);
  scheduleExpiry(context, id, ttl * 1_000);
  return renew(new History(context), id, ttl);
}

/** Renews a lease. As in etcd, a missing or expired lease gets a TTL of 0 instead of an error. */
export function keepLeaseAlive(context: CommandContext, id: bigint): LeaseStatus {
  const history = new History(context);
  const lease = findLease(context, id);
  if (lease !== undefined && getRemainingMs(history, lease) > 0)
    return renew(history, String(id), lease.ttl);
  return { revision: history.revision, id, ttl: 0, grantedTtl: 0, keys: [] };
}

/** Deletes a lease and its keys. Returns the revision. */
export function revokeLease(context: CommandContext, id: bigint): number {
  const history = new History(context);
  if (!getLeases(context).delete(String(id))) throw createNotFoundError(String(id));
  context.cancel(`etcd.lease/${id}`);
  for (const [, key] of getLeaseKeys(context).keys({ prefix: [String(id)] }))
    history.write(key, history.get(key), undefined);
  history.finish();
  return history.revision;
}

export function expireLease(context: CommandContext, id: bigint): void {
  const lease = findLease(context, id);
  if (lease === undefined) return;
  const remainingMs = getRemainingMs(new History(context), lease);
  if (remainingMs > 0) scheduleExpiry(context, String(id), remainingMs);
  else revokeLease(context, id);
}

export function readLease(
  context: QueryContext,
  { id, keys }: { readonly id: bigint; readonly keys: boolean },
): LeaseStatus {
  const history = new History(context);
  const { revision } = history;
  const lease = findLease(context, id);
  if (lease === undefined) return { revision, id, ttl: -1, grantedTtl: 0, keys: [] };
  const ttl = Math.max(0, Math.floor(getRemainingMs(history, lease) / 1_000));
  const attached = keys ? getLeaseKeys(context).keys({ prefix: [String(id)] }) : [];
  return {
    revision,
    id,
    ttl,
    grantedTtl: lease.ttl,
    keys: attached.map(([, key]) => toBytes(key)),
  };
}

/**
 * Returns one page of lease IDs, sorted as strings. An empty page marks the end.
 * @param after - The last ID of the previous page.
 */
export function listLeases(
  context: QueryContext,
  after: bigint | undefined,
): { revision: number; ids: bigint[] } {
  const cursor = after === undefined ? undefined : String(after);
  const ids = getLeases(context).keys({ cursor, limit: maxListedLeases }).map(BigInt);
  return { revision: new History(context).revision, ids };
}
