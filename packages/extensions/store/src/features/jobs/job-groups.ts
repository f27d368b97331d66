import { encodeKey } from "../../data/encoding/keys.ts";
import { encodeValue, readValue } from "../../data/encoding/values.ts";
import type { JobGroup } from "../../definition/jobs.ts";
import type { Transaction } from "../../execution/executor/transaction.ts";
import { countStartsLeft, listOpenings, type RateState, recordStarts } from "./rate-limit.ts";

// A group admits its jobs in order, at most `concurrency` at a time. Only those enter the waiting
// queue of their type, at its end, so groups take turns and a claim never scans a group's backlog.

/** A group's id to its {@link GroupRow}, while it has unfinished jobs or recent claims. */
const groupsTable = "$jobGroups";
/** `[time, group]` for each group without jobs, whose rate limit matters until that time. */
const expiriesTable = "$jobGroupExpiries";

export type GroupLimits = Omit<JobGroup, "id">;

export interface GroupRow extends RateState {
  limits: GroupLimits;
  /** The unfinished jobs that it has admitted. It is 0 only if the group has none at all. */
  admitted: number;
  /** The jobs before this position have been admitted. */
  next: number;
  /** The position of the next job that joins. */
  end: number;
}

/** Roughly the size of a group's row and of its expiry, without its id and its claims. */
const groupRowBytes = 200;
const startBytes = 24;

export const countFreeSlots = ({ limits, admitted }: GroupRow): number =>
  (limits.concurrency ?? 1) - admitted;

/** Returns the earliest log time at which a group's rate limit allows a claim. */
export function findNextStart(group: GroupRow, now: number): number {
  const { rateLimit } = group.limits;
  if (countStartsLeft(group, rateLimit, now) > 0) return now;
  return Math.min(...listOpenings(group, rateLimit, now));
}

/** The groups of one transaction. Each is written once, by {@link flush}. */
export class JobGroups {
  /** An estimate of what {@link flush} writes. */
  bytes = 0;
  readonly #tx: Transaction;
  readonly #edited = new Map<string, GroupRow>();

  constructor(tx: Transaction) {
    this.#tx = tx;
  }

  get(id: string): GroupRow | undefined {
    return this.#edited.get(id) ?? readValue(this.#tx.reader, encodeKey(groupsTable, id));
  }

  /** Creates the group if necessary. Its positions start at the time, after those of older jobs. */
  edit(id: string): GroupRow {
    const { now } = this.#tx;
    const group = this.get(id) ?? { limits: {}, admitted: 0, next: now, end: now, starts: [] };
    if (!this.#edited.has(id))
      this.bytes += groupRowBytes + 2 * Buffer.byteLength(id) + group.starts.length * startBytes;
    this.#edited.set(id, group);
    return group;
  }

  /** Returns the position of a new job. It is admitted at once if no earlier job is blocked. */
  join(id: string): number {
    const group = this.edit(id);
    if (group.next === group.end && countFreeSlots(group) > 0) {
      group.next++;
      group.admitted++;
    }
    return group.end++;
  }

  /** Counts a claim against the group's rate limit, or returns the time at which to try again. */
  tryStart(id: string): number | undefined {
    const { now } = this.#tx;
    const group = this.get(id) as GroupRow;
    const { rateLimit } = group.limits;
    const nextAt = findNextStart(group, now);
    if (nextAt > now) return nextAt;
    if (rateLimit !== undefined) recordStarts(this.edit(id), rateLimit, now, 1);
    return undefined;
  }

  /** Deletes one idle group whose rate limit has passed. Returns false if none is due. */
  deleteExpired(): boolean {
    const expiries = this.#tx.table<true, [number, string]>(expiriesTable);
    const [key] = expiries.keys({ lt: [this.#tx.now], limit: 1 });
    if (key === undefined) return false;
    expiries.delete(key);
    const [, id] = key;
    const group = this.get(id);
    if (group?.admitted === 0) this.#write(id, group);
    return true;
  }

  flush(): void {
    for (const [id, group] of this.#edited) {
      // Delete two expired groups for each new expiry, so that cleanup keeps up with any rate.
      if (this.#write(id, group) && this.deleteExpired()) this.deleteExpired();
    }
    this.#edited.clear();
    this.bytes = 0;
  }

  /** Writes a group, or deletes it if it no longer matters. Returns whether it got an expiry. */
  #write(id: string, group: GroupRow): boolean {
    const tx = this.#tx;
    const isIdle = group.admitted === 0;
    const openings = isIdle ? listOpenings(group, group.limits.rateLimit, tx.now) : [];
    const isExpiring = openings.length > 0;
    tx.write(encodeKey(groupsTable, id), isIdle && !isExpiring ? undefined : encodeValue(group));
    if (isExpiring)
      tx.table<true, [number, string]>(expiriesTable).set([Math.max(...openings), id], true);
    return isExpiring;
  }
}
