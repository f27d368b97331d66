import { reject, toText, validateKey, validateRange } from "./keys.js";
import type { PutRequest, RequestOp, TxnRequest } from "./types.js";

/**
 * Checks both branches of a transaction, as etcd does before it runs one.
 * @throws {StoreRejection} with the code of etcd's error.
 */
export function validateTxn(txn: TxnRequest, maxOperations: number): void {
  validateOperations(txn, maxOperations);
  validateWrites(txn.success);
  validateWrites(txn.failure);
}

/** Whether a transaction only reads, in both branches and in all nested transactions. */
export const isReadOnly = ({ success = [], failure = [] }: TxnRequest): boolean =>
  [...success, ...failure].every(({ requestRange, requestTxn }) =>
    requestTxn ? isReadOnly(requestTxn) : requestRange !== undefined,
  );

/** Whether any branch of a transaction has a put. */
export const mayPut = ({ success = [], failure = [] }: TxnRequest): boolean =>
  [...success, ...failure].some(({ requestPut, requestTxn }) =>
    requestTxn ? mayPut(requestTxn) : requestPut !== undefined,
  );

function validateOperations(
  { compare = [], success = [], failure = [] }: TxnRequest,
  max: number,
): void {
  const count = Math.max(compare.length, success.length, failure.length);
  if (count > max)
    throw reject(
      "TOO_MANY_OPS",
      `A transaction has ${count} operations, but room for ${max}. Split it, or raise maxTxnOps.`,
    );
  for (const condition of compare) validateRange(condition);
  for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of [
    ...success,
    ...failure,
  ]) {
    const range = requestRange ?? requestDeleteRange;
    if (range !== undefined) validateRange(range);
    else if (requestPut !== undefined) validatePut(requestPut);
    else if (requestTxn !== undefined) validateOperations(requestTxn, max - count);
    else throw reject("KEY_NOT_FOUND", "An operation is empty. Give it one request.");
  }
}

function validatePut({ key, value, lease, ignoreValue, ignoreLease }: PutRequest): void {
  validateKey(key);
  if (ignoreValue && value?.length)
    throw reject("VALUE_PROVIDED", "A put has both ignoreValue and a value.");
  if (ignoreLease && lease)
    throw reject("LEASE_PROVIDED", "A put has both ignoreLease and a lease.");
}

interface Writes {
  readonly puts: Set<string>;
  readonly deletes: { readonly from: string; readonly to: string }[];
}

/**
 * Rejects a branch that puts a key twice, or both puts and deletes it. Returns the branch's writes,
 * for the check of the enclosing transaction.
 *
 * To match etcd, it misses the same two overlaps: a put inside a deletion with no upper bound, and
 * a put in a nested transaction whose key a later nested transaction deletes.
 */
function validateWrites(operations: readonly RequestOp[] = []): Writes {
  const { puts, deletes }: Writes = { puts: new Set(), deletes: [] };
  const addPut = (key: string): void => {
    if (puts.has(key) || deletes.some(({ from, to }) => from <= key && key < to))
      throw reject("DUPLICATE_KEY", "The transaction writes one key twice. Leave one write out.");
    puts.add(key);
  };
  for (const { requestDeleteRange: range } of operations)
    if (range)
      deletes.push({
        from: toText(range.key),
        to: toText(range.rangeEnd) || `${toText(range.key)}\0`,
      });
  for (const { requestTxn } of operations) {
    if (requestTxn === undefined) continue;
    const branches = [validateWrites(requestTxn.success), validateWrites(requestTxn.failure)];
    for (const key of new Set(branches.flatMap((branch) => [...branch.puts]))) addPut(key);
    for (const branch of branches) for (const range of branch.deletes) deletes.push(range);
  }
  for (const { requestPut } of operations) if (requestPut) addPut(toText(requestPut.key));
  return { puts, deletes };
}
