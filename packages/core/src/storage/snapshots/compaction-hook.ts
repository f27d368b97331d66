import type { SnapshotStorage } from "@octopii/raft";

/**
 * Wraps snapshot storage to report log compaction. Raft calls `removeBelow` once the log before a
 * snapshot has been durably removed.
 * @param compacted - Called with the snapshot's index. A throw stops the node.
 */
export function withCompactionHook(
  storage: SnapshotStorage,
  compacted: (index: number) => void | Promise<void>,
): SnapshotStorage {
  return {
    create: (group, metadata) => storage.create(group, metadata),
    list: (group) => storage.list(group),
    read: (group, index) => storage.read(group, index),
    async removeBelow(group, index) {
      await storage.removeBelow(group, index);
      await compacted(index);
    },
  };
}
