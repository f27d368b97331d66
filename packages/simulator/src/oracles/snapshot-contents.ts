import type { NodeId } from "@octopii/interfaces";
import type { Index } from "@octopii/raft";
import { OracleViolation } from "./violation.js";

/** So many snapshots are remembered, the latest. */
const remembered = 100;
/** The last checksum of a snapshot's file speaks for all that is before it. */
const checksumBytes = 32;

/**
 * Replicas hold equal states, and so whatever else is replicated with them: sessions, addresses, what the cluster skips. All that is in snapshots,
 * which are equal to the byte if they are of one entry.
 */
export class SnapshotContents {
  readonly #checksums = new Map<Index, { readonly node: NodeId; readonly checksum: string }>();

  /** `node` has a snapshot of the entry at `index`, in a file that holds `bytes`. */
  written(node: NodeId, index: Index, bytes: Uint8Array): void {
    const checksum = bytes.subarray(-checksumBytes).join();
    const known = this.#checksums.get(index);
    if (known === undefined) this.#remember(index, { node, checksum });
    else if (known.checksum !== checksum)
      throw new OracleViolation(
        "equal snapshots",
        `the snapshots of entry ${index} that nodes ${known.node} and ${node} hold differ`,
      );
  }

  #remember(index: Index, known: { readonly node: NodeId; readonly checksum: string }): void {
    this.#checksums.set(index, known);
    const [oldest] = this.#checksums.keys();
    if (this.#checksums.size > remembered && oldest !== undefined) this.#checksums.delete(oldest);
  }
}
