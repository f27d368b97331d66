import type { LostEntries } from "./lost.js";

/** What a repair has found, done, and could not save. */
export interface RepairJournal {
  readonly problems: string[];
  readonly actions: string[];
  lost: LostEntries[];
  lostBytes: number;
  readonly otherLosses: string[];
  /** What the log goes by from then on, since something is lost; null while nothing is. */
  newLogId: string | null;
  /** The checksum of the last frame of a segment that was written anew, with all that counted in those after it; null if none was. */
  merged: string | null;
}

const FORMAT = 1;

/** An account that says nothing yet. */
export function emptyAccount(): RepairJournal {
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

/** Adds entries that are gone. @param isEnd - they are the end of their topics: whatever was lost before behind them was next to them. */
export function addLost(
  account: RepairJournal,
  more: readonly LostEntries[],
  isEnd: boolean,
): void {
  for (const { topic, first, next } of more) {
    const meets = (one: LostEntries): boolean =>
      one.topic === topic && one.next >= first && (isEnd || one.first <= next);
    const all = [{ topic, first, next }, ...account.lost.filter(meets)];
    const merged = {
      topic,
      first: Math.min(...all.map((one) => one.first)),
      next: Math.max(...all.map((one) => one.next)),
    };
    account.lost = [...account.lost.filter((one) => !meets(one)), merged];
  }
}

/** Adds sentences on what else is gone, each once: a repair that goes on after an interruption may come to the same again. */
export function addOtherLosses({ otherLosses }: RepairJournal, sentences: readonly string[]): void {
  otherLosses.push(...sentences.filter((sentence) => !otherLosses.includes(sentence)));
}

/** How an account is kept beside the copies, so that a repair that was interrupted still says in the end what is lost. */
export interface KeptAccount {
  readonly account: RepairJournal;
  readonly isFinished: boolean;
}

export function encodeAccount({ account, isFinished }: KeptAccount): Uint8Array {
  return new TextEncoder().encode(
    `${JSON.stringify({ format: FORMAT, isFinished, ...account }, null, 2)}\n`,
  );
}

/** Null if it makes no sense, or is of another release: then the repair begins with an empty one. */
export function decodeAccount(bytes: Uint8Array): KeptAccount | null {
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
      format !== FORMAT ||
      typeof isFinished !== "boolean" ||
      typeof lostBytes !== "number" ||
      !lists.every(Array.isArray)
    )
      return null;
    return {
      account: { problems, actions, lost, lostBytes, otherLosses, newLogId, merged },
      isFinished,
    };
  } catch {
    return null;
  }
}
