import type { NodeId } from "@octopii/interfaces";
import type { Configuration } from "./configuration/configuration.ts";

/** Raft's logical clock: a safe integer, 0 before the first election. Source: Raft §5.1. */
export type Term = number;

/** A position in the log: a safe integer; the first entry has index 1. */
export type Index = number;

/**
 * Identifies a Raft group among those sharing a node's storage and network. A safe integer; 0 if
 * there is only one group.
 */
export type GroupId = number;

/**
 * The purpose of an entry.
 *
 * - `command`: an application command.
 * - `noop`: appended by a new leader to commit the entries of earlier terms (Raft §8).
 * - `configuration`: a membership change, encoded by `encodeConfigurationChange`.
 * - `bootstrap`: the first entry of a group, instead of a noop. It holds the initial configuration
 *   (`encodeConfiguration`) so that joining nodes learn it from the log. `recoverGroup` also
 *   appends one.
 */
export type EntryKind = "command" | "noop" | "configuration" | "bootstrap";

/** One entry of the replicated log. The entry and its bytes are immutable. */
export interface Entry {
  readonly index: Index;
  /** The term in which the leader created it. */
  readonly term: Term;
  readonly kind: EntryKind;
  /** Shared with the log. Never modify these bytes, even after `apply` has returned. */
  readonly data: Uint8Array;
}

/** An entry that the leader of its term has committed. See `RaftNode.lastCommit`. */
export type Commit = Pick<Entry, "index" | "term">;

/** Approximate memory overhead per entry, so that small entries count towards byte limits. */
export const entryMemoryBytes = 256;

/** Upper bound of the wire overhead per entry. */
export const entryWireBytes = 16;

/**
 * State that must be on stable storage before a node responds in a term. Source: Raft figure 2,
 * "persistent state".
 */
export interface HardState {
  readonly currentTerm: Term;
  /** The candidate that this node voted for in `currentTerm`; 0 for none. */
  readonly votedFor: NodeId;
  /**
   * The last known commit index. It may lag, because it normally waits for the next write. Storage
   * must still persist it like the other fields. A node syncs it before applying a membership
   * change, or a restart could revert to a configuration whose members have been shut down.
   */
  readonly commitIndex: Index;
  /**
   * Set on a node that joined with empty storage. The node does not vote until its commit index
   * reaches this value, even if an older configuration lists it as a voter. Default 0: no
   * restriction. A node that has lost acknowledged entries stores an index that no log reaches,
   * until it has recovered. So does a node whose log has diverged, permanently.
   */
  readonly nonVotingUntilIndex?: Index;
}

/**
 * The value of {@link HardState.nonVotingUntilIndex} while a node is recovering from data loss.
 * A node that starts with it votes only after `bootstrap()` or a repair by the leader.
 */
export const recoveringIndex: Index = Number.MAX_SAFE_INTEGER - 1;

/** The value of {@link HardState.nonVotingUntilIndex} once a node's committed log has diverged. */
export const divergedIndex: Index = Number.MAX_SAFE_INTEGER - 2;

/** A node's current role. Source: Raft §5.1; preCandidate: thesis §9.6. */
export type Role = "follower" | "preCandidate" | "candidate" | "leader";

/** Consecutive entries of one term, from `firstIndex` up to the next run. */
export interface TermRun {
  readonly firstIndex: Index;
  readonly term: Term;
}

/**
 * Describes a snapshot of the state after the entry at `index`. The data never passes through the
 * core.
 */
export interface SnapshotMetadata {
  readonly index: Index;
  readonly term: Term;
  /** The configuration as of `index`. */
  readonly configuration: Configuration;
}

/** A component that can hang while the node still sends heartbeats. */
export type StallingPart = "storage" | "stateMachine";
