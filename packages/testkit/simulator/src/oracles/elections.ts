import type { NodeId } from "@octopii/interfaces";
import type { Configuration, Role, Term, TraceEvent } from "@octopii/raft";
import { show } from "./configuration-history.ts";
import type { GroupHistory } from "./group-history.ts";
import type { ObservedReplica } from "./observed-replica.ts";
import { isQuorum } from "./quorum.ts";
import { OracleViolation } from "./violation.ts";

type VoteEvent = TraceEvent & { readonly type: "vote" };

interface Election {
  /** Maps each voter to its candidate in this term. */
  readonly votes: Map<NodeId, NodeId>;
  leader: NodeId;
  /** The leader's configuration when it won. */
  configuration: Configuration | null;
}

/** Records and checks the votes and winners of a group's elections. */
export class Elections {
  readonly #history: GroupHistory;
  readonly #elections = new Map<Term, Election>();

  constructor(history: GroupHistory) {
    this.#history = history;
  }

  /** Returns the leader of `term`, or 0 if there is none. */
  getLeader(term: Term): NodeId {
    return this.#elections.get(term)?.leader ?? 0;
  }

  /** Maps each voter to its candidate in `term`. */
  votesIn(term: Term): ReadonlyMap<NodeId, NodeId> {
    return this.#getElection(term).votes;
  }

  /** Returns the latest term that `node` has led, or 0. */
  latestTermLedBy(node: NodeId): Term {
    let latest = 0;
    for (const [term, { leader }] of this.#elections)
      if (leader === node && term > latest) latest = term;
    return latest;
  }

  role(replica: ObservedReplica, role: Role, term: Term, leaderId: NodeId): void {
    if (term < replica.currentTerm)
      throw new OracleViolation(
        "term",
        `node ${replica.id} went back from term ${replica.currentTerm} to ${term}`,
      );
    if (term > replica.currentTerm) replica.votedFor = 0;
    replica.role = role;
    replica.currentTerm = term;
    if (role === "candidate") {
      this.campaign(replica);
      this.#vote(replica, term, replica.id);
    }
    if (role === "leader") this.#won(replica);
    this.followed(replica, term, leaderId);
  }

  /**
   * A node that knows of a committed membership change must apply it before campaigning, or it
   * would count an outdated quorum (invariant: membership takes effect when applied).
   */
  campaign({ id, commitIndex, active }: ObservedReplica): void {
    const { index } = this.#history.configurations.at(commitIndex);
    if (index > active.index)
      throw new OracleViolation(
        "campaign",
        `node ${id} campaigned with the configuration of index ${active.index}, although it knows that the change at ${index} is committed`,
      );
  }

  ballot(
    replica: ObservedReplica,
    { ballot, granted, term, candidate, lastLogIndex, lastLogTerm }: VoteEvent,
  ): void {
    if (!granted) return;
    const { id, log } = replica;
    const isUpToDate =
      lastLogTerm > log.lastTerm || (lastLogTerm === log.lastTerm && lastLogIndex >= log.lastIndex);
    if (!isUpToDate)
      throw new OracleViolation(
        "vote",
        `node ${id}, whose log ends at ${log.lastIndex} of term ${log.lastTerm}, voted for node ${candidate}, whose log ends at ${lastLogIndex} of term ${lastLogTerm}`,
      );
    if (ballot === "vote") this.#vote(replica, term, candidate);
  }

  /** Records a vote and checks that it is the voter's only one in `term`. */
  #vote(voter: ObservedReplica, term: Term, candidate: NodeId): void {
    if (term < voter.currentTerm)
      throw new OracleViolation(
        "term",
        `node ${voter.id} voted in term ${term} after term ${voter.currentTerm}`,
      );
    if (term === voter.currentTerm && voter.votedFor !== 0 && voter.votedFor !== candidate)
      throw new OracleViolation(
        "vote",
        `node ${voter.id} voted for ${voter.votedFor} and ${candidate} in term ${term}`,
      );
    voter.currentTerm = term;
    voter.votedFor = candidate;
    const { votes, leader } = this.#getElection(term);
    // Until it notices a data loss, a node may campaign in a term that has already been decided.
    if (voter.lostLog === undefined || leader === 0) votes.set(voter.id, candidate);
  }

  /** Election safety and leader completeness. Source: Raft figure 3, §5.4. */
  #won(replica: ObservedReplica): void {
    const { id, currentTerm: term, log } = replica;
    const { configuration } = replica.active;
    const election = this.#getElection(term);
    if (election.leader !== 0 && election.leader !== id)
      throw new OracleViolation(
        "election safety",
        `nodes ${election.leader} and ${id} both lead term ${term}`,
      );
    election.leader = id;
    election.configuration = configuration;
    this.#checkQuorum(term, election);
    // Ignore commits of later terms: a paused candidate may win its old election much later.
    const index = this.#history.committedBefore(term);
    if (!log.holds(index, this.#history.committedHash(index) as number))
      throw new OracleViolation(
        "leader completeness",
        `node ${id} leads term ${term} without the committed entry ${index}`,
      );
  }

  /** Checks that the leader that `replica` follows has won `term`. */
  followed(replica: ObservedReplica, term: Term, leader: NodeId): void {
    if (leader !== 0 && this.getLeader(term) !== leader)
      throw new OracleViolation(
        "election safety",
        `node ${replica.id} follows node ${leader} in term ${term}, which has not won that election`,
      );
  }

  /**
   * Checks a node's hard state after a restart. A vote that was never sent may be lost, but the
   * remaining votes must still be a quorum.
   * @param before - the replica as it was when its process died.
   */
  restarted(before: ObservedReplica, currentTerm: Term, votedFor: NodeId): void {
    const { id } = before;
    if (currentTerm < before.currentTerm && this.getLeader(before.currentTerm) === id)
      throw new OracleViolation(
        "term",
        `node ${id} led term ${before.currentTerm} but restarted in term ${currentTerm}`,
      );
    for (let term = currentTerm; term <= before.currentTerm; term++) {
      const election = this.#elections.get(term);
      if (election === undefined || (term === currentTerm && election.votes.get(id) === votedFor))
        continue;
      if (election.votes.delete(id) && election.leader !== 0) this.#checkQuorum(term, election);
    }
  }

  #checkQuorum(term: Term, { votes, leader, configuration }: Election): void {
    if (configuration === null || isQuorum(configuration, (voter) => votes.get(voter) === leader))
      return;
    const given = [...votes]
      .filter(([, candidate]) => candidate === leader)
      .map(([voter]) => voter);
    const what = `the votes of ${given.join(", ")} are not a quorum of ${show(configuration)}`;
    throw new OracleViolation("election quorum", `node ${leader} leads term ${term}, but ${what}`);
  }

  #getElection(term: Term): Election {
    return this.#elections.getOrInsertComputed(term, () => ({
      votes: new Map(),
      leader: 0,
      configuration: null,
    }));
  }
}
