import { type RaftNodeOptions, raftDefaults } from "@octopii/raft";
import { walrusDefaults } from "@octopii/walrus";

/** A generous bound on the size of a WAL record beyond the entry's data. */
const recordOverheadBytes = 64 * 1024;
/** The highest values that Walrus accepts. */
const highest = { maxRecordBytes: 1024 ** 3, maxQueuedBytes: 2 * 1024 ** 3 };

/**
 * The most data that a node puts in a Raft frame of several entries. It is well below the lowest
 * `maxRecordBytes`, so every member accepts such a frame, whatever its own options are.
 */
export const maxSharedFrameBytes: number = walrusDefaults.maxRecordBytes / 2;

/** The sizes of writes that a WAL accepts. */
export interface LogLimits {
  readonly maxRecordBytes: number;
  readonly maxQueuedBytes: number;
}

/**
 * Sizes the WAL's limits to hold everything Raft may have in flight, because a rejected append
 * stops the node.
 */
export function getLogLimits({
  maxEntryBytes = raftDefaults.maxEntryBytes,
  maxUncommittedBytes = Math.max(raftDefaults.maxUncommittedBytes, maxEntryBytes),
  maxInflightBytes = raftDefaults.maxInflightBytes,
  maxAppendBytes = raftDefaults.maxAppendBytes,
}: RaftNodeOptions): LogLimits {
  const maxRecordBytes = Math.min(
    highest.maxRecordBytes,
    Math.max(walrusDefaults.maxRecordBytes, maxEntryBytes + recordOverheadBytes),
  );
  // The worst case as a leader or as a follower.
  const inFlightBytes = Math.max(maxUncommittedBytes, maxInflightBytes + maxAppendBytes);
  const queuedBytes = Math.max(walrusDefaults.maxQueuedBytes, inFlightBytes + maxRecordBytes);
  return { maxRecordBytes, maxQueuedBytes: Math.min(highest.maxQueuedBytes, queuedBytes) };
}
