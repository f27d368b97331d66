import { type History, maxStepBytes, toKeyValue } from "./history.js";
import { type Span, toSpan, validateRange } from "./keys.js";
import type { KeyValue, RangeRequest, RangeResponse } from "./types.js";

/** One step of a range, at a fixed revision. */
export interface RangeStep {
  readonly span: Span;
  /** 0 for the current one. */
  readonly revision: number;
  /** The most keys to return. With 0, the step counts keys instead. */
  readonly limit: number;
  readonly withValues: boolean;
  readonly isFirstCount: boolean;
}

/** The result of a {@link RangeStep}. `next` is the first key of the rest, if there is one. */
export interface RangeStepResult {
  readonly revision: number;
  readonly kvs: KeyValue[];
  readonly count: number;
  readonly next: string | undefined;
}

/** A key is read, encoded for the caller, decoded and encoded for the client in one turn. */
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

/** Some keys of a range, in order. */
export interface RangeChunk {
  readonly kvs: KeyValue[];
  /** By how much the keys that the reader keeps for sorting have grown. */
  readonly heldBytes?: number;
  /** Only the last chunk has it. */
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

/** Returns undefined for the order in which keys are stored. */
function getComparator({ sortTarget = "KEY", sortOrder }: RangeRequest): Comparator | undefined {
  const compare = comparators[sortTarget];
  if (sortOrder === "DESCEND") return (a, b) => compare(b, a);
  return sortTarget === "KEY" ? undefined : compare;
}

export const hasFilters = (request: RangeRequest): boolean =>
  Boolean(request.minModRevision || request.maxModRevision) ||
  Boolean(request.minCreateRevision || request.maxCreateRevision);

const isWithin = (value: number, min = 0, max = 0): boolean =>
  (min === 0 || value >= min) && (max === 0 || value <= max);

const isMatch = (request: RangeRequest, { modRevision, createRevision }: KeyValue): boolean =>
  isWithin(modRevision, request.minModRevision, request.maxModRevision) &&
  isWithin(createRevision, request.minCreateRevision, request.maxCreateRevision);

/** Estimates the memory that keys take. */
const estimateBytes = (kvs: readonly KeyValue[]): number =>
  kvs.reduce((sum, { key, value }) => sum + key.length + value.length + 256, 0);

/**
 * Answers a range request. It yields the chunks of the response, and the steps whose results it
 * needs, which a transaction runs at once and a server in turns. The work between two yields
 * is short.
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
  /** The sorted keys of each step. */
  const runs: KeyValue[][] = [];
  let readRevision = request.revision ?? 0;
  let revision = 0;
  let count = 0;
  let matches = 0;
  let isFirstCount = true;
  let kvs: KeyValue[] = [];
  for (let from: string | undefined = span.from; from !== undefined; ) {
    // Once the response and `more` are decided, the rest is only counted.
    const left = compare || (isFiltered && matches <= wanted) ? Infinity : wanted - matches;
    const stepKeys = countOnly ? 0 : Math.max(0, Math.min(left, maxChunkKeys));
    const step = { span: { ...span, from }, revision: readRevision, limit: stepKeys };
    const result: RangeStepResult = yield { ...step, withValues, isFirstCount };
    const found = isFiltered ? result.kvs.filter((kv) => isMatch(request, kv)) : result.kvs;
    if (compare === undefined) {
      // Kubernetes stops reading at its limit, so the last keys must arrive with the revision.
      if (found.length > 0 && matches < wanted) {
        if (kvs.length > 0) yield { kvs };
        kvs = found.slice(0, wanted - matches);
      }
    } else {
      // With a small limit, one run keeps the best keys so far.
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

/** Merges sorted runs lazily. Of equal keys, that of the earlier run comes first. */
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
