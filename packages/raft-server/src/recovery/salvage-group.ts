import {
  type GroupRecoveryInfo,
  type Index,
  inspectGroup,
  type SnapshotMetadata,
  type SnapshotStorage,
  type Term,
} from "@octopii/raft";
import { explainSnapshotError } from "@octopii/raft/internal";
import type { LogContents } from "@octopii/walrus/tools";
import {
  baseBytes,
  decodeBase,
  decodeEntry,
  decodeHardState,
  encodeBase,
  encodeHardState,
  formatVersion,
  hardStateBytes,
  joinedHardStateBytes,
} from "../storage/entry-record.ts";
import { memberGroup } from "../storage/member-group.ts";
import {
  baseTopic,
  entryTopic,
  hardStateTopic,
  WalLogStorage,
} from "../storage/wal-log-storage.ts";

/** The result of {@link salvageGroup}: a WAL with only the three topics of the group. */
export interface SalvagedGroup extends LogContents {
  /** The highest term in any readable record, including those that are not kept. */
  readonly currentTerm: Term;
  /** The newest snapshot, which the entries follow. */
  readonly snapshot: SnapshotMetadata | null;
  /** A read-only view of the topics. */
  readonly storage: WalLogStorage;
  /** Runs `inspectGroup()` on these topics, and rejects like it. */
  inspect(): Promise<SalvagedGroupInfo>;
}

/** What a recovery from a damaged WAL keeps and loses. */
export interface SalvagedGroupInfo extends GroupRecoveryInfo {
  /** The last index that the log is known to have reached. Entries after `lastIndex` are lost. */
  readonly lastWrittenIndex: Index;
  /** One sentence for each other possible loss, except those that an earlier repair reported. */
  readonly otherLosses: readonly string[];
}

/**
 * The consecutive records `[first, next)` of a topic. A repair splits a topic at its gaps, and
 * names the further ranges `TOPIC.salvaged-N`. It calls a topic whose name is lost `(topic N)`.
 */
type Range = LogContents["topics"][number];

/**
 * Chooses the part of a damaged WAL from which `recoverGroup()` can resume: the entries that follow
 * the snapshot, up to the next gap. Votes and entries may be missing, so a member of the old group
 * must never start from the result.
 * @param minTerm - A lower bound of the current term, known from other storage.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if a snapshot is unreadable.
 */
export async function salvageGroup(
  log: LogContents,
  snapshots: SnapshotStorage,
  minTerm: Term = 0,
): Promise<SalvagedGroup> {
  const { bases, hardStates, entries } = await findTopics(log);
  const all = await explainSnapshotError(snapshots.list(memberGroup));
  const snapshot = all.toSorted((a, b) => b.term - a.term || b.index - a.index)[0] ?? null;
  const resumeAt = (snapshot?.index ?? 0) + 1;
  const runs = await joinRanges(log, entries);
  const usable = runs.findLast(([range]) => range.first <= resumeAt);
  // Without a snapshot, keep an unusable run, so that an inspection can say what is missing.
  const kept: readonly Range[] = usable ?? (snapshot === null ? runs[0] : null) ?? [];
  const first = kept[0]?.first ?? resumeAt;

  const stored = await readNewest(log, hardStates, decodeHardState);
  // Only the entry's term is needed, so its index is given as 0.
  const lastEntry = await readNewest(log, entries, (bytes) => decodeEntry(0, bytes));
  const currentTerm = Math.max(stored?.currentTerm ?? 0, lastEntry?.term ?? 0, minTerm);
  const hardState = { votedFor: 0, commitIndex: 0, ...stored, currentTerm };
  const records = new Map([[hardStateTopic(memberGroup), encodeHardState(hardState)]]);

  // The base is the index and term of the entry before the log's first one.
  let base = await readNewest(log, bases, decodeBase);
  if (snapshot !== null && first === resumeAt && base?.index !== snapshot.index) {
    // The term of the entry before the gap's end is known only from the snapshot.
    const nextTerm = kept[0] === undefined ? snapshot.term : await readTerm(log, kept[0], first);
    if (nextTerm >= snapshot.term) base = snapshot;
  }
  if (base !== null) records.set(baseTopic(memberGroup), encodeBase(base));

  const topics = [
    { name: entryTopic(memberGroup), first, next: kept.at(-1)?.next ?? first, cursors: {} },
    ...[...records.keys()].map((name) => ({ name, first: 1, next: 2, cursors: {} })),
  ];
  const read: LogContents["read"] = async (topic, from, options) => {
    const payload = records.get(topic);
    if (payload !== undefined) return [{ index: 1, payload }];
    const range = kept.find(({ next }) => from < next);
    return range === undefined ? [] : log.read(range.name, from, options);
  };
  const storage = new WalLogStorage({
    bounds: (topic) => topics.find(({ name }) => name === topic) ?? { first: 1, next: 1 },
    read,
    appendBatch: () => Promise.reject(new TypeError("The view of a salvaged log is read-only.")),
  });
  const inspect = async (): Promise<SalvagedGroupInfo> => {
    const found = await inspectGroup({ storage, snapshots });
    const otherLosses =
      found.lastIndex < resumeAt ? [] : await describeReplacement(log, entries, found);
    const lastWrittenIndex = (entries.at(-1)?.next ?? 1) - 1;
    return { ...found, lastWrittenIndex, otherLosses };
  };
  return { topics, read, currentTerm, snapshot, storage, inspect };
}

/** Warns if the term changed in the gap after `lastIndex`, since a new leader replaces entries. */
async function describeReplacement(
  log: LogContents,
  entries: readonly Range[],
  { lastIndex, lastTerm, currentTerm }: GroupRecoveryInfo,
): Promise<string[]> {
  const after = entries.find(({ first }) => first > lastIndex);
  if (after === undefined) return [];
  const term = after.first < after.next ? await readTerm(log, after, after.first) : currentTerm;
  if (term === lastTerm) return [];
  return [
    `Any replacement of the last entries up to ${lastIndex} by a later leader. They are kept, but may never have been committed.`,
  ];
}

/** Returns the ranges of each of the group's topics, in index order. */
async function findTopics(log: LogContents) {
  const getRanges = (topic: string): Range[] =>
    log.topics
      .filter(({ name }) => name === topic || name.startsWith(`${topic}.salvaged-`))
      .sort((a, b) => a.first - b.first);
  const unnamed = new Set(log.topics.filter(({ name }) => /^\(topic \d+\)$/.test(name)));
  // If the record with a topic's name was corrupt, recognize the topic by its records.
  const find = async (topic: string, fits: (payload: Uint8Array) => boolean): Promise<Range[]> => {
    if (getRanges(topic).length > 0) return getRanges(topic);
    for (const candidate of unnamed) {
      const ranges = getRanges(candidate.name);
      const { name, first } = ranges[0] ?? candidate;
      const sample = await log.read(name, first, { maxEntries: 1_024, maxBytes: 1_048_576 });
      if (sample.length === 0 || !sample.every(({ payload }) => fits(payload))) continue;
      unnamed.delete(candidate);
      return ranges;
    }
    return [];
  };
  return {
    bases: await find(baseTopic(memberGroup), ({ length }) => length === baseBytes),
    hardStates: await find(hardStateTopic(memberGroup), ({ length }) =>
      [hardStateBytes, joinedHardStateBytes].includes(length),
    ),
    entries: await find(entryTopic(memberGroup), ([version]) => version === formatVersion),
  };
}

/**
 * Groups ranges into runs of consecutive entries. A repair separates adjacent ranges if unreadable
 * records may have replaced the earlier one. Equal terms on both sides rule that out, by the Log
 * Matching Property (Raft paper, section 5.3).
 */
async function joinRanges(
  log: LogContents,
  ranges: readonly Range[],
): Promise<[Range, ...Range[]][]> {
  const runs: [Range, ...Range[]][] = [];
  for (const range of ranges.filter(({ first, next }) => first < next)) {
    const before = runs.at(-1)?.at(-1);
    const continues =
      before?.next === range.first &&
      (await readTerm(log, before, range.first - 1)) === (await readTerm(log, range, range.first));
    if (continues) runs.at(-1)?.push(range);
    else runs.push([range]);
  }
  return runs;
}

async function readTerm(log: LogContents, { name }: Range, index: Index): Promise<Term> {
  const [record] = await log.read(name, index, { maxEntries: 1 });
  return record === undefined ? 0 : decodeEntry(index, record.payload).term;
}

async function readNewest<Value>(
  log: LogContents,
  ranges: readonly Range[],
  decode: (bytes: Uint8Array) => Value,
): Promise<Value | null> {
  const range = ranges.findLast(({ first, next }) => first < next);
  if (range === undefined) return null;
  const [record] = await log.read(range.name, range.next - 1, { maxEntries: 1 });
  return record === undefined ? null : decode(record.payload);
}
