import type { NodeId } from "@octopii/interfaces";
import type { Configuration, Entry, Index } from "@octopii/raft";
import type { Elections } from "./elections.ts";
import type { GroupHistory } from "./group-history.ts";
import { hasStored, type ObservedReplica } from "./observed-replica.ts";
import { isQuorum } from "./quorum.ts";
import { OracleViolation } from "./violation.ts";

/** Checks how a replica appends, truncates, commits and applies entries. Source: Raft figure 3. */
export class LogRules {
  readonly #history: GroupHistory;
  readonly #elections: Elections;
  readonly #replicas: ReadonlyMap<NodeId, ObservedReplica>;

  constructor(
    history: GroupHistory,
    elections: Elections,
    replicas: ReadonlyMap<NodeId, ObservedReplica>,
  ) {
    this.#history = history;
    this.#elections = elections;
    this.#replicas = replicas;
  }

  append(replica: ObservedReplica, entry: Entry): void {
    const { id, log } = replica;
    const { index, term } = entry;
    if (index !== log.lastIndex + 1)
      throw new OracleViolation("log", `node ${id} appended entry ${index} after ${log.lastIndex}`);
    const { hash, isNew } = this.#history.append(id, log.hashAt(log.lastIndex) as number, entry);
    if (isNew && this.#elections.getLeader(term) !== id)
      throw new OracleViolation(
        "log",
        `node ${id} created entry ${index} of term ${term}, but the leader of that term is node ${this.#elections.getLeader(term)}`,
      );
    log.append(term, hash);
  }

  truncate({ id, log, role, commitIndex, currentTerm }: ObservedReplica, index: Index): void {
    if (index <= commitIndex)
      throw new OracleViolation(
        "commit",
        `node ${id} removed entry ${index}, though it had committed ${commitIndex}`,
      );
    const hash = log.hashAt(index);
    // Use the cluster's commits, because the node's own commit index may lag, especially after a
    // restart. Ignore commits of later terms: they did not count this copy, and an old leader may
    // still overwrite it.
    const isCounted = index <= this.#history.committedBefore(currentTerm + 1);
    if (isCounted && hash !== undefined && hash === this.#history.committedHash(index))
      throw new OracleViolation(
        "commit",
        `node ${id} removed entry ${index}, which the cluster has committed`,
      );
    if (role === "leader")
      throw new OracleViolation(
        "leader append-only",
        `node ${id} removed entry ${index} while it led term ${currentTerm}`,
      );
    log.truncate(index);
  }

  commit(replica: ObservedReplica, index: Index): void {
    const { id, log, commitIndex } = replica;
    if (index <= commitIndex)
      throw new OracleViolation(
        "commit",
        `node ${id} moved its commit index back from ${commitIndex} to ${index}`,
      );
    const hash = log.hashAt(index);
    if (hash === undefined)
      throw new OracleViolation(
        "commit",
        `node ${id} committed entry ${index}, which it does not have`,
      );
    // Equal chain hashes at one index imply equal prefixes.
    const common = Math.min(index, this.#history.committedIndex);
    if (!log.holds(common, this.#history.committedHash(common) as number))
      throw new OracleViolation(
        "commit",
        `node ${id} committed an entry at index ${common} that differs from the one committed earlier`,
      );
    if (replica.role === "leader") this.#count(replica, index, hash);
    else if (index > this.#history.committedIndex)
      throw new OracleViolation(
        "commit",
        `node ${id} committed entry ${index}, which no leader has committed`,
      );
    replica.commitIndex = index;
  }

  /**
   * A leader commits only entries of its own term that a quorum holds. Source: Raft §5.4.2, figure
   * 8.
   */
  #count({ id, log, currentTerm, active }: ObservedReplica, index: Index, hash: number): void {
    const term = log.termAt(index);
    if (term !== currentTerm)
      throw new OracleViolation(
        "commit",
        `node ${id}, leader of term ${currentTerm}, committed entry ${index} of term ${term} by counting replicas`,
      );
    this.#history.commit(
      { index, configuration: active.configuration },
      currentTerm,
      (at) => log.hashAt(at) as number,
    );
    const holds = (voter: NodeId): boolean => hasStored(this.#replicas.get(voter), index, hash);
    if (!isQuorum(active.configuration, holds))
      throw new OracleViolation(
        "commit quorum",
        `node ${id} committed entry ${index}, which a quorum never held`,
      );
  }

  apply(replica: ObservedReplica, entry: Entry): void {
    const { id, appliedIndex } = replica;
    if (entry.index !== appliedIndex + 1)
      throw new OracleViolation(
        "apply",
        `node ${id} applied entry ${entry.index} after ${appliedIndex}`,
      );
    this.#history.checkApplied(id, entry);
    replica.appliedIndex = entry.index;
  }

  /**
   * Checks that all nodes activate the same configuration, and not early (invariant: membership
   * takes effect when applied).
   */
  configure(replica: ObservedReplica, index: Index, configuration: Configuration): void {
    const { id, appliedIndex, log } = replica;
    // A snapshot's configuration takes effect immediately, because its entries are committed.
    if (index > appliedIndex && index !== log.base)
      throw new OracleViolation(
        "configuration",
        `node ${id} activated the configuration of index ${index} when it had applied ${appliedIndex}`,
      );
    replica.active = this.#history.configurations.activate(id, index, configuration);
  }
}
