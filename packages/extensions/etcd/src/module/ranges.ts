import { type History, maxStepBytes, toKeyValue } from "./history.js";
import { type Span, toSpan, validateRange } from "./keys.js";
import type { KeyValue, RangeRequest, RangeResponse } from "./types.js";

/** One of the short reads into which `readRange` splits a range request. */
export interface RangeStep {
  readonly span: Span;
  /** The revision to read, or 0 for the current one. */
  readonly revision: number;
  /** The most keys to return. With 0, the step counts keys instead. */
  readonly limit: number;
  readonly withValues: boolean;
  /** False if the previous step also only counted keys. See `History.count`. */
  readonly isFirstCount: boolean;
}

/** The result of a {@link RangeStep}. `next` is the key at which to continue, if any. */
export interface RangeStepResult {
  readonly revision: number;
  readonly kvs: KeyValue[];
  readonly count: number;
  readonly next: string | undefined;
}

/**
 * The most keys in one step or chunk. It is low because each key is read, encoded as a query
 * result, decoded, and encoded for the etcd client, all in one turn of the event loop.
 */
const maxChunkKeys = 250;

export function runRangeStep(history: History, step: RangeStep): RangeStepResult {
  const { span, limit, withValues } = step;
  const at = history.resolveRevision(step.revision);
  const { revision } = history;
  if (limit === 0) {
    const { count, next } = history.count(span, at, step.isFirstCount);
    return { revision, kvs: [], count, next };
  }
  const { versions, next } = history.scan(span, at, Math.min(limit, maxChunkKeys));
  const kvs: KeyValue[] = [];
  let bytes = 0;
  for (const { key, version } of versions) {
    if (bytes >= maxStepBytes) return { revision, kvs, count: kvs.length, next: key };
    const kv = withValues ? history.read(key, version) : toKeyValue(key, version);
    bytes += key.length + kv.value.length;
    kvs.push(kv);
  }
  return { revision, kvs, count: kvs.length, next };
}

/** One part of the response to a range request. */
export interface RangeChunk {
  readonly kvs: KeyValue[];
  /**
   * The change, since the previous chunk, in the memory that `readRange` holds for sorting. The
   * server counts it toward `maxBufferedBytes`.
   */
  readonly heldBytes?: number;
  /** The remaining fields of the response. Set only on the last chunk. */
  readonly end?: Omit<RangeResponse, "kvs">;
}

type Comparator = (a: KeyValue, b: KeyValue) => number;

const comparators: Record<NonNullable<RangeRequest["sortTarget"]>, Comparator> = {
  KEY: (a, b) => Buffer.compare(a.key, b.key),
  VERSION: (a, b) => a.version - b.version,
  CREATE: (a, b) => a.createRevision - b.createRevision,
  MOD: (a, b) => a.modRevision - b.modRevision,
  VALUE: (a, b) => Buffer.compare(a.value, b.value),
};

/** Returns the requested order, or undefined for ascending keys, which need no sorting. */
function getComparator({ sortTarget = "KEY", sortOrder }: RangeRequest): Comparator | undefined {
  const compare = comparators[sortTarget];
  if (sortOrder === "DESCEND") return (a, b) => compare(b, a);
  return sortTarget === "KEY" ? undefined : compare;
}

export const hasFilters = (request: RangeRequest): boolean =>
  Boolean(request.minModRevision || request.maxModRevision) ||
  Boolean(request.minCreateRevision || request.maxCreateRevision);

/** Whether a request reads keys that it does not return, because it sorts or filters them. */
export const isSelective = (request: RangeRequest): boolean =>
  hasFilters(request) || (Boolean(request.limit) && getComparator(request) !== undefined);

const isWithin = (value: number, min = 0, max = 0): boolean =>
  (min === 0 || value >= min) && (max === 0 || value <= max);

const isMatch = (request: RangeRequest, { modRevision, createRevision }: KeyValue): boolean =>
  isWithin(modRevision, request.minModRevision, request.maxModRevision) &&
  isWithin(createRevision, request.minCreateRevision, request.maxCreateRevision);

/** Estimates the memory that keys take. */
const estimateBytes = (kvs: readonly KeyValue[]): number =>
  kvs.reduce((sum, { key, value }) => sum + key.length + value.length + 256, 0);

/**
 * Computes the response to a range request, without reading the store itself. It yields:
 *
 * - a `RangeStep`, which the caller must run, passing the result to the next call of `next()`;
 * - a `RangeChunk`, which is the next part of the response.
 *
 * A transaction runs all steps inside its handler. The server runs each as a separate query, so
 * that a large range does not block the event loop.
 * @throws {StoreRejection} `EMPTY_KEY` or `REQUEST_TOO_LARGE`.
 */
export function* readRange(
  request: RangeRequest,
): Generator<RangeStep | RangeChunk, void, RangeStepResult> {
  validateRange(request);
  const { limit = 0, countOnly, keysOnly } = request;
  const wanted = limit > 0 ? limit : Infinity;
  const compare = getComparator(request);
  const isFiltered = hasFilters(request);
  const withValues = !keysOnly || request.sortTarget === "VALUE";
  const span = toSpan(request);
  /** With a custom order, the keys of each step are sorted separately, and merged at the end. */
  const runs: KeyValue[][] = [];
  let readRevision = request.revision ?? 0;
  let revision = 0;
  let count = 0;
  let matches = 0;
  let isFirstCount = true;
  let kvs: KeyValue[] = [];
  for (let from: string | undefined = span.from; from !== undefined; ) {
    // `left` is the number of keys still to read. Sorting needs all keys, and a filter needs one
    // match beyond the limit to set `more`. After that, the steps only count the remaining keys.
    const left = compare || (isFiltered && matches <= wanted) ? Infinity : wanted - matches;
    const stepKeys = countOnly ? 0 : Math.max(0, Math.min(left, maxChunkKeys));
    const step = { span: { ...span, from }, revision: readRevision, limit: stepKeys };
    const result: RangeStepResult = yield { ...step, withValues, isFirstCount };
    const found = isFiltered ? result.kvs.filter((kv) => isMatch(request, kv)) : result.kvs;
    if (compare === undefined) {
      // Hold back the newest keys until more are found. Kubernetes stops reading a stream when it
      // has `limit` keys, so the final keys must be in the last chunk, which has the revision.
      if (found.length > 0 && matches < wanted) {
        if (kvs.length > 0) yield { kvs };
        kvs = found.slice(0, wanted - matches);
      }
    } else {
      // With a small limit, merge into the previous run, so only `wanted` keys stay in memory.
      const kept = wanted <= maxChunkKeys ? (runs.pop() ?? []) : [];
      const run = [...kept, ...found].sort(compare).slice(0, wanted);
      runs.push(run);
      yield { kvs, heldBytes: estimateBytes(run) - estimateBytes(kept) };
    }
    revision ||= result.revision;
    if (readRevision <= 0) readRevision = revision;
    count += result.count;
    matches += found.length;
    from = result.next;
    isFirstCount = stepKeys !== 0;
  }
  let [taken, bytes] = [0, 0];
  for (const kv of compare ? merge(runs, compare) : []) {
    if (taken++ === wanted) break;
    if (bytes >= maxStepBytes || kvs.length === maxChunkKeys) {
      yield { kvs };
      [kvs, bytes] = [[], 0];
    }
    kvs.push(keysOnly ? { ...kv, value: new Uint8Array(0) } : kv);
    bytes += kv.key.length + kv.value.length;
  }
  const more = !countOnly && (isFiltered ? matches : count) > wanted;
  yield { kvs, end: { revision, more, count } };
}

/** Merges sorted runs lazily. The merge is stable: on a tie, the earlier run comes first. */
function* merge(runs: readonly KeyValue[][], compare: Comparator): Generator<KeyValue, void> {
  if (runs.length <= 1) return yield* runs.flat();
  const half = runs.length >> 1;
  const later = merge(runs.slice(half), compare);
  let head = later.next();
  for (const kv of merge(runs.slice(0, half), compare)) {
    for (; !head.done && compare(head.value, kv) < 0; head = later.next()) yield head.value;
    yield kv;
  }
  for (; !head.done; head = later.next()) yield head.value;
}
