import type { QueryContext } from "@octopii/store";
import { absentVersion, History, maxStepKeys, type VersionPage } from "./history.js";
import { reject, type Span, toBuffer, toSpan, toText } from "./keys.js";
import { validateAttachment } from "./leases.js";
import {
  isSelective,
  type RangeChunk,
  type RangeStep,
  type RangeStepResult,
  readRange,
  runRangeStep,
} from "./ranges.js";
import type { Version } from "./tables.js";
import type {
  Compare,
  DeleteRangeRequest,
  DeleteRangeResponse,
  KeyValue,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RequestOp,
  ResponseOp,
  TxnRequest,
  TxnResponse,
} from "./types.js";
import { validateTxn } from "./validate-txn.js";

/**
 * Each range step except the last counts as reading at least this many keys. `maxTxnKeys` then also
 * bounds the number of steps that return no keys, such as those of a count.
 */
const minStepCost = 4;

/**
 * Runs a transaction in a handler. If it throws, the handler must fail, to roll its writes back.
 * @throws {StoreRejection} with the code of etcd's error.
 */
export function runTxn(
  context: QueryContext,
  request: TxnRequest,
  maxKeys: number,
  maxOperations: number,
): TxnResponse {
  validateTxn(request, maxOperations);
  return new Transaction(new History(context), maxKeys).run(request);
}

class Transaction {
  readonly #history: History;
  readonly #maxKeys: number;
  /** Whether the comparisons succeeded, for the transaction and each nested one that will run. */
  readonly #outcomes = new Map<TxnRequest, boolean>();
  #readKeys = 0;

  constructor(history: History, maxKeys: number) {
    this.#history = history;
    this.#maxKeys = maxKeys;
  }

  run(request: TxnRequest): TxnResponse {
    this.#chooseBranches(request);
    const response = this.#runBranch(request);
    this.#history.finish();
    return { ...response, revision: this.#history.revision };
  }

  /**
   * Evaluates the comparisons of a transaction, and of the nested ones in the chosen branch. As in
   * etcd, this happens before any operation runs, so no comparison sees the transaction's writes.
   */
  #chooseBranches(request: TxnRequest): void {
    this.#outcomes.set(request, request.compare?.every((one) => this.#isSatisfied(one)) ?? true);
    for (const { requestTxn } of this.#getBranch(request))
      if (requestTxn) this.#chooseBranches(requestTxn);
  }

  #getBranch(request: TxnRequest): readonly RequestOp[] {
    return (this.#outcomes.get(request) ? request.success : request.failure) ?? [];
  }

  #runBranch(request: TxnRequest): TxnResponse {
    const responses = this.#getBranch(request).map((operation): ResponseOp => {
      const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
      if (requestRange) return { responseRange: this.#range(requestRange) };
      if (requestPut) return { responsePut: this.#put(requestPut) };
      if (requestDeleteRange) return { responseDeleteRange: this.#delete(requestDeleteRange) };
      return { responseTxn: this.#runBranch(requestTxn as TxnRequest) };
    });
    return { revision: 0, succeeded: this.#outcomes.get(request) as boolean, responses };
  }

  #isSatisfied(condition: Compare): boolean {
    const versions = this.#list(toSpan(condition));
    if (versions.length === 0 && condition.target === "VALUE") return false;
    if (versions.length === 0) versions.push({ key: "", version: absentVersion });
    return versions.every(({ key, version }) => {
      const order = this.#compare(condition, key, version);
      if (condition.result === "EQUAL") return order === 0;
      if (condition.result === "NOT_EQUAL") return order !== 0;
      return condition.result === "GREATER" ? order > 0 : order < 0;
    });
  }

  #compare(condition: Compare, key: string, stored: Version): number {
    const { target, version = 0, createRevision = 0, modRevision = 0, lease = 0n } = condition;
    if (target === "MOD") return stored.modRevision - modRevision;
    if (target === "CREATE") return stored.createRevision - createRevision;
    if (target === "VERSION") return stored.version - version;
    if (target === "LEASE") return Number(BigInt(stored.lease) - lease);
    return Buffer.compare(this.#history.readValue(key, stored), toBuffer(condition.value));
  }

  #range(request: RangeRequest): RangeResponse {
    if (request.keysOnly || request.sortTarget === "VALUE" || !isSelective(request))
      return this.#readRange(request);
    // Values count toward the handler's read limit, so read only those of the selected keys.
    const response = this.#readRange({ ...request, keysOnly: true });
    const step = {
      revision: request.revision ?? 0,
      limit: 1,
      withValues: true,
      isFirstCount: true,
    };
    const kvs = response.kvs.flatMap(
      ({ key }) => runRangeStep(this.#history, { ...step, span: toSpan({ key }) }).kvs,
    );
    return { ...response, kvs };
  }

  #readRange(request: RangeRequest): RangeResponse {
    const reader = readRange(request);
    const kvs: KeyValue[] = [];
    for (let result: RangeStepResult | undefined; ; ) {
      const item = reader.next(result as RangeStepResult).value as RangeStep | RangeChunk;
      if ("span" in item) {
        // `readRange` pins later steps to the revision of the first. If this transaction has
        // written, that revision would be rejected as a future one, so use the request's own.
        result = runRangeStep(this.#history, { ...item, revision: request.revision ?? 0 });
        this.#countReads(Math.max(result.kvs.length, result.next === undefined ? 0 : minStepCost));
      } else {
        kvs.push(...item.kvs);
        if (item.end !== undefined) return { ...item.end, kvs };
      }
    }
  }

  #put(request: PutRequest): PutResponse {
    const history = this.#history;
    const { ignoreValue, ignoreLease } = request;
    const key = toText(request.key);
    const previous = history.get(key);
    const requested = request.lease ? String(request.lease) : "";
    if (requested !== "" && requested !== previous?.lease)
      validateAttachment(history, requested, key, this.#maxKeys);
    if ((ignoreValue || ignoreLease) && previous === undefined)
      throw reject("KEY_NOT_FOUND", "The key does not exist, so it has no value or lease to keep.");
    const prevKv =
      previous && (request.prevKv || ignoreValue) ? history.read(key, previous) : undefined;
    this.#countChanges(1);
    history.write(
      key,
      previous,
      ignoreValue ? prevKv?.value : toBuffer(request.value),
      ignoreLease ? previous?.lease : requested,
    );
    const { revision } = history;
    return request.prevKv && prevKv ? { revision, prevKv } : { revision };
  }

  #delete(request: DeleteRangeRequest): DeleteRangeResponse {
    const history = this.#history;
    const versions = this.#list(toSpan(request));
    const prevKvs = request.prevKv
      ? versions.map(({ key, version }) => history.read(key, version))
      : [];
    this.#countChanges(versions.length);
    for (const { key, version } of versions) history.write(key, version, undefined);
    return { revision: history.revision, deleted: versions.length, prevKvs };
  }

  #list({ from, to }: Span): VersionPage["versions"] {
    const history = this.#history;
    const versions: VersionPage["versions"] = [];
    for (let next: string | undefined = from; next !== undefined; ) {
      const page: VersionPage = history.scan({ from: next, to }, history.revision, maxStepKeys);
      this.#countReads(page.versions.length);
      versions.push(...page.versions);
      next = page.next;
    }
    return versions;
  }

  #countReads(count: number): void {
    this.#readKeys += count;
    if (this.#readKeys > this.#maxKeys) throw this.#createLimitError();
  }

  #countChanges(count: number): void {
    if (this.#history.changeCount + count > this.#maxKeys) throw this.#createLimitError();
  }

  #createLimitError(): Error {
    const message = `A transaction or deletion may read or change ${this.#maxKeys} keys. Split its ranges, or raise maxTxnKeys.`;
    return reject("REQUEST_TOO_LARGE", message);
  }
}
