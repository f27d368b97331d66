import type { Entry, Index } from "@octopii/raft";
import { chainHash } from "./entry-hash.ts";
import type { GroupHistory } from "./group-history.ts";
import type { ObservedReplica } from "./observed-replica.ts";
import { OracleViolation } from "./violation.ts";

/** The entries read from a log's files. */
export interface StoredEntries {
  /** The index before the first entry. */
  readonly compactedIndex: Index;
  readonly lastIndex: Index;
  readonly entries: readonly Entry[];
}

/** Checks that a log's files contain exactly the entries that the node reported. */
export function checkStoredLog(
  replica: ObservedReplica,
  stored: StoredEntries,
  history: GroupHistory,
  isComplete: boolean,
): void {
  const { id, log } = replica;
  const { compactedIndex, lastIndex, entries } = stored;
  if (isComplete && lastIndex !== log.lastIndex)
    throw new OracleViolation(
      "stored log",
      `the log files of node ${id} end at entry ${lastIndex}, but it reported ${log.lastIndex}`,
    );
  let hash =
    compactedIndex === 0
      ? 0
      : (log.hashAt(compactedIndex) ?? history.committedHash(compactedIndex));
  for (const entry of entries) {
    if (hash === undefined) return;
    hash = chainHash(hash, entry);
    const known = history.getHash(entry.index, entry.term);
    if (known !== hash)
      throw new OracleViolation(
        "stored log",
        `the log files of node ${id} contain an entry ${entry.index} that no node appended`,
      );
    if (isComplete && log.hashAt(entry.index) !== undefined && !log.holds(entry.index, hash))
      throw new OracleViolation(
        "stored log",
        `entry ${entry.index} in the log files of node ${id} differs from the one it reported`,
      );
  }
}
