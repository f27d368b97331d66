import type { NodeEvent } from "@octopii/core";
import type { NodeId } from "@octopii/interfaces";
import type { Configuration, Entry, Index, Message, Term, TraceEvent } from "@octopii/raft";
import { checkRestart } from "./check-restart.ts";
import type { ActiveConfiguration } from "./configuration-history.ts";
import type { DiskInspector } from "./disk-inspector.ts";
import { DurabilityChecker } from "./durability-checker.ts";
import { Elections } from "./elections.ts";
import { GroupHistory } from "./group-history.ts";
import { LogRules } from "./log-rules.ts";
import type { ObservedReplica } from "./observed-replica.ts";
import { ReadRounds } from "./read-rounds.ts";
import { RecoveryRules } from "./recovery-rules.ts";
import { SentMessageChecker } from "./sent-message-checker.ts";
import { SnapshotRules } from "./snapshot-rules.ts";
import { StorageIdHistory } from "./storage-id-history.ts";
import { checkStoredLog, type StoredEntries } from "./stored-log-rules.ts";
import { OracleViolation } from "./violation.ts";

type EventOfType<Type extends TraceEvent["type"]> = TraceEvent & { readonly type: Type };

/** Reasons for dropping a message that a correct peer never causes, however late it arrives. */
const impossibleDrops: readonly EventOfType<"drop">["reason"][] = [
  "wrongRecipient",
  "malformed",
  "contradictsCommitted",
  "secondLeader",
];

/**
 * Observes the events of all replicas of a group, and throws an `OracleViolation` at the first one
 * that violates Raft's safety properties (figure 3 of the paper, and its sections on membership and
 * compaction). Each event costs O(1), because logs are compared by chain hash.
 *
 * Events show only what a replica appended. Durability is checked by inspecting the disks when
 * votes and acknowledgements are sent and counted, and by checking the recovered state after each
 * restart.
 */
export class RaftOracle {
  readonly #history: GroupHistory;
  readonly #elections: Elections;
  readonly #log: LogRules;
  readonly #snapshots: SnapshotRules;
  readonly #recovery: RecoveryRules;
  readonly #storageIds = new StorageIdHistory();
  readonly #replicas = new Map<NodeId, ObservedReplica>();

  readonly #durability: DurabilityChecker;
  readonly #sent: SentMessageChecker;
  readonly #reads: ReadRounds;
  #settledIndex: Index = 0;
  /** The highest index at which any node has appended a membership change. */
  #lastChangeIndex: Index = 0;
  /** The highest index that any node has applied. */
  #appliedIndex: Index = 0;

  /**
   * @param initial - the configuration of the initial members.
   * @param inspector - reads the disks for the durability checks.
   */
  constructor(initial: Configuration, inspector: DiskInspector) {
    this.#history = new GroupHistory(initial);
    this.#elections = new Elections(this.#history);
    this.#log = new LogRules(this.#history, this.#elections, this.#replicas);
    this.#snapshots = new SnapshotRules(this.#history);
    this.#recovery = new RecoveryRules(this.#history, this.#replicas);
    this.#durability = new DurabilityChecker(inspector, this.#replicas);
    this.#sent = new SentMessageChecker(inspector);
    this.#reads = new ReadRounds(this.#history.configurations, this.#replicas);
  }

  /** The highest index that any node has committed. */
  get committedIndex(): Index {
    return this.#history.committedIndex;
  }

  /** The latest configuration that any node has applied. */
  get configuration(): ActiveConfiguration {
    return this.#history.configurations.latest;
  }

  /**
   * Whether any quorum of the latest configuration can make progress alone. True for the initial
   * configuration, and once a leader has reported the last change as settled.
   */
  get isSettled(): boolean {
    const { index, configuration } = this.configuration;
    return this.#settledIndex >= index && configuration.votersOutgoing.length === 0;
  }

  /** Whether the configuration is settled, and no log holds a change that may still take effect. */
  get isMembershipFinal(): boolean {
    return this.isSettled && this.#appliedIndex >= this.#lastChangeIndex;
  }

  /** Whether `node` has emitted any event. */
  knows(node: NodeId): boolean {
    return this.#replicas.has(node);
  }

  /**
   * Compares the log files of a stopped node with the entries that it reported.
   * @param isComplete - whether it closed cleanly and its disk lost nothing. Otherwise the log may
   *   end early, but the entries present must be correct.
   */
  checkStored(node: NodeId, stored: StoredEntries, isComplete: boolean): void {
    const replica = this.#replicas.get(node);
    if (replica !== undefined) checkStoredLog(replica, stored, this.#history, isComplete);
  }

  /** Number of configuration changes so far. */
  get configurationChanges(): number {
    return this.#history.configurations.changes;
  }

  /** Returns the configuration in effect at index `since` and all later ones. */
  configurationsSince(since: Index): readonly ActiveConfiguration[] {
    return this.#history.configurations.since(since);
  }

  /** Returns the latest term that `node` has led, or 0. */
  latestTermLedBy(node: NodeId): Term {
    return this.#elections.latestTermLedBy(node);
  }

  /**
   * Records that a stopped node's disk was damaged, so that it may restart without data that it
   * had acknowledged.
   * @param acknowledgedIndex - its match index on the leader of `term`.
   * @param isEvident - the node must notice the loss by itself when it starts.
   */
  loseData(node: NodeId, term: Term, acknowledgedIndex: Index, isEvident: boolean): void {
    const replica = this.#replicas.get(node);
    if (replica === undefined) return;
    replica.lostLog = replica.log;
    this.#recovery.loseData(node, term, acknowledgedIndex, isEvident);
  }

  observe(node: NodeId, event: NodeEvent): void {
    this.#recovery.observe(node, event);
    if (event.type === "restore") {
      this.#replicas.set(
        node,
        checkRestart(node, event, this.#replicas, this.#history, this.#elections),
      );
      if (this.#replicas.get(node)?.lostLog === undefined)
        this.#sent.restarted(node, event.hardState);
      return;
    }
    const replica = this.#replicas.get(node);
    if (replica === undefined)
      throw new OracleViolation("log", `node ${node} emitted an event before its restore event`);
    this.#dispatch(replica, event);
  }

  /** Checks a message that a node passes to the network. */
  sent(message: Message): void {
    const replica = this.#replicas.get(message.from);
    if (replica === undefined) return;
    this.#sent.sent(replica, message);
    this.#recovery.sent(replica, message);
    this.#reads.sent(message);
  }

  /**
   * Records that a node started from a snapshot of `appliedIndex` (0 for none). Call it directly
   * after the node's `restore` event.
   */
  started(node: NodeId, appliedIndex: Index): void {
    const replica = this.#replicas.get(node);
    if (replica !== undefined && appliedIndex > 0) this.#snapshots.begin(replica, appliedIndex);
  }

  #dispatch(replica: ObservedReplica, event: Exclude<NodeEvent, EventOfType<"restore">>): void {
    switch (event.type) {
      case "append":
        for (const entry of event.entries) this.#append(replica, entry);
        return;
      case "truncate":
        return this.#log.truncate(replica, event.index);
      case "role":
        this.#elections.role(replica, event.role, event.term, event.leaderId);
        if (event.role === "leader")
          this.#durability.elected(replica, this.#elections.votesIn(event.term));
        return;
      case "leader":
        return this.#elections.followed(replica, event.term, event.leaderId);
      case "campaign":
        return this.#elections.campaign(replica);
      case "vote":
        return this.#elections.ballot(replica, event);
      case "commit":
        this.#log.commit(replica, event.index);
        if (replica.role === "leader") this.#durability.committed(replica, event.index);
        return;
      case "applied":
        for (const entry of event.entries) this.#apply(replica, entry);
        return;
      case "configuration":
        this.#storageIds.activate(replica.id, event.index, event.configuration);
        return this.#log.configure(replica, event.index, event.configuration);
      case "changeConfirmed":
        this.#settledIndex = Math.max(this.#settledIndex, event.index);
        return;
      case "snapshot":
        return this.#snapshots.pass(replica, event.phase, event.snapshot);
      case "restored":
        return this.#snapshots.restore(replica, event.snapshot);
      case "compact":
        return this.#snapshots.compact(replica, event.index);
      case "drop":
        if (impossibleDrops.includes(event.reason))
          throw new OracleViolation(
            "message",
            `node ${replica.id} received a message that no correct node sends (${event.reason}): ${JSON.stringify(event.message)}`,
          );
        return;
      default:
        return;
    }
  }

  #append(replica: ObservedReplica, entry: Entry): void {
    this.#log.append(replica, entry);
    if (entry.kind === "configuration")
      this.#lastChangeIndex = Math.max(this.#lastChangeIndex, entry.index);
    this.#durability.appended(replica, entry);
    this.#sent.appended(replica, entry);
  }

  #apply(replica: ObservedReplica, entry: Entry): void {
    this.#log.apply(replica, entry);
    this.#appliedIndex = Math.max(this.#appliedIndex, entry.index);
    this.#durability.applied(replica, entry);
  }
}
