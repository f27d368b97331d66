import type { Entry, Index } from "@octopii/raft";

/** What a node keeps of the past, from which a replica can be built anew. */
export interface History {
  /** The newest snapshot; 0 for none. */
  readonly snapshotIndex: Index;
  snapshot(index: Index): AsyncIterable<Uint8Array>;
  /** Entries in `[from, to]`, at least one; none if `from` was compacted away. */
  read(from: Index, to: Index): Promise<readonly Entry[]>;
}
