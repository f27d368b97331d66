import type { Entry, GroupId, Index, LogStorage, RaftStatus, SnapshotStorage } from "@octopii/raft";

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

/** The dependencies of a {@link StoredHistory}. */
interface HistoryDependencies {
  readonly snapshots: SnapshotStorage;
  readonly log: LogStorage;
  /** Returns undefined until Raft has started. */
  getStatus(): RaftStatus | undefined;
}

/** The history in a node's data directory. */
export class StoredHistory implements History {
  /** The index of a snapshot that a repair has copied from another member, unknown to Raft. */
  copiedIndex: Index = 0;
  readonly #deps: HistoryDependencies;
  readonly #group: GroupId;
  readonly #maxReadBytes: number;

  constructor(deps: HistoryDependencies, group: GroupId, maxReadBytes: number) {
    this.#deps = deps;
    this.#group = group;
    this.#maxReadBytes = maxReadBytes;
  }

  get snapshotIndex(): Index {
    return Math.max(this.#deps.getStatus()?.snapshotIndex ?? 0, this.copiedIndex);
  }

  get appliedIndex(): Index {
    return this.#deps.getStatus()?.appliedIndex ?? 0;
  }

  snapshot(index: Index): AsyncIterable<Uint8Array> {
    return this.#deps.snapshots.read(this.#group, index);
  }

  read(from: Index, to: Index): Promise<readonly Entry[]> {
    return this.#deps.log.read(this.#group, from, to, this.#maxReadBytes);
  }
}
