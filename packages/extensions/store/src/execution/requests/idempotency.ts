import { createHash } from "node:crypto";
import { encodeValue } from "../../data/encoding/values.ts";
import { StoreError } from "../../definition/errors.ts";
import type { ReadTransaction, Transaction } from "../executor/transaction.ts";
import type { Result } from "./batch.ts";

/** How long a result stays stored under its idempotency key, in store time. */
const keyRetentionMs = 24 * 60 * 60 * 1000;

type KeyRecord = [expiresAt: number, fingerprint: string, result: Result];

const expiriesTable = "$idempotencyExpiries";
const getRecords = (tx: Transaction) => tx.table<KeyRecord>("$idempotencyKeys");
const getExpiries = (tx: Transaction) => tx.table<true, [number, string]>(expiriesTable);

/**
 * Returns the result stored under `key`, or calls `run` and stores its result.
 * @throws {StoreError} `IDEMPOTENCY_KEY_REUSED`, `NO_SPACE`, or the error of `run`. None is stored.
 */
export function runWithKey(
  tx: Transaction,
  key: string,
  fingerprint: string,
  run: () => Result,
): Result {
  const [expiresAt, storedFingerprint, storedResult] = getRecords(tx).get(key) ?? [];
  if (expiresAt !== undefined && expiresAt > tx.now) {
    if (storedFingerprint === fingerprint) return storedResult;
    const message = `The idempotency key ${JSON.stringify(key)} was used with another command or input. Use a new key for each request.`;
    throw new StoreError("OCTOPII_STORE_IDEMPOTENCY_KEY_REUSED", message);
  }
  const before = tx.growthBytes;
  const result = run();
  const store = (): void => {
    if (expiresAt !== undefined) getExpiries(tx).delete([expiresAt, key]);
    storeResult(tx, key, fingerprint, result);
  };
  // Check the quota for the key's record only if the command left the data size unchanged. One that
  // grew it has already passed the check, and one that shrank it must work in a full store.
  if (tx.growthBytes === before) tx.attemptIfSpace(store);
  else store();
  return result;
}

function storeResult(tx: Transaction, key: string, fingerprint: string, result: Result): void {
  const expiresAt = tx.now + keyRetentionMs;
  getRecords(tx).set(key, [expiresAt, fingerprint, result]);
  getExpiries(tx).set([expiresAt, key], true);
  // Delete two expired keys for each new one, so that cleanup keeps up with any rate of commands.
  deleteExpiredKeys(tx, 2);
}

/** Returns when the first key expires, or Infinity if there is none. */
export const findKeyExpiry = (view: ReadTransaction): number =>
  view.table<true, [number, string]>(expiriesTable).keys({ limit: 1 })[0]?.[0] ?? Infinity;

/** Deletes up to `limit` expired keys. Returns whether there are more. */
export function deleteExpiredKeys(tx: Transaction, limit: number): boolean {
  const { entries, cursor } = getExpiries(tx).page({ lt: [tx.now], limit });
  for (const { key } of entries) {
    getExpiries(tx).delete(key);
    getRecords(tx).delete(key[1]);
  }
  return cursor !== undefined;
}

/** Identifies a command with its input, so that a key that is used for another one is refused. */
export function getFingerprint(name: string, input: unknown): string {
  const encoded = encodeValue(sortProperties(input));
  return createHash("sha256").update(`${name}\0`).update(encoded).digest("base64");
}

/** Sorts object keys recursively, so that a retry matches even if its properties are reordered. */
function sortProperties(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sortProperties);
  if (typeof value !== "object" || value === null) return value;
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  let sorted: Record<string, unknown> = {};
  for (const name of Object.keys(value).sort()) {
    const field = sortProperties((value as Record<string, unknown>)[name]);
    // Assigning an inherited name, such as `__proto__`, may not create a field.
    if (name in Object.prototype) sorted = { ...sorted, [name]: field };
    else sorted[name] = field;
  }
  return sorted;
}
