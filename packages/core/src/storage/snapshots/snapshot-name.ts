import type { GroupId, Index, Term } from "@octopii/raft";

/** The fields of a snapshot's file name. */
export interface SnapshotName {
  readonly group: GroupId;
  readonly index: Index;
  readonly term: Term;
  /** Distinguishes files of the same snapshot. The highest is the newest. */
  readonly sequence: number;
  /** The file is still being written, or was left unfinished. */
  readonly isTemporary: boolean;
}

const pattern = /^(\d+)-(\d{16})-(\d+)-(\d+)\.snapshot(\.new)?$/;

/**
 * Formats `<group>-<index>-<term>-<sequence>.snapshot`, plus `.new` for a temporary file. The index
 * is zero-padded so that listings sort by it.
 */
export function formatSnapshotName({
  group,
  index,
  term,
  sequence,
  isTemporary,
}: SnapshotName): string {
  return `${group}-${String(index).padStart(16, "0")}-${term}-${sequence}.snapshot${isTemporary ? ".new" : ""}`;
}

/** Parses a snapshot's file name. Returns null for any other file. */
export function parseSnapshotName(text: string): SnapshotName | null {
  const match = pattern.exec(text);
  if (match === null) return null;
  const [group, index, term, sequence] = match.slice(1, 5).map(Number) as [
    number,
    number,
    number,
    number,
  ];
  const name = { group, index, term, sequence, isTemporary: match[5] !== undefined };
  const isSafe = [group, index, term, sequence].every((number) => Number.isSafeInteger(number));
  return isSafe && formatSnapshotName(name) === text ? name : null;
}
