import type { Entry, Index } from "@octopii/raft";

/** The snapshot and log from which a replica's state can be rebuilt. */
export interface History {
  /** The index of the newest snapshot; 0 if there is none. */
  readonly snapshotIndex: Index;
  snapshot(index: Index): AsyncIterable<Uint8Array>;
  /** Reads at least one entry of `[from, to]`, or none if `from` has been compacted. */
  read(from: Index, to: Index): Promise<readonly Entry[]>;
}
