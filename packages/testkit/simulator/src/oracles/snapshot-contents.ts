import type { NodeId } from "@octopii/interfaces";
import type { Index } from "@octopii/raft";
import { OracleViolation } from "./violation.ts";

/** Number of recent snapshots to keep checksums for. */
const maxRemembered = 100;
/** The trailing checksum of a snapshot file covers the whole file. */
const checksumBytes = 32;

/**
 * Checks that snapshots of the same index are byte-identical. This also covers the replicated state
 * outside the state machine: sessions, member addresses and skipped entries.
 */
export class SnapshotContents {
  readonly #checksums = new Map<Index, { readonly node: NodeId; readonly checksum: string }>();

  /** Records that `node` has a snapshot file of `index` with these bytes. */
  written(node: NodeId, index: Index, bytes: Uint8Array): void {
    const checksum = bytes.subarray(-checksumBytes).join();
    const known = this.#checksums.get(index);
    if (known === undefined) this.#remember(index, { node, checksum });
    else if (known.checksum !== checksum)
      throw new OracleViolation(
        "equal snapshots",
        `the snapshots of entry ${index} on nodes ${known.node} and ${node} differ`,
      );
  }

  #remember(index: Index, known: { readonly node: NodeId; readonly checksum: string }): void {
    this.#checksums.set(index, known);
    const [oldest] = this.#checksums.keys();
    if (this.#checksums.size > maxRemembered && oldest !== undefined)
      this.#checksums.delete(oldest);
  }
}
