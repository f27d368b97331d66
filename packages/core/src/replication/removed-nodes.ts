import { toDataView } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import {
  decodeConfiguration,
  decodeConfigurationChange,
  type Entry,
  listMembers,
} from "@octopii/raft";
import type { ChunkReader } from "../storage/snapshots/chunk-reader.js";

const countBytes = 4;
const recordBytes = 9;

/**
 * The nodes that were removed and not added again. This is replicated state, so a removal survives
 * restarts and log compaction, and is known to members that join later.
 */
export class RemovedNodes {
  /** Has every node that a membership entry has named. */
  readonly #isRemoved = new Map<NodeId, boolean>();

  has(id: NodeId): boolean {
    return this.#isRemoved.get(id) === true;
  }

  /** Records an applied membership entry. */
  apply({ kind, data }: Entry): void {
    if (kind === "bootstrap") {
      const configuration = decodeConfiguration(data);
      if (!configuration.accepted) return;
      // `recoverCluster` appends a second bootstrap entry, which removes all other members.
      for (const id of this.#isRemoved.keys()) this.#isRemoved.set(id, true);
      for (const id of listMembers(configuration.value)) this.#isRemoved.set(id, false);
      return;
    }
    const change = decodeConfigurationChange(data);
    if (!change.accepted) return;
    for (const { type, nodeId } of change.value.changes)
      if (type !== "updateNode") this.#isRemoved.set(nodeId, type === "removeNode");
  }

  /** Encodes `count u32`, then `id u64, isRemoved u8` for each node, little-endian. */
  encode(): Uint8Array {
    const bytes = new Uint8Array(countBytes + this.#isRemoved.size * recordBytes);
    const view = toDataView(bytes);
    view.setUint32(0, this.#isRemoved.size, true);
    let at = countBytes;
    for (const [id, isRemoved] of this.#isRemoved) {
      view.setBigUint64(at, BigInt(id), true);
      view.setUint8(at + 8, Number(isRemoved));
      at += recordBytes;
    }
    return bytes;
  }

  /**
   * Reads the output of {@link encode}. A snapshot names every node of the state that it replaces,
   * so nothing is cleared, and a removed node stays removed during the restore.
   */
  async restore(reader: ChunkReader): Promise<void> {
    const count = toDataView(await reader.expect(countBytes)).getUint32(0, true);
    for (let i = 0; i < count; i++) {
      const record = toDataView(await reader.expect(recordBytes));
      this.#isRemoved.set(Number(record.getBigUint64(0, true)), record.getUint8(8) === 1);
    }
  }
}
