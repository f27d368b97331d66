import type { CommandContext, QueryContext, StoreRejection, TableDefinition } from "@octopii/store";

/** The context of any command or query. */
export type AnyContext = Pick<QueryContext, "now" | "reject"> & { readonly db: object };

/** The context of any command. */
export type AnyCommandContext = AnyContext & Pick<CommandContext, "cancel">;

/** A node or a client of any store. */
export interface AnyStore {
  readonly commands: object;
  readonly queries: object;
}

/** The value of a key. It is read back as the type that was written. */
export type Value = string | Uint8Array;

/** A key with its value and metadata, as in etcd. */
export interface KeyValueEntry {
  readonly key: string;
  readonly value: Value;
  /** The revision that created the key. */
  readonly createRevision: number;
  /** The revision of the key's last change. */
  readonly modRevision: number;
  /** 1 when the key is created, and one more after each put. */
  readonly version: number;
  /** The id of the lease whose end deletes the key, or 0. */
  readonly lease: number;
}

/** Selects keys. A key must meet every condition, and a bound must start with the prefix. */
export interface KeyRange {
  readonly prefix?: string;
  readonly gt?: string;
  readonly gte?: string;
  readonly lt?: string;
  readonly lte?: string;
  /** Whether to start with the highest key. Default: false. */
  readonly reverse?: boolean | undefined;
  /** The most keys, from 1 to 1,000. Default: all of them, or 100 for a page. */
  readonly limit?: number | undefined;
  /** The `cursor` of the previous page. */
  readonly cursor?: string | undefined;
}

/** One page of a range. */
export interface KeyPage {
  readonly entries: KeyValueEntry[];
  /** Pass it with the same range to get the next page. Undefined on the last page. */
  readonly cursor: string | undefined;
  /** The revision at which this page was read. Pass it to `watch` as `afterRevision`. */
  readonly revision: number;
}

/** A condition on a key. Each given field is compared. For a missing key, all numbers are 0. */
export interface Comparison {
  readonly key: string;
  /** Compares the key's field, on the left, with the given one. Default: `=`. */
  readonly operator?: "=" | "!=" | "<" | ">" | undefined;
  /** Compared as bytes, with strings in UTF-8. Never true for a missing key, as in etcd. */
  readonly value?: Value | undefined;
  readonly version?: number | undefined;
  readonly createRevision?: number | undefined;
  readonly modRevision?: number | undefined;
  readonly lease?: number | undefined;
}

/** One step of a transaction. It sees the writes of the steps before it. */
export type TransactionOperation =
  | { readonly get: string }
  | { readonly put: string; readonly value: Value; readonly lease?: number | undefined }
  | { readonly delete: string };

/** An atomic compare-and-swap. Each list has at most 128 items. */
export interface Transaction {
  readonly compare?: readonly Comparison[] | undefined;
  /** Runs if every comparison is true. */
  readonly success?: readonly TransactionOperation[] | undefined;
  /** Runs otherwise. */
  readonly failure?: readonly TransactionOperation[] | undefined;
}

/** The result of a {@link Transaction}. */
export interface TransactionResult {
  /** Whether every comparison was true. */
  readonly succeeded: boolean;
  /** The revision of the transaction's writes or, without writes, the revision that it read. */
  readonly revision: number;
  /** One item per operation: the entry that a `get` found, otherwise undefined. */
  readonly results: (KeyValueEntry | undefined)[];
}

/** The winner of an election. */
export interface Leader {
  /** The value that it passed to `campaign`. */
  readonly value: Value;
  /** Its fencing token. */
  readonly token: number;
}

/** The stored form of a {@link KeyValueEntry}. A tuple encodes faster than an object. */
export type EntryRow = readonly [
  value: Value,
  createRevision: number,
  modRevision: number,
  version: number,
  lease: number,
];

/**
 * The wire form of a {@link KeyPage}: `rows[i]` belongs to `keys[i]`. This avoids repeating the
 * field names, which are often larger than an entry's data.
 */
export interface RowPage extends Omit<KeyPage, "entries"> {
  readonly keys: string[];
  readonly rows: EntryRow[];
}

/** A place in the queue of a lock: the lock's name and the revision at which it was requested. */
export type ClaimKey = [name: string, position: number];

/** A side of a read-write lock, or the size of a semaphore. Locks and elections have no mode. */
export type ClaimMode = "read" | "write" | number;

/** What a claim receives when it is granted. */
export interface Grant {
  /** The revision at which the lock was granted, or 0 while waiting. */
  readonly token: number;
  /** The number of the permit, from 0 to the size minus 1. Set only for a holder of a semaphore. */
  readonly slot?: number;
}

/** The result of a keep-alive. */
export interface Renewal extends Grant {
  /** For a session, the leases that have got their lock since its last keep-alive. */
  readonly granted?: readonly number[];
}

/** A holder of a lock, or a waiter. */
export interface Claim extends Grant {
  /** The value of a waiter. A grant empties it, and moves it and `mode` to `lockHolders`. */
  readonly value: Value;
  readonly mode?: ClaimMode;
  /** The waiter's lease, if it has been parked on a session. */
  readonly parkedLease?: number;
}

/** The value and token of a lock's most recent grant. The row exists while the lock is held. */
export interface HolderRow extends Leader {
  /** All holders of a semaphore or a read-write lock. */
  readonly group?: {
    readonly mode: ClaimMode;
    readonly count: number;
    /** The position of the last granted claim. All later claims are waiting. */
    readonly lastPosition: number;
    /** A bit for each slot of a semaphore, set while the slot is held. */
    readonly slots: Uint8Array;
  };
}

interface LeaseRow {
  readonly ttlMs: number;
  /** The time of the grant or the last keep-alive, in lease time (see lease-clock.ts). */
  readonly renewedAt: number;
  /** The lease's place in the queue of a lock. Each acquisition has a lease of its own. */
  readonly claim?: ClaimKey;
  /** The lease that keeps this one alive while it is parked (see parked-leases.ts). */
  readonly session?: number;
  /** For a session, the leases that its next keep-alive reports as granted. */
  readonly granted?: readonly number[];
  /** Set while the keys of an ended lease are being deleted. */
  readonly ended?: true;
}

/** Relates lease time to store time. */
export interface LeaseClockRow {
  /** The last store time at which the cluster is known to have had a leader. */
  readonly checkpointAt: number;
  /** The store time minus the lease time. */
  readonly downtimeMs: number;
  /** The time until the next checkpoint, or 0 if there are no leases. */
  readonly intervalMs: number;
}

/** The tables of the module. */
export type CoordinationTables = {
  readonly kv: TableDefinition<EntryRow, string>;
  readonly leases: TableDefinition<LeaseRow, number>;
  readonly leaseKeys: TableDefinition<true, [lease: number, key: string]>;
  readonly leaseSessions: TableDefinition<true, [session: number, lease: number]>;
  readonly leaseClock: TableDefinition<LeaseClockRow, "">;
  readonly lockClaims: TableDefinition<Claim, ClaimKey>;
  readonly lockHolders: TableDefinition<HolderRow, [name: string]>;
};

/** The rejection of a command that names an expired or revoked lease. */
export type LeaseNotFound = StoreRejection<"LEASE_NOT_FOUND", { lease: number }>;

/** The input of the `kvPut` command. */
export interface PutInput {
  readonly key: string;
  readonly value: Value;
  readonly lease?: number | undefined;
}

/** The input of the `lockEnqueue` command. */
export interface ClaimInput {
  readonly name: string;
  readonly lease: number;
  /** Must be empty if there is a `mode`. */
  readonly value: Value;
  readonly mode?: ClaimMode | undefined;
  /** If false, a claim that would have to wait is not stored, and has position 0. Default: true. */
  readonly wait?: boolean | undefined;
}

/**
 * The rejection of a claim whose kind of lock differs from that of the current holders. `mode` is
 * the mode of the holders.
 */
export type LockMismatch = StoreRejection<"LOCK_MISMATCH", { mode: ClaimMode | undefined }>;

/** The result of the `lockEnqueue` command. */
export type ClaimResult = (Grant & { position: number }) | LeaseNotFound | LockMismatch;

type Signature<Input, Result> = (context: never, input: Input) => Result;

/** The tables, commands and queries that `coordination()` adds to a store. */
export interface CoordinationTypes {
  readonly tables: CoordinationTables;
  readonly jobs: Record<never, never>;
  readonly commands: {
    readonly kvPut: Signature<PutInput, number | LeaseNotFound>;
    readonly kvDelete: Signature<string, boolean>;
    readonly kvDeletePage: Signature<KeyRange, { deleted: number; more: boolean }>;
    readonly kvTransaction: Signature<Transaction, TransactionResult | LeaseNotFound>;
    readonly leaseGrant: Signature<number, number>;
    readonly leaseKeepAlive: Signature<number, Renewal | LeaseNotFound>;
    readonly leasePark: Signature<{ lease: number; session: number }, boolean>;
    readonly leaseRevoke: Signature<number, { more: boolean }>;
    readonly leaseExpire: Signature<number, void>;
    readonly leaseCheckpoint: Signature<void, void>;
    readonly lockEnqueue: Signature<ClaimInput, ClaimResult>;
    readonly lockGrant: Signature<string, void>;
  };
  readonly queries: {
    readonly kvGet: Signature<string, KeyValueEntry | undefined>;
    readonly kvRange: Signature<KeyRange, Omit<RowPage, "cursor">>;
    readonly kvPage: Signature<KeyRange, RowPage>;
    readonly kvKeyPage: Signature<KeyRange, Pick<RowPage, "keys" | "cursor">>;
    readonly lockClaim: Signature<ClaimKey, { claim: Claim | undefined; revision: number }>;
    readonly lockHolder: Signature<string, { claim: HolderRow | undefined; revision: number }>;
  };
}
