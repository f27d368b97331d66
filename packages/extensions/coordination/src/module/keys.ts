import { freeBytes } from "@octopii/common";
import type { CommandContext, QueryContext } from "@octopii/store";
import type {
  Comparison,
  CoordinationTables,
  EntryRow,
  KeyRange,
  KeyValueEntry,
  LeaseNotFound,
  PutInput,
  RowPage,
  Transaction,
  TransactionResult,
  Value,
} from "./types.ts";

export type Context = CommandContext<CoordinationTables>;
type ReadContext = QueryContext<CoordinationTables>;

/**
 * The most bytes of keys and values that one transaction deletes. This keeps its writes within one
 * log entry, and bounds the time spent reading the old values.
 */
const maxDeletedBytes = 128 * 1024;
/** An upper estimate of what deleting a key writes besides the key and its value. */
const deletionOverheadBytes = 128;

export function toEntry(key: string, row: EntryRow): KeyValueEntry {
  const [value, createRevision, modRevision, version, lease] = row;
  return { key, value, createRevision, modRevision, version, lease };
}

export function getKey({ db }: ReadContext, key: string): KeyValueEntry | undefined {
  const row = db.kv.get(key);
  return row && toEntry(key, row);
}

export function getRange({ db, revision }: ReadContext, range: KeyRange): Omit<RowPage, "cursor"> {
  const entries = db.kv.range(range);
  return { keys: entries.map(({ key }) => key), rows: entries.map(({ value }) => value), revision };
}

export function getPage({ db, revision }: ReadContext, range: KeyRange): RowPage {
  const { entries, cursor } = db.kv.page(range);
  const keys = entries.map(({ key }) => key);
  return { keys, rows: entries.map(({ value }) => value), cursor, revision };
}

export function putKey(context: Context, input: PutInput): number | LeaseNotFound {
  const { db, revision } = context;
  const { key, value, lease = 0 } = input;
  if (lease !== 0) {
    const row = db.leases.get(lease);
    if (row === undefined || row.ended) return context.reject("LEASE_NOT_FOUND", { lease });
  }
  const previous = getKey(context, key);
  // Reading the row has copied its value, which is not needed.
  if (previous?.value instanceof Uint8Array) freeBytes(previous.value);
  const previousLease = previous?.lease ?? 0;
  if (previousLease !== lease) {
    if (previousLease !== 0) db.leaseKeys.delete([previousLease, key]);
    if (lease !== 0) db.leaseKeys.set([lease, key], true);
  }
  const createRevision = previous?.createRevision ?? revision;
  const version = (previous?.version ?? 0) + 1;
  db.kv.set(key, [value, createRevision, revision, version, lease]);
  return revision;
}

/** Returns the deleted entry. */
export function deleteKey(context: Context, key: string): KeyValueEntry | undefined {
  const entry = getKey(context, key);
  if (entry === undefined) return undefined;
  if (entry.lease !== 0) context.db.leaseKeys.delete([entry.lease, key]);
  context.db.kv.delete(key);
  return entry;
}

/** Deletes as many of `keys` as fit in a transaction, at least one, and returns their number. */
export function deleteKeys(context: Context, keys: readonly string[]): number {
  let bytes = 0;
  for (const [index, key] of keys.entries()) {
    const value = getKey(context, key)?.value ?? "";
    bytes += deletionOverheadBytes + 4 * Buffer.byteLength(key) + Buffer.byteLength(value);
    if (index > 0 && bytes > maxDeletedBytes) return index;
    deleteKey(context, key);
  }
  return keys.length;
}

export function deletePage(context: Context, range: KeyRange): { deleted: number; more: boolean } {
  const { keys, cursor } = context.db.kv.keyPage(range);
  const deleted = deleteKeys(context, keys);
  return { deleted, more: deleted < keys.length || cursor !== undefined };
}

export function runTransaction(
  context: Context,
  { compare = [], success = [], failure = [] }: Transaction,
): TransactionResult | LeaseNotFound {
  const succeeded = compare.every((one) => evaluateComparison(one, getKey(context, one.key)));
  const results: (KeyValueEntry | undefined)[] = [];
  let hasWritten = false;
  for (const operation of succeeded ? success : failure) {
    results.push("get" in operation ? getKey(context, operation.get) : undefined);
    if ("delete" in operation && deleteKey(context, operation.delete)) hasWritten = true;
    if ("put" in operation) {
      const { put: key, value, lease } = operation;
      const result = putKey(context, { key, value, lease });
      if (typeof result !== "number") return result;
      hasWritten = true;
    }
  }
  // `context.revision` is the revision that this transaction gets only if it writes.
  return { succeeded, revision: hasWritten ? context.revision : context.revision - 1, results };
}

const operators = {
  "=": (order: number) => order === 0,
  "!=": (order: number) => order !== 0,
  "<": (order: number) => order < 0,
  ">": (order: number) => order > 0,
};

const toBytes = (value: Value): Uint8Array =>
  typeof value === "string" ? Buffer.from(value) : value;

function evaluateComparison(comparison: Comparison, entry: KeyValueEntry | undefined): boolean {
  const accepts = operators[comparison.operator ?? "="];
  for (const field of ["version", "createRevision", "modRevision", "lease"] as const) {
    const expected = comparison[field];
    if (expected !== undefined && !accepts((entry?.[field] ?? 0) - expected)) return false;
  }
  if (comparison.value === undefined) return true;
  if (entry === undefined) return false;
  return accepts(Buffer.compare(toBytes(entry.value), toBytes(comparison.value)));
}
