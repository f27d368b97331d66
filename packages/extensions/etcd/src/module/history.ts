import type { CommandContext, QueryContext, Table } from "@octopii/store";
import { contains, isPoint, measureKey, reject, type Span, toBytes, toSpan } from "./keys.js";
import {
  type Change,
  decodeChange,
  decodeLogRecord,
  decodeState,
  decodeVersion,
  encodeChange,
  encodeLogRecord,
  encodePosition,
  encodeState,
  encodeVersion,
  getTable,
  type LogKey,
  type LogRow,
  type State,
  type StateRow,
  type Version,
  type VersionRow,
} from "./tables.js";
import type { EventPage, EventsRequest, KeyEvent, KeyValue, Position } from "./types.js";

/** One page of a scan. `next` is the key at which to continue, or undefined at the end. */
export interface VersionPage {
  readonly versions: { readonly key: string; readonly version: Version }[];
  readonly next: string | undefined;
}

/**
 * A large read is split into steps, each of which blocks the event loop. These limits on keys,
 * bytes and log rows keep a step to a few milliseconds.
 */
export const maxStepKeys = 1_000;
export const maxStepBytes: number = 1024 * 1024;
const maxStepChanges = 4_000;
/**
 * The number of log rows that one call of `clean` processes. A handler may read 20,000 rows, and
 * deleting a large value counts as up to 200 reads, so the batch must be small.
 */
const maxCleanedChanges = 64;
/** The number of keys that one step counts by listing them. */
const maxStepCount = 10_000;
/** A span with fewer keys is counted in one call to the engine, which does not list them. */
const maxDirectCount = 150_000;

/**
 * Returns how much a key counts toward the `maxTxnKeys` of its lease. Deleting a leased key writes
 * it four times, so each unit takes up to 1,600 bytes of the log entry in which the lease expires.
 */
export const weighKey = (key: string): number => Math.ceil(measureKey(key) / 320);

const initialState: State = {
  compactRevision: -1,
  cleanFrom: { revision: 0, index: 0 },
  isClean: true,
  election: { storeRevision: 0, time: 0 },
};
/** The fields that etcd reports and compares for a key that does not exist. */
export const absentVersion: Version = {
  modRevision: 0,
  index: 0,
  createRevision: 0,
  version: 0,
  lease: "",
};
const noBytes = new Uint8Array(0);

const toBounds = ({ from, to }: Span) => (to === undefined ? { gte: from } : { gte: from, lt: to });

/** Returns the key of the log row that holds the value of a version. */
const toLogKey = (key: string, { modRevision, index, version }: Version): LogKey =>
  encodeChange({ revision: modRevision, index, keyCountDelta: version === 1 ? 1 : 0, key });

function getPositionAfter(logKey: LogKey): Position {
  const { revision, index } = decodeChange(logKey);
  return { revision, index: index + 1 };
}

export function toKeyValue(key: string, stored: Version, value: Uint8Array = noBytes): KeyValue {
  const { modRevision, createRevision, version, lease } = stored;
  return { key: toBytes(key), value, createRevision, modRevision, version, lease: BigInt(lease) };
}

/**
 * Reads and writes the keys and their history inside one command or query. All writes through one
 * instance belong to the same new revision. tables.ts describes how the data is stored.
 */
export class History {
  readonly context: QueryContext;
  /** The revision that was current when this instance was created. */
  readonly startRevision: number;
  /** The number of puts and deletions made through this instance. */
  changeCount = 0;
  readonly #keys: Table<VersionRow>;
  readonly #log: Table<LogRow, LogKey>;
  readonly #replaced: Table<VersionRow, readonly [key: string, revision: number, index: number]>;
  readonly #state: Table<unknown>;
  /** The changed weights of leases, which `finish` stores. */
  readonly #leaseWeights = new Map<string, number>();

  constructor(context: QueryContext | CommandContext) {
    this.context = context;
    this.#keys = getTable(context, "keys");
    this.#log = getTable(context, "log");
    this.#replaced = getTable(context, "replaced");
    this.#state = getTable(context, "state");
    this.startRevision = (this.#state.get("revision") as number | undefined) ?? 1;
  }

  /** The current revision: `startRevision`, plus one after the first write. */
  get revision(): number {
    return this.startRevision + Math.min(this.changeCount, 1);
  }

  get state(): State {
    const row = this.#state.get("state") as StateRow | undefined;
    return row === undefined ? initialState : decodeState(row);
  }

  updateState(change: Partial<State>): void {
    this.#state.set("state", encodeState({ ...this.state, ...change }));
  }

  /** Makes `revision` current. This object must not be used to change keys afterwards. */
  skipTo(revision: number): void {
    this.#state.set("revision", revision);
  }

  /**
   * Returns the revision to read for a request, in which 0 or less means the current one.
   * @throws {StoreRejection} `COMPACTED` or `FUTURE_REVISION`.
   */
  resolveRevision(requested = 0): number {
    if (requested <= 0) return this.revision;
    if (requested > this.startRevision) throw createFutureError(requested, this.startRevision);
    const { compactRevision } = this.state;
    if (requested < compactRevision) throw createCompactedError(compactRevision);
    return requested;
  }

  get(key: string): Version | undefined {
    const row = this.#keys.get(key);
    return row && decodeVersion(row);
  }

  readValue(key: string, version: Version): Uint8Array {
    const { written } = decodeLogRecord(this.#log.get(toLogKey(key, version)) as LogRow);
    return (written as NonNullable<typeof written>).value;
  }

  read(key: string, version: Version): KeyValue {
    return toKeyValue(key, version, this.readValue(key, version));
  }

  /**
   * Returns up to `limit` of the keys in `span` that existed at `revision`, in key order. The work
   * per call is bounded, so a page may be short or empty. Only an undefined `next` marks the end.
   */
  scan(span: Span, revision: number, limit: number): VersionPage {
    const { from } = span;
    const current = new Map<string, Version | undefined>();
    let next: string | undefined;
    if (isPoint(span)) current.set(from, this.get(from));
    else {
      const entries = this.#keys.range({ ...toBounds(span), limit: limit + 1 });
      if (entries.length > limit) next = entries.pop()?.key;
      for (const { key, value } of entries) current.set(key, decodeVersion(value));
    }
    const isPast = revision < this.revision;
    if (isPast && !isPoint(span)) {
      // Keys that were deleted after `revision` are missing from `keys`, so add them from
      // `replaced`.
      const deleted = this.#listReplaced({ from, to: next ?? span.to }, revision, limit);
      next = deleted.next ?? next;
      for (const key of deleted.keys) if (!current.has(key)) current.set(key, undefined);
    }
    const versions: VersionPage["versions"] = [];
    for (const key of isPast ? [...current.keys()].sort() : current.keys()) {
      if (next !== undefined && key >= next) break;
      if (versions.length === limit) return { versions, next: key };
      let version = current.get(key);
      if (isPast && !(version && version.modRevision <= revision))
        version = this.#findVersionAt(key, revision);
      if (version !== undefined) versions.push({ key, version });
    }
    return { versions, next };
  }

  /**
   * Lists the keys in a span that were overwritten or deleted after `revision`. It reads a bounded
   * number of rows. If it stops early, `next` is the key at which to continue.
   */
  #listReplaced({ from, to }: Span, revision: number, limit: number) {
    const bounds =
      to === undefined ? { gte: [from] as const } : { gte: [from] as const, lt: [to] as const };
    const keys = new Set<string>();
    const maxRows = Math.min(maxStepChanges, 16 * limit);
    const rows = this.#replaced.keys({ prefix: [], ...bounds, limit: maxRows });
    for (const [key, replacedAt] of rows) if (replacedAt > revision) keys.add(key);
    const [lastKey] = rows[maxRows - 1] ?? [];
    // If the row limit was reached, `lastKey` may have any number of unread rows. Include it as a
    // candidate, which the caller looks up, and continue after it instead of reading those rows.
    return lastKey === undefined ? { keys } : { keys: keys.add(lastKey), next: `${lastKey}\0` };
  }

  /**
   * Returns the version that a key had at `revision`, or undefined if it did not exist then. Only
   * for keys that have changed since: it finds what the first later change replaced.
   */
  #findVersionAt(key: string, revision: number): Version | undefined {
    const [first] = this.#replaced.range({ prefix: [key], gt: [key, revision], limit: 1 });
    const version = first && decodeVersion(first.value);
    return version !== undefined && version.modRevision <= revision ? version : undefined;
  }

  /**
   * Counts the keys in `span` that existed at `revision`. It counts the current keys, and then
   * undoes the creations and deletions since that revision. If it counts only a part of the span,
   * `next` is the key at which to continue.
   * @param isFirst - True for the first step of a count. Only that step tries to count the whole
   *   span at once, because the attempt is wasted on a span of `maxDirectCount` keys or more.
   */
  count(
    span: Span,
    revision: number,
    isFirst: boolean,
  ): { count: number; next: string | undefined } {
    const later =
      revision < this.revision
        ? this.#listChanges({ revision: revision + 1, index: 0 })
        : { changes: [] };
    if (later.next !== undefined) {
      // There are too many later changes to undo in one step, so list the old keys instead.
      const { versions, next } = this.scan(span, revision, maxStepKeys);
      return { count: versions.length, next };
    }
    const bounds = toBounds(span);
    let count = isFirst ? this.#keys.count({ ...bounds, limit: maxDirectCount }) : maxDirectCount;
    let next: string | undefined;
    if (count === maxDirectCount) {
      const keys = this.#keys.keys({ ...bounds, limit: maxStepCount + 1 });
      count = Math.min(keys.length, maxStepCount);
      next = keys[maxStepCount];
    }
    const counted = { from: span.from, to: next ?? span.to };
    for (const { keyCountDelta, key } of later.changes)
      if (contains(counted, key)) count -= keyCountDelta;
    return { count, next };
  }

  /**
   * Lists up to `maxStepChanges` changes, starting at `from`. `next` is set if more may follow. It
   * uses `keyPage`, which can stop early, because large values count toward a handler's read limit
   * even when only their keys are listed.
   */
  #listChanges(from: Position): { changes: Change[]; next?: Position } {
    const changes: Change[] = [];
    let next = from;
    for (let pages = 0; pages < maxStepChanges / maxStepKeys; pages++) {
      const gte = encodePosition(next);
      const { keys, cursor } = this.#log.keyPage({ prefix: [], gte, limit: maxStepKeys });
      for (const logKey of keys) changes.push(decodeChange(logKey));
      if (cursor === undefined) return { changes };
      next = getPositionAfter(cursor);
    }
    return { changes, next };
  }

  /**
   * Writes a key whose current version is `previous`, or deletes it if `value` is undefined. Call
   * `finish` after the last write.
   */
  write(
    key: string,
    previous: Version | undefined,
    value: Uint8Array | undefined,
    lease = "",
  ): void {
    const revision = this.startRevision + 1;
    const index = this.changeCount++;
    if (index === 0) this.#state.set("revision", revision);
    if (previous !== undefined) this.#replaced.set([key, revision, index], encodeVersion(previous));
    const oldLease = previous?.lease ?? "";
    if (oldLease !== lease) {
      if (oldLease !== "") this.#updateLeaseKeys(oldLease, key, -1);
      if (lease !== "") this.#updateLeaseKeys(lease, key, 1);
    }
    if (value === undefined) {
      this.#keys.delete(key);
      this.#log.set(
        encodeChange({ revision, index, keyCountDelta: -1, key }),
        encodeLogRecord({ written: null, previous: previous ?? null }),
      );
    } else {
      const version: Version = {
        modRevision: revision,
        index,
        createRevision: previous?.createRevision ?? revision,
        version: (previous?.version ?? 0) + 1,
        lease,
      };
      this.#keys.set(key, encodeVersion(version));
      this.#log.set(
        toLogKey(key, version),
        encodeLogRecord({ written: { version, value }, previous: previous ?? null }),
      );
    }
  }

  finish(): void {
    for (const [lease, weight] of this.#leaseWeights)
      if (weight > 0) this.#state.set(`leaseKeys/${lease}`, weight);
      else this.#state.delete(`leaseKeys/${lease}`);
  }

  /** Returns the sum of `weighKey` for the keys of a lease. */
  weighLease(lease: string): number {
    return Number(this.#leaseWeights.get(lease) ?? this.#state.get(`leaseKeys/${lease}`) ?? 0);
  }

  /** Attaches a key to a lease (`delta` 1) or detaches it (-1), and updates the lease's weight. */
  #updateLeaseKeys(lease: string, key: string, delta: -1 | 1): void {
    const leaseKeys = getTable<true, [string, string]>(this.context, "leaseKeys");
    if (delta > 0) leaseKeys.set([lease, key], true);
    else leaseKeys.delete([lease, key]);
    this.#leaseWeights.set(lease, this.weighLease(lease) + delta * weighKey(key));
  }

  readEvents(request: EventsRequest): EventPage {
    const { from, prevKv } = request;
    const { revision } = this;
    const { compactRevision: compacted, cleanFrom } = this.state;
    // A synced reader may read compacted events as long as `clean` has not deleted them. The limit
    // on the distance excludes the huge compaction after a restore, which must cancel all watches.
    const isIntact =
      from.revision > cleanFrom.revision && compacted - from.revision < maxStepChanges;
    const compactRevision = request.isSynced && isIntact ? -1 : compacted;
    const events: KeyEvent[] = [];
    const page = { revision, compactRevision, events };
    if (from.revision < compactRevision || from.revision > revision) return { ...page, next: from };
    const span = request.key === undefined ? undefined : toSpan(request);
    const { changes, next = { revision: revision + 1, index: 0 } } = this.#listChanges(from);
    let bytes = 0;
    for (const change of changes) {
      if (events.length === maxStepKeys || bytes >= maxStepBytes)
        return { ...page, next: { revision: change.revision, index: change.index } };
      if (span !== undefined && !contains(span, change.key)) continue;
      const event = this.#readEvent(change, prevKv === true && change.revision > compactRevision);
      bytes += event.kv.key.length + event.kv.value.length + (event.prevKv?.value.length ?? 0);
      events.push(event);
    }
    return { ...page, next };
  }

  #readEvent(change: Change, needsPrevious: boolean): KeyEvent {
    const { revision, key } = change;
    const row = this.#log.get(encodeChange(change)) as LogRow;
    const { written, previous: replaced } = decodeLogRecord(row);
    const kv = written
      ? toKeyValue(key, written.version, written.value)
      : toKeyValue(key, { ...absentVersion, modRevision: revision });
    const event = { type: written ? "PUT" : "DELETE", kv } as const;
    if (!needsPrevious || replaced === null) return event;
    // `prevKv` is the version before this revision. Nested transactions can change a key twice in
    // one revision, and `replaced` is then only the intermediate version.
    const previous =
      replaced.modRevision < revision ? replaced : this.#findVersionAt(key, revision - 1);
    return previous ? { ...event, prevKv: this.read(key, previous) } : event;
  }

  /**
   * Deletes one batch of the versions that the last compaction made unreadable, and saves its
   * progress in `cleanFrom` and `isClean`.
   */
  clean(): void {
    const { compactRevision, cleanFrom } = this.state;
    const bounds = {
      gte: encodePosition(cleanFrom),
      lte: [compactRevision] as const,
      limit: maxCleanedChanges,
    };
    const { entries, cursor } = this.#log.page(bounds);
    for (const { key: logKey, value } of entries) {
      const { revision, index, key } = decodeChange(logKey);
      const { written, previous } = decodeLogRecord(value);
      if (previous !== null && previous.modRevision < compactRevision) {
        this.#log.delete(toLogKey(key, previous));
        this.#replaced.delete([key, revision, index]);
      }
      // Keep the deletions of `compactRevision` itself, because a watch may start at that revision.
      if (written === null && revision < compactRevision) this.#log.delete(logKey);
    }
    if (cursor === undefined)
      this.updateState({ cleanFrom: { revision: compactRevision, index: 0 }, isClean: true });
    else this.updateState({ cleanFrom: getPositionAfter(cursor) });
  }
}

export const createCompactedError = (compactRevision: number): Error =>
  reject(
    "COMPACTED",
    `The history is compacted up to revision ${compactRevision}. Use a later one.`,
  );

export const createFutureError = (requested: number, current: number): Error =>
  reject("FUTURE_REVISION", `Revision ${requested} is after the current one, ${current}.`);
