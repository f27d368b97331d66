// The requests and responses have the fields of etcd's messages, in camel case. Revisions are
// numbers, lease IDs are bigints, and a response has its header's revision as `revision`.

/** One version of a key. */
export interface KeyValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  /** Counts the writes since the key was created, from 1. */
  readonly version: number;
  /** 0 if the key has no lease. */
  readonly lease: bigint;
}

/** A key or a value. A string is encoded as UTF-8. */
export type Bytes = Uint8Array | string;

/**
 * Selects `key` alone or, with `rangeEnd`, the keys from `key` up to but excluding `rangeEnd`. A
 * `rangeEnd` of one zero byte (`"\0"`) selects all keys from `key` on.
 */
export interface KeyRange {
  readonly key: Bytes;
  readonly rangeEnd?: Bytes | undefined;
}

/**
 * Reads keys. `limit` and the minimum and maximum revisions are ignored if they are 0 or absent. A
 * `revision` that is 0 or absent means the current one.
 */
export interface RangeRequest extends KeyRange {
  readonly limit?: number | undefined;
  readonly revision?: number | undefined;
  readonly sortOrder?: "NONE" | "ASCEND" | "DESCEND" | undefined;
  readonly sortTarget?: "KEY" | "VERSION" | "CREATE" | "MOD" | "VALUE" | undefined;
  /** Allows the node to respond without contacting the leader, so the result may be stale. */
  readonly serializable?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
  readonly countOnly?: boolean | undefined;
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

/** The result of a {@link RangeRequest}. */
export interface RangeResponse {
  readonly revision: number;
  readonly kvs: KeyValue[];
  /** Whether `limit` has left keys out. */
  readonly more: boolean;
  /** The number of keys in the range, regardless of the limit and the filters. */
  readonly count: number;
}

/** Writes a key. */
export interface PutRequest {
  readonly key: Bytes;
  readonly value?: Bytes | undefined;
  readonly lease?: bigint | undefined;
  readonly prevKv?: boolean | undefined;
  /** Keeps the value of a key that exists. */
  readonly ignoreValue?: boolean | undefined;
  /** Keeps the lease of a key that exists. */
  readonly ignoreLease?: boolean | undefined;
}

/** The result of a {@link PutRequest}. */
export interface PutResponse {
  readonly revision: number;
  readonly prevKv?: KeyValue;
}

/** Deletes keys. */
export interface DeleteRangeRequest extends KeyRange {
  readonly prevKv?: boolean | undefined;
}

/** The result of a {@link DeleteRangeRequest}. */
export interface DeleteRangeResponse {
  readonly revision: number;
  readonly deleted: number;
  readonly prevKvs: KeyValue[];
}

/** A condition on every key of a range. `target` selects the field that holds the operand. */
export interface Compare extends KeyRange {
  readonly result: "EQUAL" | "GREATER" | "LESS" | "NOT_EQUAL";
  readonly target: "VERSION" | "CREATE" | "MOD" | "VALUE" | "LEASE";
  readonly version?: number | undefined;
  readonly createRevision?: number | undefined;
  readonly modRevision?: number | undefined;
  readonly value?: Bytes | undefined;
  readonly lease?: bigint | undefined;
}

/** One operation of a transaction. Set exactly one of its fields. */
export interface RequestOp {
  readonly requestRange?: RangeRequest | undefined;
  readonly requestPut?: PutRequest | undefined;
  readonly requestDeleteRange?: DeleteRangeRequest | undefined;
  readonly requestTxn?: TxnRequest | undefined;
}

/** The result of a {@link RequestOp}. */
export interface ResponseOp {
  readonly responseRange?: RangeResponse;
  readonly responsePut?: PutResponse;
  readonly responseDeleteRange?: DeleteRangeResponse;
  /** Its `revision` is 0, as in etcd. */
  readonly responseTxn?: TxnResponse;
}

/** Runs `success` if every comparison holds, and otherwise `failure`, in one revision. */
export interface TxnRequest {
  readonly compare?: readonly Compare[] | undefined;
  readonly success?: readonly RequestOp[] | undefined;
  readonly failure?: readonly RequestOp[] | undefined;
}

/** The result of a {@link TxnRequest}. */
export interface TxnResponse {
  readonly revision: number;
  readonly succeeded: boolean;
  readonly responses: ResponseOp[];
}

/** A change of a key. For a deletion, only `key` and `modRevision` are set in `kv`. */
export interface KeyEvent {
  readonly type: "PUT" | "DELETE";
  readonly kv: KeyValue;
  readonly prevKv?: KeyValue;
}

/** Identifies a change: its revision, and its index within that revision, counted from 0. */
export interface Position {
  readonly revision: number;
  readonly index: number;
}

/** Reads the history from a position on. Without `key`, it selects all keys. */
export interface EventsRequest extends Partial<KeyRange> {
  readonly from: Position;
  /**
   * Set by the reader that serves the synced watchers. It still receives compacted events that are
   * not deleted yet, so a compaction of the newest revision does not cancel those watchers.
   */
  readonly isSynced?: boolean | undefined;
  readonly prevKv?: boolean | undefined;
}

/** About 1 MiB of events at most. The page may be empty, and may end inside a revision. */
export interface EventPage {
  readonly revision: number;
  /**
   * The oldest readable revision, or -1 if no compaction applies. If the request's `from` is
   * earlier, `events` is empty and `next` equals `from`.
   */
  readonly compactRevision: number;
  readonly events: KeyEvent[];
  /** Where the next page starts. No events are left if `next.revision` is above `revision`. */
  readonly next: Position;
}

/** A lease. Times are in seconds. */
export interface LeaseStatus {
  readonly revision: number;
  readonly id: bigint;
  /** The remaining time. For a missing lease, a read reports -1 and a keep-alive reports 0. */
  readonly ttl: number;
  readonly grantedTtl: number;
  readonly keys: Uint8Array[];
}

/** The newest and the oldest revision that can be read. */
export interface Revisions {
  readonly revision: number;
  /** -1 before any compaction. */
  readonly compactRevision: number;
  /** Whether the rows that the last compaction has made obsolete are deleted. */
  readonly isClean: boolean;
}

/**
 * The codes of the module's rejections, besides coordination's `LEASE_NOT_FOUND`. Each is one of
 * etcd's errors, and changes nothing.
 * - `EMPTY_KEY`: The key has no bytes. Remedy: Pass at least one.
 * - `KEY_NOT_FOUND`: A put keeps the value or lease of a missing key, or an operation is empty.
 *   Remedy: Create the key first, or give the operation a request.
 * - `VALUE_PROVIDED`: A put has both `ignoreValue` and a value. Remedy: Remove one.
 * - `LEASE_PROVIDED`: A put has both `ignoreLease` and a lease. Remedy: Remove one.
 * - `TOO_MANY_OPS`: A transaction exceeds `maxTxnOps`. Remedy: Split it, or raise the limit.
 * - `DUPLICATE_KEY`: A transaction writes one key twice. Remedy: Remove one write.
 * - `COMPACTED`: A compaction has removed the revision. Remedy: Read the current state, and
 *   continue from its revision.
 * - `FUTURE_REVISION`: The revision is after the current one. Remedy: Read the current revision.
 * - `LEASE_EXISTS`: A lease has this ID. Remedy: Choose another.
 * - `LEASE_TTL_TOO_LARGE`: The TTL exceeds etcd's limit. Remedy: Use a shorter one.
 * - `REQUEST_TOO_LARGE`: A key is too long, or a transaction or lease has too many keys. Remedy:
 *   Shorten the key, split the request, or raise `maxTxnKeys`.
 */
export type EtcdRejectionCode =
  | "EMPTY_KEY"
  | "KEY_NOT_FOUND"
  | "VALUE_PROVIDED"
  | "LEASE_PROVIDED"
  | "TOO_MANY_OPS"
  | "DUPLICATE_KEY"
  | "COMPACTED"
  | "FUTURE_REVISION"
  | "LEASE_NOT_FOUND"
  | "LEASE_EXISTS"
  | "LEASE_TTL_TOO_LARGE"
  | "REQUEST_TOO_LARGE";

/** Options of `etcd()`. Use the same values on every node. */
export interface EtcdOptions {
  /**
   * The most keys that one transaction may change, that it may read, and that a lease may have. In
   * a lease, a key counts once for each 320 bytes. A range outside a transaction has no limit. The
   * node's `maxEntryBytes` must be 1,600 times this number, or a full lease cannot expire. Default:
   * 10,000.
   */
  readonly maxTxnKeys?: number | undefined;
  /** The most operations in one transaction, as etcd counts them. At most 4,096. Default: 128. */
  readonly maxTxnOps?: number | undefined;
  /**
   * Compacts the history at this interval, so a revision stays readable for one to two intervals.
   * At least 1,000. Default: the history is compacted only when a client requests it.
   */
  readonly retentionMs?: number | undefined;
}
