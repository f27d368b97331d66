import type { NodeId } from "@octopii/interfaces";
import type { Entry, Index, Term } from "@octopii/raft";
import { type DiskWitness, entryRecord, voteRecord } from "./disk-witness.js";
import type { ObservedReplica } from "./observed-replica.js";
import { isQuorum } from "./quorum.js";
import { OracleViolation } from "./violation.js";

/** Of so many entries, one is looked for on the disk of whoever applies it: to search costs, and who is early is so again and again. */
const appliedSampling = 8;

/**
 * RULE 1, durable before promised: at the moment when a leader counts acknowledgements as a commit, or votes as its election, the records that
 * they promised are on a quorum of disks. Sees what a restart may never show: that promises were early, and the power did not fail.
 */
export class DurablePromises {
  readonly #witness: DiskWitness;
  readonly #replicas: ReadonlyMap<NodeId, ObservedReplica>;
  /** What leaders have appended and none has committed, by index and term. */
  readonly #open = new Map<Index, Map<Term, Entry>>();
  /** The last of the sampled entries that each replica has appended in this life of its process. */
  readonly #newest = new WeakMap<ObservedReplica, Entry>();
  #committed: Index = 0;

  constructor(witness: DiskWitness, replicas: ReadonlyMap<NodeId, ObservedReplica>) {
    this.#witness = witness;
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

  /** `leader` has counted a commit of `index`. */
  committed({ id, log, taken }: ObservedReplica, index: Index): void {
    const term = log.termAt(index);
    const entry = term === undefined ? undefined : this.#open.get(index)?.get(term);
    for (; this.#committed < index; this.#committed++) this.#open.delete(this.#committed + 1);
    if (entry === undefined) return;
    const record = entryRecord(entry);
    const holds = (voter: NodeId): boolean => {
      const held = this.#replicas.get(voter)?.log;
      if (held === undefined) return false;
      // The disk of whoever never had the entry need not be searched for it.
      return (
        held.base >= index ||
        (held.termAt(index) === term && this.#witness.holds(voter, record, index))
      );
    };
    if (isQuorum(taken.configuration, holds)) return;
    throw new OracleViolation(
      "durable before promised",
      `node ${id} committed entry ${index}, which is not on the disks of a quorum yet`,
    );
  }

  /** A state is never ahead of the log on its own disk: a snapshot of it would belong to no log after a power failure. */
  applied(replica: ObservedReplica, { index, term }: Entry): void {
    const entry = index % appliedSampling === 0 ? this.#newest.get(replica) : undefined;
    // A snapshot may have taken the place of the log while this was being applied.
    if (entry?.index !== index || entry.term !== term || replica.log.base >= index) return;
    if (this.#witness.holds(replica.id, entryRecord(entry), index)) return;
    throw new OracleViolation(
      "durable before applied",
      `node ${replica.id} applied entry ${index}, which is not on its own disk yet`,
    );
  }

  /** `leader` has won its election. @param votes - for whom each has voted in it. */
  elected(
    { id, currentTerm: term, taken }: ObservedReplica,
    votes: ReadonlyMap<NodeId, NodeId>,
  ): void {
    const record = voteRecord(term, id);
    // Who is in a later term by now need not have kept an old vote.
    const holds = (voter: NodeId): boolean =>
      (this.#replicas.get(voter)?.currentTerm ?? 0) > term || this.#witness.holds(voter, record);
    if (isQuorum(taken.configuration, (voter) => votes.get(voter) === id && holds(voter))) return;
    throw new OracleViolation(
      "durable before promised",
      `node ${id} leads term ${term} by votes that are not on the disks of a quorum yet`,
    );
  }
}
