import type { NodeId } from "@octopii/interfaces";
import type { Index, Role, Term } from "@octopii/raft";
import type { ActiveConfiguration } from "./configuration-history.ts";
import type { ObservedLog } from "./observed-log.ts";

/** A replica's state since its last restart, reconstructed from its events. */
export interface ObservedReplica {
  readonly id: NodeId;
  readonly log: ObservedLog;
  /** Its log before its latest injected data loss. A leader may still count these entries. */
  lostLog?: ObservedLog | undefined;
  role: Role;
  currentTerm: Term;
  votedFor: NodeId;
  commitIndex: Index;
  appliedIndex: Index;
  /** Index of its newest snapshot, or 0. */
  snapshotIndex: Index;
  /** The configuration that it last reported as active. */
  active: ActiveConfiguration;
}

/** Whether a replica holds an entry, or held it until an injected data loss. */
export function hasStored(
  replica: ObservedReplica | undefined,
  index: Index,
  hash: number,
): boolean {
  return replica?.log.holds(index, hash) === true || replica?.lostLog?.holds(index, hash) === true;
}
