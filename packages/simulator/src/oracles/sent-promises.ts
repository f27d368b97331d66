import type { NodeId } from "@octopii/interfaces";
import type { Entry, HardState, Index, Message, Term } from "@octopii/raft";
import { type DiskWitness, entryRecord, voteRecord } from "./disk-witness.js";
import type { ObservedReplica } from "./observed-replica.js";
import { OracleViolation } from "./violation.js";

/**
 * RULE 1 where a promise is made, whether a quorum comes to rest on it or not: no vote and no acknowledgement leaves a node before its record is on
 * the disk, and no restart takes back the term or the vote that one has told of.
 */
export class SentPromises {
  readonly #witness: DiskWitness;
  readonly #told = new Map<NodeId, { term: Term; votedFor: NodeId }>();
  /** What each replica has appended in this life of its process, and not acknowledged by its index. */
  readonly #untold = new WeakMap<ObservedReplica, Map<Index, Entry>>();

  constructor(witness: DiskWitness) {
    this.#witness = witness;
  }

  appended(replica: ObservedReplica, entry: Entry): void {
    const untold = this.#untold.get(replica);
    if (untold === undefined) this.#untold.set(replica, new Map([[entry.index, entry]]));
    else untold.set(entry.index, entry);
  }

  sent(replica: ObservedReplica, message: Message): void {
    switch (message.type) {
      case "RequestVote":
        return this.#tell(replica, message.term, replica.id);
      case "RequestVoteResponse":
        return this.#tell(replica, message.term, message.granted ? message.to : 0);
      case "AppendEntriesResponse":
        if (!message.rejected) this.#acknowledge(replica, message.term, message.index);
        return this.#tell(replica, message.term, 0);
      default:
        return;
    }
  }

  wokeUp(id: NodeId, { currentTerm, votedFor }: HardState): void {
    const told = this.#told.get(id);
    if (told === undefined || currentTerm > told.term) return;
    if (currentTerm < told.term)
      throw new OracleViolation(
        "term",
        `node ${id} told of term ${told.term} and woke up in term ${currentTerm}`,
      );
    if (told.votedFor !== 0 && votedFor !== told.votedFor)
      throw new OracleViolation(
        "vote",
        `node ${id} woke up without the vote that it sent for node ${told.votedFor} in term ${told.term}`,
      );
  }

  #tell({ id, currentTerm }: ObservedReplica, term: Term, votedFor: NodeId): void {
    const told = this.#told.get(id);
    const isNews =
      told === undefined ||
      term > told.term ||
      (term === told.term && votedFor !== 0 && votedFor !== told.votedFor);
    if (!isNews) return;
    this.#told.set(id, { term, votedFor });
    // Of hard states that wait for one write, only the last is written.
    if (votedFor === 0 || currentTerm > term || this.#witness.holds(id, voteRecord(term, votedFor)))
      return;
    throw new OracleViolation(
      "durable before promised",
      `node ${id} sent its vote in term ${term}, which is not on its disk yet`,
    );
  }

  #acknowledge(replica: ObservedReplica, term: Term, index: Index): void {
    const { id, currentTerm, log, snapshotIndex } = replica;
    const untold = this.#untold.get(replica);
    const entry = untold?.get(index);
    // A later leader's entries may have taken its place while the answer waited, or a snapshot, be it its own, at any time.
    if (entry === undefined || currentTerm > term || Math.max(log.base, snapshotIndex) >= index)
      return;
    untold?.delete(index);
    if (this.#witness.holds(id, entryRecord(entry), index)) return;
    throw new OracleViolation(
      "durable before promised",
      `node ${id} acknowledged entry ${index}, which is not on its disk yet`,
    );
  }
}
