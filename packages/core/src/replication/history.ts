import type { Entry, Index, LogStorage, RaftStatus, SnapshotStorage } from "@octopii/raft";
import { memberGroup } from "@octopii/raft-server/internal";

/** The snapshot and log from which a replica's state can be rebuilt. */
export interface History {
  /** The index of the newest snapshot; 0 if there is none. */
  readonly snapshotIndex: Index;
  /** The last index that Raft counts as applied. */
  readonly appliedIndex: Index;
  snapshot(index: Index): AsyncIterable<Uint8Array>;
  /** Reads at least one entry of `[from, to]`, or none if `from` has been compacted. */
  read(from: Index, to: Index): Promise<readonly Entry[]>;
}

/** The history in a node's data directory. */
export interface StoredHistory extends History {
  /** The index of a snapshot that a repair has copied from another member, unknown to Raft. */
  copiedIndex: Index;
}

/** @param getStatus - Returns undefined until Raft has started. */
export function createHistory(
  snapshots: SnapshotStorage,
  log: Pick<LogStorage, "read">,
  maxReadBytes: number,
  getStatus: () => RaftStatus | undefined,
): StoredHistory {
  return {
    copiedIndex: 0,
    get snapshotIndex() {
      return Math.max(getStatus()?.snapshotIndex ?? 0, this.copiedIndex);
    },
    get appliedIndex() {
      return getStatus()?.appliedIndex ?? 0;
    },
    snapshot: (index) => snapshots.read(memberGroup, index),
    read: (from, to) => log.read(memberGroup, from, to, maxReadBytes),
  };
}
