import type { LostEntries } from "./tail-loss.js";

/** The findings, actions and losses of a repair. */
export interface RepairJournal {
  readonly problems: string[];
  readonly actions: string[];
  lost: LostEntries[];
  lostBytes: number;
  readonly otherLosses: string[];
  /** The log's new ID, assigned once data is lost. */
  newLogId: string | null;
  /**
   * The last frame checksum of a segment that was rewritten to include the live data of all later
   * segments, or null.
   */
  merged: string | null;
}

const journalFormat = 1;

export function emptyJournal(): RepairJournal {
  return {
    problems: [],
    actions: [],
    lost: [],
    lostBytes: 0,
    otherLosses: [],
    newLogId: null,
    merged: null,
  };
}

/**
 * Adds lost entries, merging adjacent ranges.
 * @param isEnd - whether they are at the end of their topics. Higher ranges lost earlier are then
 *   merged too.
 */
export function addLost(
  journal: RepairJournal,
  more: readonly LostEntries[],
  isEnd: boolean,
): void {
  for (const { topic, first, next } of more) {
    const overlapsOrAdjoins = (one: LostEntries): boolean =>
      one.topic === topic && one.next >= first && (isEnd || one.first <= next);
    const all = [{ topic, first, next }, ...journal.lost.filter(overlapsOrAdjoins)];
    const merged = {
      topic,
      first: Math.min(...all.map((one) => one.first)),
      next: Math.max(...all.map((one) => one.next)),
    };
    journal.lost = [...journal.lost.filter((one) => !overlapsOrAdjoins(one)), merged];
  }
}

/**
 * Adds descriptions of other losses. Skips duplicates, because a resumed repair may find the same
 * loss again.
 */
export function addOtherLosses({ otherLosses }: RepairJournal, sentences: readonly string[]): void {
  otherLosses.push(...sentences.filter((sentence) => !otherLosses.includes(sentence)));
}

/** The journal as stored in the backup, so that a resumed repair still reports every loss. */
export interface StoredJournal {
  readonly journal: RepairJournal;
  readonly isFinished: boolean;
}

export function encodeJournal({ journal, isFinished }: StoredJournal): Uint8Array {
  return new TextEncoder().encode(
    `${JSON.stringify({ format: journalFormat, isFinished, ...journal }, null, 2)}\n`,
  );
}

/**
 * Returns null if the journal is invalid or has another format version. The repair then starts with
 * an empty one.
 */
export function decodeJournal(bytes: Uint8Array): StoredJournal | null {
  try {
    const {
      format,
      isFinished,
      problems,
      actions,
      lost,
      lostBytes,
      otherLosses,
      newLogId = null,
      merged = null,
    } = JSON.parse(new TextDecoder().decode(bytes));
    const lists: unknown[] = [problems, actions, lost, otherLosses];
    if (
      format !== journalFormat ||
      typeof isFinished !== "boolean" ||
      typeof lostBytes !== "number" ||
      !lists.every(Array.isArray)
    )
      return null;
    return {
      journal: { problems, actions, lost, lostBytes, otherLosses, newLogId, merged },
      isFinished,
    };
  } catch {
    return null;
  }
}

/** The result of `repairWalrus()`. */
export interface RepairReport {
  /** False if the log was valid and nothing was changed. */
  readonly changed: boolean;
  /** One sentence for each problem, in the order found. */
  readonly problems: readonly string[];
  /** One sentence for each action taken. */
  readonly actions: readonly string[];
  /** The directory with the originals of the changed files. Null if nothing was changed. */
  readonly backup: string | null;
  /** The lost entries, as far as the remaining data identifies them. */
  readonly lost: readonly LostEntries[];
  /** The number of bytes discarded. */
  readonly lostBytes: number;
  /** One sentence for each other loss, such as a missing file whose entries are unknown. */
  readonly otherLosses: readonly string[];
  /**
   * The log's new ID, which keeps callers from mistaking it for the complete log. Null if it kept
   * its ID, which means that at most a torn write was lost. The report lists that loss too,
   * although any open would have truncated it.
   */
  readonly newLogId: string | null;
}
