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
import { type BatchOperation, isWalrusError, type Walrus } from "@octopii/walrus";
import {
  decodeBase,
  decodeEntry,
  decodeHardState,
  encodeBase,
  encodeEntry,
  encodeHardState,
} from "./entry-record.js";

/** Limits of one read while loading the log at startup. */
const maxLoadBytes = 4 * 1024 * 1024;
const maxLoadEntries = 16_384;

/** Superseded hard states are truncated once this many have accumulated. */
const maxSuperseded = 1024;

/** Observes the log while {@link WalrusLogStorage.load} reads it. */
export interface LoadObserver {
  /** Called for each entry, in order. Its data is valid only during the call. */
  readonly onEntry?: (entry: Entry) => void;
  /** Awaited after a group's log has been read, before Raft starts to use it. */
  readonly onLoaded?: (stored: StoredLog) => Promise<void>;
}

/**
 * Stores Raft logs in a Walrus WAL. Each group has three topics: entries, hard states and bases.
 * One atomic batch and one fsync cover all three. A record's index in the entries topic is its Raft
 * index. In the other two topics, only the latest record matters.
 */
export class WalrusLogStorage implements LogStorage {
  readonly #wal: Walrus;
  readonly #observer: LoadObserver;

  constructor(wal: Walrus, observer: LoadObserver = {}) {
    this.#wal = wal;
    this.#observer = observer;
  }

  /** Reads and checksums every entry, so that corruption is detected before the node votes. */
  async load(group: GroupId): Promise<StoredLog> {
    const { first, next } = this.#wal.bounds(entryTopic(group));
    const terms: TermRun[] = [
      { firstIndex: first - 1, term: await this.#termBefore(group, first) },
    ];
    for (let from = first; from < next; ) {
      const records = await this.#wal.read(entryTopic(group), from, {
        maxBytes: maxLoadBytes,
        maxEntries: maxLoadEntries,
      });
      for (const { index, payload } of records) {
        const entry = decodeEntry(index, payload);
        const { term } = entry;
        this.#observer.onEntry?.(entry);
        if (term !== terms[terms.length - 1]?.term) terms.push({ firstIndex: index, term });
      }
      from += records.length;
    }
    const hardState = await this.#loadHardState(group);
    const stored = { hardState, compactedIndex: first - 1, lastIndex: next - 1, terms };
    await this.#observer.onLoaded?.(stored);
    return stored;
  }

  async append(
    group: GroupId,
    hardState: HardState | null,
    entries: readonly Entry[],
  ): Promise<void> {
    const operations: BatchOperation[] = [];
    const first = entries[0];
    if (first !== undefined) {
      const topic = entryTopic(group);
      // `bounds` includes queued records, so several appends may be in flight.
      if (first.index < this.#wal.bounds(topic).next)
        operations.push({ topic, truncateBack: first.index });
      operations.push({ topic, append: entries.map(encodeEntry) });
    }
    if (hardState !== null)
      operations.push(...this.#supersede(hardStateTopic(group), encodeHardState(hardState)));
    await this.#wal.appendBatch(operations);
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
      return records.map(({ index, payload }) => decodeEntry(index, payload));
    } catch (error) {
      if (isWalrusError(error, "OCTOPII_WALRUS_TRUNCATED")) return [];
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

  async install(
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
    // Discard the whole old log, including entries after the snapshot.
    operations.push(
      { topic, truncateBack: first },
      { topic, truncateFront: index + 1 },
      ...this.#truncateOldHardStates(group),
    );
    if (hardState !== null)
      operations.push(...this.#supersede(hardStateTopic(group), encodeHardState(hardState)));
    await this.#wal.appendBatch(operations);
  }

  async #loadHardState(group: GroupId): Promise<HardState | null> {
    const record = await this.#newest(hardStateTopic(group));
    return record === null ? null : decodeHardState(record);
  }

  /**
   * Returns the term of the entry before `first`. If a repair removed the base or the first
   * entries, that term is unknown and the next entry's term is used. A snapshot of that term ending
   * at that index came from the same leader, so the log does continue from it.
   */
  async #termBefore(group: GroupId, first: Index): Promise<Term> {
    if (first === 1) return 0;
    const record = await this.#newest(baseTopic(group));
    const base = record === null ? null : decodeBase(record);
    if (base?.index === first - 1) return base.term;
    const [next] = await this.read(group, first, first, 1);
    return next?.term ?? 0;
  }

  async #newest(topic: string): Promise<Uint8Array | null> {
    const { first, next } = this.#wal.bounds(topic);
    if (next === first) return null;
    const [record] = await this.#wal.read(topic, next - 1, { maxEntries: 1 });
    return record?.payload ?? null;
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

const entryTopic = (group: GroupId): string => `raft/${group}/entries`;
const hardStateTopic = (group: GroupId): string => `raft/${group}/hard-state`;
const baseTopic = (group: GroupId): string => `raft/${group}/base`;
