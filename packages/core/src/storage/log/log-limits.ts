import { type RaftNodeOptions, raftCoreDefaults } from "@octopii/raft";
import { type WalrusOptions, walrusDefaults } from "@octopii/walrus";

/** What an entry takes in a record besides its bytes: more than enough. */
const roomBytes = 64 * 1024;
/** The most that the log can be set to. */
const highest = { maxRecordBytes: 1024 ** 3, maxQueuedBytes: 2 * 1024 ** 3 };

/** The log must take whatever Raft may have on its way to it: a refusal there stops the node for good. */
export function logLimits(
  maxEntryBytes: number,
  {
    maxUncommittedBytes = raftCoreDefaults.maxUncommittedBytes,
    maxInflightBytes = raftCoreDefaults.maxInflightBytes,
    maxAppendBytes = raftCoreDefaults.maxAppendBytes,
  }: RaftNodeOptions,
): Required<Pick<WalrusOptions, "maxRecordBytes" | "maxQueuedBytes">> {
  const maxRecordBytes = Math.min(
    highest.maxRecordBytes,
    Math.max(walrusDefaults.maxRecordBytes, maxEntryBytes + roomBytes),
  );
  // As a leader, and as a follower.
  const underWayBytes = Math.max(maxUncommittedBytes, maxInflightBytes + maxAppendBytes);
  const queuedBytes = Math.max(walrusDefaults.maxQueuedBytes, underWayBytes + maxRecordBytes);
  return { maxRecordBytes, maxQueuedBytes: Math.min(highest.maxQueuedBytes, queuedBytes) };
}
