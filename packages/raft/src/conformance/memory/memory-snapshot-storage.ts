import type { NodeId } from "@octopii/interfaces";
import type { SnapshotStorage, SnapshotWriter } from "../../interfaces.ts";
import type { GroupId, Index, SnapshotMetadata } from "../../types.ts";

/** An in-memory {@link SnapshotStorage} that can simulate power loss and corruption. */
export interface MemorySnapshotStorage extends SnapshotStorage {
  /**
   * Simulates a power failure, losing uncommitted snapshots.
   * @returns the reopened storage. This one can no longer commit.
   */
  crash(): MemorySnapshotStorage;
  /** Corrupts a complete snapshot so that reading it fails. */
  corrupt(group: GroupId, index: Index): void;
}

interface StoredSnapshot {
  readonly metadata: SnapshotMetadata;
  readonly chunks: readonly Uint8Array[];
  isCorrupt: boolean;
}

/** Complete snapshots by group and index. They survive a crash. */
type Disk = Map<GroupId, Map<Index, StoredSnapshot>>;

class MemorySnapshots implements MemorySnapshotStorage {
  readonly #disk: Disk;
  readonly #initialVoters: Map<GroupId, readonly NodeId[]>;
  #crashed = false;

  constructor(disk: Disk, initialVoters: Map<GroupId, readonly NodeId[]>) {
    this.#disk = disk;
    this.#initialVoters = initialVoters;
  }

  /** Records only the voters. `openRaftNode()` already refuses a second user of this object. */
  async claim(
    group: GroupId,
    _id: NodeId,
    initialVoters?: readonly NodeId[],
  ): Promise<readonly NodeId[] | null> {
    const recorded = this.#initialVoters.get(group) ?? null;
    if (initialVoters !== undefined) this.#initialVoters.set(group, [...initialVoters]);
    return recorded;
  }

  async list(group: GroupId): Promise<readonly SnapshotMetadata[]> {
    const stored = [...this.#getGroup(group).values()];
    return stored.map(({ metadata }) => metadata).sort((a, b) => a.index - b.index);
  }

  async create(group: GroupId, metadata: SnapshotMetadata): Promise<SnapshotWriter> {
    const chunks: Uint8Array[] = [];
    let isOver = false;
    return {
      write: async (chunk) => {
        // Copy the chunk, because the caller may reuse it once this resolves.
        if (!isOver) chunks.push(new Uint8Array(chunk));
      },
      commit: async () => {
        if (isOver || this.#crashed)
          throw new Error(`The snapshot at index ${metadata.index} was aborted.`);
        isOver = true;
        this.#getGroup(group).set(metadata.index, { metadata, chunks, isCorrupt: false });
      },
      abort: async () => {
        isOver = true;
      },
    };
  }

  async *read(group: GroupId, index: Index): AsyncGenerator<Uint8Array, void, void> {
    // This reference keeps the snapshot readable if it is removed or replaced.
    const stored = this.#getGroup(group).get(index);
    if (stored === undefined) throw new Error(`Group ${group} has no snapshot at index ${index}.`);
    for (const chunk of stored.chunks) {
      if (stored.isCorrupt) break;
      yield new Uint8Array(chunk);
    }
    if (stored.isCorrupt)
      throw new Error(`The snapshot at index ${index} of group ${group} is corrupt.`);
  }

  async removeBelow(group: GroupId, index: Index): Promise<void> {
    const stored = this.#getGroup(group);
    for (const at of [...stored.keys()]) if (at < index) stored.delete(at);
  }

  crash(): MemorySnapshotStorage {
    this.#crashed = true;
    return new MemorySnapshots(this.#disk, this.#initialVoters);
  }

  corrupt(group: GroupId, index: Index): void {
    const stored = this.#getGroup(group).get(index);
    if (stored !== undefined) stored.isCorrupt = true;
  }

  #getGroup(group: GroupId): Map<Index, StoredSnapshot> {
    return this.#disk.getOrInsertComputed(group, () => new Map());
  }
}

/** Creates an empty in-memory snapshot storage. */
export function createMemorySnapshotStorage(): MemorySnapshotStorage {
  return new MemorySnapshots(new Map(), new Map());
}
