import type { NodeId } from "@octopii/interfaces";
import type { Index, Message, Term } from "@octopii/raft";
import type { ConfigurationHistory } from "./configuration-history.ts";
import type { ObservedReplica } from "./observed-replica.ts";
import { isQuorum } from "./quorum.ts";
import { OracleViolation } from "./violation.ts";

interface ForwardedRead {
  /** The last round that the leader had begun when the follower sent the read. */
  readonly round: number;
  /** The index of the leader's configuration at that time. */
  readonly configurationIndex: Index;
}

interface TermRounds {
  begun: number;
  /** The highest round that each follower has echoed. */
  readonly echoed: Map<NodeId, number>;
  /** By follower and request ID. Null for a read that a lease may serve. */
  readonly reads: Map<string, ForwardedRead | null>;
}

/**
 * Checks that a leader responds to a follower's read only after a quorum has echoed a round that
 * began after the read. A leader that accepts an older round returns a stale value only if it was
 * deposed within that round, so the clients' history almost never shows the bug. Source: thesis
 * §6.4.
 */
export class ReadRounds {
  readonly #configurations: ConfigurationHistory;
  readonly #replicas: ReadonlyMap<NodeId, ObservedReplica>;
  readonly #terms = new Map<Term, TermRounds>();

  constructor(
    configurations: ConfigurationHistory,
    replicas: ReadonlyMap<NodeId, ObservedReplica>,
  ) {
    this.#configurations = configurations;
    this.#replicas = replicas;
  }

  sent(message: Message): void {
    const { from, to, term } = message;
    const rounds = this.#terms.getOrInsertComputed(term, () => ({
      begun: 0,
      echoed: new Map(),
      reads: new Map(),
    }));
    if (message.type === "Heartbeat") {
      rounds.begun = Math.max(rounds.begun, message.readRound);
    } else if (message.type === "HeartbeatResponse") {
      rounds.echoed.set(from, Math.max(rounds.echoed.get(from) ?? 0, message.readRound));
    } else if (message.type === "ReadIndex") {
      // A restarted follower may reuse an ID while the earlier read is pending. The response may
      // then belong to either read, so the weaker requirement stays.
      const key = `${from}/${message.requestId}`;
      const configurationIndex = this.#replicas.get(to)?.active.index ?? 0;
      if (message.lease) rounds.reads.set(key, null);
      else rounds.reads.getOrInsert(key, { round: rounds.begun, configurationIndex });
    } else if (message.type === "ReadIndexResponse" && message.rejection === null) {
      const read = rounds.reads.get(`${to}/${message.requestId}`) ?? null;
      if (read !== null && !this.#isConfirmed(read, from, rounds))
        throw new OracleViolation(
          "read",
          `node ${from} confirmed a read of node ${to} in term ${term}, although no quorum has echoed a round after ${read.round}`,
        );
    }
  }

  /** The membership may change while a read waits, so any configuration since then counts. */
  #isConfirmed(read: ForwardedRead, leader: NodeId, { echoed }: TermRounds): boolean {
    const hasConfirmed = (id: NodeId): boolean =>
      id === leader || (echoed.get(id) ?? 0) > read.round;
    return this.#configurations
      .since(read.configurationIndex)
      .some(({ configuration }) => isQuorum(configuration, hasConfirmed));
  }
}
