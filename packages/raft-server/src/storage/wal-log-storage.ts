import { getErrorCode } from "@octopii/common";
import type { BatchOperation, WriteAheadLog } from "@octopii/interfaces";
import type {
  Entry,
  GroupId,
  HardState,
  Index,
  LogStorage,
  SnapshotMetadata,
  StoredLog,
  Term,
  TermRun,
} from "@octopii/raft";
import {
  decodeBase,
  decodeEntry,
  decodeHardState,
  encodeBase,
  encodeEntry,
  encodeHardState,
} from "./entry-record.ts";

/** Limits of one read while loading the log at startup. */
const maxLoadBytes = 4 * 1024 * 1024;
const maxLoadEntries = 16_384;

/** Superseded hard states are truncated once this many have accumulated. */
const maxSuperseded = 1024;

/**
 * Raft needs its writes to be durable, ordered, and kept until it truncates them. Other values of
 * `sync` acknowledge before the fsync, and other values of `retention` delete entries. A WAL that
 * reaches `maxDiskBytes` either evicts entries, or delays an append while a later truncation runs.
 */
const safeWalOptions = [
  ["sync", "always"],
  ["retention", "manual"],
  ["maxDiskBytes", null],
] as const;

/** The part of a WAL that {@link WalLogStorage} uses. */
export type LogStorageWal = Pick<WriteAheadLog, "appendBatch" | "bounds" | "read" | "config"> &
  Pick<LogStorage, "medium">;

/** The indexes of a log that is being loaded. */
export interface LogOutline extends Pick<StoredLog, "compactedIndex" | "lastIndex"> {
  /** Returns the term of an index in `[compactedIndex, lastIndex]`. */
  readTerm(index: Index): Promise<Term>;
}

/**
 * The start of a log, which {@link WalLogStorage.load} need not read. A state machine that persists
 * its state has applied these entries already.
 */
export interface SkippedPrefix {
  /** The last index of the prefix. */
  readonly index: Index;
  /**
   * The entries to read nevertheless, such as membership changes, in order. Those outside the
   * prefix are ignored.
   */
  readonly controlIndexes: readonly Index[];
}

/** Observes the log while {@link WalLogStorage.load} reads it. */
export interface LoadObserver {
  /** Awaited first. With null, the whole log is read. */
  readonly findPrefix?: (log: LogOutline) => Promise<SkippedPrefix | null>;
  /** Called when a read finds corruption, also after loading. The read then rejects. */
  readonly onCorrupt?: () => void;
  /** Called for each entry that is read, in order. Its data is valid only during the call. */
  readonly onEntry?: (entry: Entry) => void;
  /** Awaited after a group's log has been read, before Raft starts to use it. */
  readonly onLoaded?: (stored: StoredLog) => Promise<void>;
}

/**
 * Stores Raft logs in a WAL. Each group has three topics: entries, hard states and bases.
 * One atomic batch and one fsync cover all three. A record's index in the entries topic is its Raft
 * index. In the other two topics, only the latest record matters. A base is the index and term of
 * the last compacted entry.
 *
 * A read rejects with the code `OCTOPII_RAFT_UNREADABLE_RECORD` if a record is from a newer release
 * or was not written by Raft.
 */
export class WalLogStorage implements LogStorage {
  readonly #wal: LogStorageWal;
  readonly #observer: LoadObserver;

  /**
   * @param wal - The caller opens and closes it, and checks that no repair has lost data from it.
   * @throws {RangeError} if the options of `wal` let it lose or reorder acknowledged writes.
   */
  constructor(wal: LogStorageWal, observer: LoadObserver = {}) {
    for (const [name, safe] of safeWalOptions)
      if (wal.config !== undefined && wal.config[name] !== safe)
        throw new RangeError(
          `A WAL with ${name}: ${wal.config[name]} can lose Raft's entries or votes. Open it without that option.`,
        );
    this.#wal = wal;
    this.#observer = observer;
  }

  /** The WAL, so that a second node of a group is refused even with its own `WalLogStorage`. */
  get medium(): object {
    return this.#wal.medium ?? this.#wal;
  }

  /**
   * Reads and checksums every entry after the observer's prefix, so that corruption is detected
   * before the node votes.
   */
  async load(group: GroupId): Promise<StoredLog> {
    const { first, next } = this.#wal.bounds(entryTopic(group));
    const base: TermRun = { firstIndex: first - 1, term: await this.#termBefore(group, first) };
    // A read returns at least one entry, even with a limit of 1 byte.
    const readEntry = async (index: Index): Promise<Entry> =>
      (await this.read(group, index, index, 1))[0] as Entry;
    const readTerm = async (index: Index): Promise<Term> =>
      index < first ? base.term : (await readEntry(index)).term;
    const range = { compactedIndex: first - 1, lastIndex: next - 1 };
    const prefix = await this.#observer.findPrefix?.({ ...range, readTerm });
    const skippedTo = prefix?.index ?? first - 1;
    const last = { firstIndex: skippedTo, term: await readTerm(skippedTo) };
    const terms = [base, ...(await findTermRuns(base, last, readTerm))];
    for (const index of prefix?.controlIndexes ?? [])
      if (index >= first && index <= skippedTo) this.#observer.onEntry?.(await readEntry(index));
    for (let from = skippedTo + 1; from < next;) {
      const records = await this.#wal.read(entryTopic(group), from, {
        maxBytes: maxLoadBytes,
        maxEntries: maxLoadEntries,
      });
      if (records[0]?.index !== from)
        throw new Error(
          `The WAL's bounds() includes entry ${from}, but its read() did not return that entry first. Correct the WAL's implementation.`,
        );
      for (const { index, payload } of records) {
        const entry = decodeEntry(index, payload);
        const { term } = entry;
        this.#observer.onEntry?.(entry);
        if (term !== terms[terms.length - 1]?.term) terms.push({ firstIndex: index, term });
      }
      from += records.length;
    }
    const hardState = await this.#newest(hardStateTopic(group), decodeHardState);
    const stored = { hardState, ...range, terms };
    await this.#observer.onLoaded?.(stored);
    return stored;
  }

  append(group: GroupId, hardState: HardState | null, entries: readonly Entry[]): Promise<void> {
    const operations: BatchOperation[] = [];
    const first = entries[0];
    if (first !== undefined) {
      const topic = entryTopic(group);
      // Entries at existing indexes replace the end of the log. `bounds` includes queued records,
      // so this check is also right while earlier appends are in flight.
      if (first.index < this.#wal.bounds(topic).next)
        operations.push({ topic, truncateBack: first.index });
      operations.push({ topic, append: entries.map(encodeEntry) });
    }
    if (hardState !== null)
      operations.push(...this.#supersede(hardStateTopic(group), encodeHardState(hardState)));
    return this.#write(operations);
  }

  async read(
    group: GroupId,
    from: number,
    to: number,
    maxBytes: number,
  ): Promise<readonly Entry[]> {
    const maxEntries = Math.min(to - from + 1, maxLoadEntries);
    try {
      const records = await this.#wal.read(entryTopic(group), from, { maxEntries, maxBytes });
      // A compaction may have dropped `from`. A log then rejects, or starts at a later entry.
      if (records[0]?.index !== from) return [];
      return records.map(({ index, payload }) => decodeEntry(index, payload));
    } catch (error) {
      if (from < this.#wal.bounds(entryTopic(group)).first) return [];
      if (getErrorCode(error) === "OCTOPII_WALRUS_CORRUPT") this.#observer.onCorrupt?.();
      throw error;
    }
  }

  async compact(group: GroupId, index: number): Promise<void> {
    const [last] = await this.read(group, index, index, 1);
    // A snapshot with a higher index was installed in the meantime.
    if (last === undefined || index < this.#wal.bounds(entryTopic(group)).first) return;
    const base = this.#supersede(baseTopic(group), encodeBase({ index, term: last.term }), 0);
    const compacted: BatchOperation = { topic: entryTopic(group), truncateFront: index + 1 };
    await this.#wal.appendBatch([...base, compacted, ...this.#truncateOldHardStates(group)]);
  }

  install(
    group: GroupId,
    hardState: HardState | null,
    { index, term }: SnapshotMetadata,
  ): Promise<void> {
    const topic = entryTopic(group);
    const { first } = this.#wal.bounds(topic);
    const operations: BatchOperation[] = this.#supersede(
      baseTopic(group),
      encodeBase({ index, term }),
      0,
    );
    // Raft installs a snapshot only if the log does not contain its last entry. Any entries after
    // that index then conflict with the snapshot, so they are discarded too.
    operations.push(
      { topic, truncateBack: first },
      { topic, truncateFront: index + 1 },
      ...this.#truncateOldHardStates(group),
    );
    if (hardState !== null)
      operations.push(...this.#supersede(hardStateTopic(group), encodeHardState(hardState)));
    return this.#write(operations);
  }

  /** Returns the WAL's own promise. A chained one that drops its value would delay the caller. */
  #write(operations: readonly BatchOperation[]): Promise<void> {
    return this.#wal.appendBatch(operations) as Promise<void>;
  }

  /**
   * Returns the term of the entry before `first`. If a repair removed the base or the first
   * entries, that term is unknown and the next entry's term is used. A snapshot of that term ending
   * at that index came from the same leader, so the log does continue from it.
   */
  async #termBefore(group: GroupId, first: Index): Promise<Term> {
    if (first === 1) return 0;
    const base = await this.#newest(baseTopic(group), decodeBase);
    if (base?.index === first - 1) return base.term;
    const [next] = await this.read(group, first, first, 1);
    return next?.term ?? 0;
  }

  async #newest<Value>(topic: string, decode: (bytes: Uint8Array) => Value): Promise<Value | null> {
    const { first, next } = this.#wal.bounds(topic);
    if (next === first) return null;
    const [record] = await this.#wal.read(topic, next - 1, { maxEntries: 1 });
    return record === undefined ? null : decode(record.payload);
  }

  /** Truncates all hard states but the latest, so that old ones do not keep a WAL segment alive. */
  #truncateOldHardStates(group: GroupId): BatchOperation[] {
    const topic = hardStateTopic(group);
    const { first, next } = this.#wal.bounds(topic);
    return next - first > 1 ? [{ topic, truncateFront: next - 1 }] : [];
  }

  /**
   * Appends a record that supersedes all earlier ones in its topic.
   * @param keep - Truncate the earlier ones once there are this many.
   */
  #supersede(topic: string, record: Uint8Array, keep: number = maxSuperseded): BatchOperation[] {
    const append: BatchOperation = { topic, append: [record] };
    const { first, next } = this.#wal.bounds(topic);
    return next === first || next - first < keep
      ? [append]
      : [append, { topic, truncateFront: next }];
  }
}

/** Finds the runs that start after `low` and up to `high`, by bisection. Terms never decrease. */
async function findTermRuns(
  low: TermRun,
  high: TermRun,
  readTerm: LogOutline["readTerm"],
): Promise<TermRun[]> {
  if (low.term === high.term) return [];
  if (low.firstIndex + 1 === high.firstIndex) return [high];
  const firstIndex = Math.floor((low.firstIndex + high.firstIndex) / 2);
  const middle = { firstIndex, term: await readTerm(firstIndex) };
  const before = await findTermRuns(low, middle, readTerm);
  return before.concat(await findTermRuns(middle, high, readTerm));
}

/** Whether the group has ever stored a hard state in this WAL. */
export function hasHardState(wal: LogStorageWal, group: GroupId): boolean {
  return wal.bounds(hardStateTopic(group)).next > 1;
}

/** Returns the WAL topic of a group's entries. */
export const entryTopic = (group: GroupId): string => `raft/${group}/entries`;
export const hardStateTopic = (group: GroupId): string => `raft/${group}/hard-state`;
export const baseTopic = (group: GroupId): string => `raft/${group}/base`;
