import type { NodeId } from "@octopii/interfaces";
import type { Entry, HardState, Index, Message, Term } from "@octopii/raft";
import { type DiskInspector, entryRecord, voteRecord } from "./disk-inspector.ts";
import type { ObservedReplica } from "./observed-replica.ts";
import { OracleViolation } from "./violation.ts";

/**
 * Checks each vote and acknowledgement when it is sent, whether or not a quorum needs it
 * (invariant: persist before acknowledging). Its record must be on the sender's disk, and a restart
 * must not lose a term or vote that was sent.
 */
export class SentMessageChecker {
  readonly #inspector: DiskInspector;
  readonly #lastSent = new Map<NodeId, { term: Term; votedFor: NodeId }>();
  /**
   * Entries that each replica has appended since its restart and not yet acknowledged, by index.
   */
  readonly #unacknowledged = new WeakMap<ObservedReplica, Map<Index, Entry>>();

  constructor(inspector: DiskInspector) {
    this.#inspector = inspector;
  }

  appended(replica: ObservedReplica, entry: Entry): void {
    const unacknowledged = this.#unacknowledged.get(replica);
    if (unacknowledged === undefined)
      this.#unacknowledged.set(replica, new Map([[entry.index, entry]]));
    else unacknowledged.set(entry.index, entry);
  }

  sent(replica: ObservedReplica, message: Message): void {
    switch (message.type) {
      case "RequestVote":
        return this.#checkHardState(replica, message.term, replica.id);
      case "RequestVoteResponse":
        return this.#checkHardState(replica, message.term, message.granted ? message.to : 0);
      case "AppendEntriesResponse":
        if (!message.rejected) this.#acknowledge(replica, message.term, message.index);
        return this.#checkHardState(replica, message.term, 0);
      default:
        return;
    }
  }

  restarted(id: NodeId, { currentTerm, votedFor }: HardState): void {
    const lastSent = this.#lastSent.get(id);
    if (lastSent === undefined || currentTerm > lastSent.term) return;
    if (currentTerm < lastSent.term)
      throw new OracleViolation(
        "term",
        `node ${id} sent term ${lastSent.term} but restarted in term ${currentTerm}`,
      );
    if (lastSent.votedFor !== 0 && votedFor !== lastSent.votedFor)
      throw new OracleViolation(
        "vote",
        `node ${id} restarted without the vote that it sent for node ${lastSent.votedFor} in term ${lastSent.term}`,
      );
  }

  #checkHardState({ id, currentTerm }: ObservedReplica, term: Term, votedFor: NodeId): void {
    const lastSent = this.#lastSent.get(id);
    const isNew =
      lastSent === undefined ||
      term > lastSent.term ||
      (term === lastSent.term && votedFor !== 0 && votedFor !== lastSent.votedFor);
    if (!isNew) return;
    this.#lastSent.set(id, { term, votedFor });
    // If several hard states wait for the same write, only the last one is written.
    if (
      votedFor === 0 ||
      currentTerm > term ||
      this.#inspector.holds(id, voteRecord(term, votedFor))
    )
      return;
    throw new OracleViolation(
      "persist before acknowledging",
      `node ${id} sent its vote in term ${term} before it was on disk`,
    );
  }

  #acknowledge(replica: ObservedReplica, term: Term, index: Index): void {
    const { id, currentTerm, log, snapshotIndex } = replica;
    const unacknowledged = this.#unacknowledged.get(replica);
    const entry = unacknowledged?.get(index);
    // While the response was waiting, a later leader or a snapshot (even the node's own) may have
    // replaced the entry.
    if (entry === undefined || currentTerm > term || Math.max(log.base, snapshotIndex) >= index)
      return;
    unacknowledged?.delete(index);
    if (this.#inspector.holds(id, entryRecord(entry), index)) return;
    throw new OracleViolation(
      "persist before acknowledging",
      `node ${id} acknowledged entry ${index} before it was on disk`,
    );
  }
}
