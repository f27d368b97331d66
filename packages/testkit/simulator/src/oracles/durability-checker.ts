import type { NodeId } from "@octopii/interfaces";
import type { Entry, Index, Term } from "@octopii/raft";
import { type DiskInspector, entryRecord, voteRecord } from "./disk-inspector.ts";
import type { ObservedReplica } from "./observed-replica.ts";
import { isQuorum } from "./quorum.ts";
import { OracleViolation } from "./violation.ts";

/**
 * Only every eighth applied entry is looked up on disk. The search is expensive, and a node that
 * applies too early does so repeatedly.
 */
const appliedSampling = 8;

/**
 * Checks that when a leader commits an entry or wins an election, the entry or the votes are on a
 * quorum of disks (invariant: persist before acknowledging). This finds early acknowledgements even
 * if no power failure exposes them.
 */
export class DurabilityChecker {
  readonly #inspector: DiskInspector;
  readonly #replicas: ReadonlyMap<NodeId, ObservedReplica>;
  /** Appended but uncommitted entries, by index and term. */
  readonly #open = new Map<Index, Map<Term, Entry>>();
  /** The last sampled entry that each replica has appended since its restart. */
  readonly #newest = new WeakMap<ObservedReplica, Entry>();
  #committed: Index = 0;

  constructor(inspector: DiskInspector, replicas: ReadonlyMap<NodeId, ObservedReplica>) {
    this.#inspector = inspector;
    this.#replicas = replicas;
  }

  appended(replica: ObservedReplica, entry: Entry): void {
    const { index, term } = entry;
    if (index % appliedSampling === 0) this.#newest.set(replica, entry);
    if (index <= this.#committed) return;
    const byTerm = this.#open.get(index);
    if (byTerm === undefined) this.#open.set(index, new Map([[term, entry]]));
    else byTerm.set(term, entry);
  }

  /** Called when a leader commits `index`. */
  committed({ id, log, active }: ObservedReplica, index: Index): void {
    const term = log.termAt(index);
    const entry = term === undefined ? undefined : this.#open.get(index)?.get(term);
    for (; this.#committed < index; this.#committed++) this.#open.delete(this.#committed + 1);
    if (entry === undefined) return;
    const record = entryRecord(entry);
    const holds = (voter: NodeId): boolean => {
      const { log: held, lostLog } = this.#replicas.get(voter) ?? {};
      if (held === undefined) return false;
      if (lostLog !== undefined) return true;
      // Skip the disk search for nodes that never appended the entry.
      return (
        held.base >= index ||
        (held.termAt(index) === term && this.#inspector.holds(voter, record, index))
      );
    };
    if (isQuorum(active.configuration, holds)) return;
    throw new OracleViolation(
      "persist before acknowledging",
      `node ${id} committed entry ${index} before it was on a quorum of disks`,
    );
  }

  /**
   * Checks that the applied state is not ahead of the node's durable log. Otherwise a snapshot of
   * it would not match the log after a power failure.
   */
  applied(replica: ObservedReplica, { index, term }: Entry): void {
    const entry = index % appliedSampling === 0 ? this.#newest.get(replica) : undefined;
    // A snapshot may have replaced the log while this entry was being applied.
    if (entry?.index !== index || entry.term !== term || replica.log.base >= index) return;
    if (this.#inspector.holds(replica.id, entryRecord(entry), index)) return;
    throw new OracleViolation(
      "persist before applying",
      `node ${replica.id} applied entry ${index} before it was on its own disk`,
    );
  }

  /**
   * Called when a node wins an election.
   * @param votes - maps each voter to its candidate.
   */
  elected(
    { id, currentTerm: term, active }: ObservedReplica,
    votes: ReadonlyMap<NodeId, NodeId>,
  ): void {
    const record = voteRecord(term, id);
    // A voter that has moved to a later term need not keep its old vote.
    const holds = (voter: NodeId): boolean =>
      (this.#replicas.get(voter)?.currentTerm ?? 0) > term || this.#inspector.holds(voter, record);
    if (isQuorum(active.configuration, (voter) => votes.get(voter) === id && holds(voter))) return;
    throw new OracleViolation(
      "persist before acknowledging",
      `node ${id} won term ${term} before the votes were on a quorum of disks`,
    );
  }
}
