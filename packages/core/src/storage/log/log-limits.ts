import { type RaftNodeOptions, raftDefaults } from "@octopii/raft";
import { type WalrusOptions, walrusDefaults } from "@octopii/walrus";

/** A generous bound on the size of a WAL record beyond the entry's data. */
const recordOverheadBytes = 64 * 1024;
/** The highest values that Walrus accepts. */
const highest = { maxRecordBytes: 1024 ** 3, maxQueuedBytes: 2 * 1024 ** 3 };

/**
 * Sizes the WAL's limits to hold everything Raft may have in flight, because a rejected append
 * stops the node.
 */
export function getLogLimits(
  maxEntryBytes: number,
  {
    maxUncommittedBytes = raftDefaults.maxUncommittedBytes,
    maxInflightBytes = raftDefaults.maxInflightBytes,
    maxAppendBytes = raftDefaults.maxAppendBytes,
  }: RaftNodeOptions,
): Required<Pick<WalrusOptions, "maxRecordBytes" | "maxQueuedBytes">> {
  const maxRecordBytes = Math.min(
    highest.maxRecordBytes,
    Math.max(walrusDefaults.maxRecordBytes, maxEntryBytes + recordOverheadBytes),
  );
  // The worst case as a leader or as a follower.
  const inFlightBytes = Math.max(maxUncommittedBytes, maxInflightBytes + maxAppendBytes);
  const queuedBytes = Math.max(walrusDefaults.maxQueuedBytes, inFlightBytes + maxRecordBytes);
  return { maxRecordBytes, maxQueuedBytes: Math.min(highest.maxQueuedBytes, queuedBytes) };
}
