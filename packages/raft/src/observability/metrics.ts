import { anObject, checkArgument, withMethods } from "@octopii/common";
import type { MetricLabels, Metrics, NodeId } from "@octopii/interfaces";
import type { Configuration } from "../configuration/index.ts";
import type { RaftStatus } from "../core/input-output.ts";
import type { RaftNodeEvent } from "../node/node-dependencies.ts";
import type { TraceEvent } from "../trace.ts";
import type { Entry, Index, Role, SnapshotMetadata } from "../types.ts";

/** Turns a node's events into metrics. */
export interface RaftMetrics {
  /**
   * Records one event. Pass it to `openRaftNode`, or to a `RaftCore` as its trace sink. Allocates
   * nothing.
   */
  readonly observe: (event: RaftNodeEvent) => void;
  /**
   * Sets all gauges from a status. Call it once after opening the node, and at each scrape for
   * values that have no event, such as follower lag.
   */
  readonly sample: (status: RaftStatus) => void;
}

/**
 * Creates the metrics of one node. Names start with `octopii_raft_`, and every label has a fixed
 * set of values regardless of what peers send. The `metrics` dependency of a node does this with
 * the labels `node` and `group`; call this function to choose others.
 * @param labels - added to every metric, for example the node and the group.
 */
export function createRaftMetrics(metrics: Metrics, labels: MetricLabels = {}): RaftMetrics {
  checkArgument(
    "createRaftMetrics()",
    "metrics",
    metrics,
    withMethods("a registry", "counter", "gauge", "histogram"),
  );
  checkArgument("createRaftMetrics()", "labels", labels, anObject);
  const recorder = new Recorder(createInstruments(metrics, labels));
  return {
    observe: (event) => recorder.observe(event),
    sample: (status) => recorder.sample(status),
  };
}

const progressCauses = [
  "steppedBack",
  "snapshotSent",
  "snapshotPaused",
  "snapshotCaughtUp",
  "snapshotDelivered",
  "snapshotFailed",
  "unreachable",
] as const;
const proposalRejections = [
  "busy",
  "notLeader",
  "removed",
  "transferring",
  "tooManyUncommittedBytes",
  "entryTooLarge",
] as const;
const dropReasons = [
  "inboxFull",
  "wrongRecipient",
  "unknownSender",
  "otherDirectory",
  "malformed",
  "staleTerm",
  "leaderIsAlive",
  "unexpected",
  "contradictsCommitted",
  "unknownFormat",
  "secondLeader",
] as const;

type Instruments = ReturnType<typeof createInstruments>;

/**
 * Creates all metrics of one node up front, so that recording allocates nothing and unused ones are
 * scraped as 0. Each label has a fixed list of values, which bounds the cardinality. The recorder
 * looks them up by the fields of events, so the compiler rejects a list that lacks one.
 */
function createInstruments(metrics: Metrics, labels: MetricLabels) {
  const { gauge, counter, histogram, gauges, counters } = createFactories(metrics, labels);
  return {
    role: gauges("role", "role", ["follower", "preCandidate", "candidate", "leader"]),
    members: gauges("members", "part", ["voter", "outgoingVoter", "learner", "nextLearner"]),
    followers: gauges("followers", "state", ["probe", "replicate", "snapshot"]),
    term: gauge("term"),
    leaderId: gauge("leader_id"),
    lastIndex: gauge("last_index"),
    durableIndex: gauge("durable_index"),
    commitIndex: gauge("commit_index"),
    appliedIndex: gauge("applied_index"),
    compactedIndex: gauge("compacted_index"),
    snapshotIndex: gauge("snapshot_index"),
    configurationIndex: gauge("configuration_index"),
    followerLag: gauge("follower_lag_entries_max"),
    stopped: gauge("stopped"),

    campaigns: mapValues(["preVote", "vote"], (ballot) =>
      counters("campaigns_total", "kind", ["timeout", "transfer"], { ballot }),
    ),
    electionsWon: counter("elections_won_total"),
    leaderChanges: counter("leader_changes_total"),
    quorumsLost: counter("quorums_lost_total"),
    entriesLost: counter("entries_lost_total"),
    stalls: counters("stalls_total", "part", ["storage", "stateMachine"]),
    transfers: counters("transfers_total", "phase", [
      "started",
      "repeated",
      "replaced",
      "timeoutNow",
      "aborted",
      "rejected",
    ]),

    entriesAppended: counters("entries_appended_total", "kind", [
      "command",
      "noop",
      "configuration",
      "bootstrap",
    ]),
    bytesAppended: counter("appended_bytes_total"),
    entriesTruncated: counter("entries_truncated_total"),
    entriesCommitted: counter("entries_committed_total"),
    entriesApplied: counter("entries_applied_total"),
    progress: counters("progress_total", "cause", progressCauses),
    proposalsDropped: counters("proposals_dropped_total", "reason", proposalRejections),
    appendBatch: histogram("append_batch_entries"),

    changes: counters("changes_total", "step", [
      "proposed",
      "rejected",
      "ignored",
      "applied",
      "leftJoint",
      "confirmed",
    ]),
    // `failed`: taking a local snapshot failed.
    snapshots: counters("snapshots_total", "phase", [
      "available",
      "restoring",
      "restored",
      "fastForwarded",
      "ignored",
      "failed",
    ]),
    compactions: counter("compactions_total"),
    drops: counters("drops_total", "reason", dropReasons),
  };
}

/** Returns functions that create metrics with the `octopii_raft_` prefix and `labels`. */
function createFactories(metrics: Metrics, labels: MetricLabels) {
  const full = (name: string): string => `octopii_raft_${name}`;
  const gauge = (name: string) => metrics.gauge(full(name), labels);
  const counter = (name: string) => metrics.counter(full(name), labels);
  const gauges = <Value extends string>(name: string, label: string, all: readonly Value[]) =>
    mapValues(all, (value) => metrics.gauge(full(name), { ...labels, [label]: value }));
  const counters = <Value extends string>(
    name: string,
    label: string,
    all: readonly Value[],
    more: MetricLabels = {},
  ) =>
    mapValues(all, (value) => metrics.counter(full(name), { ...labels, ...more, [label]: value }));
  const histogram = (name: string) => metrics.histogram(full(name), labels);
  return { gauge, counter, histogram, gauges, counters };
}

function mapValues<Value extends string, Result>(
  all: readonly Value[],
  make: (value: Value) => Result,
): Readonly<Record<Value, Result>> {
  return Object.fromEntries(all.map((name) => [name, make(name)])) as Record<Value, Result>;
}

class Recorder {
  readonly #to: Instruments;
  #role: Role = "follower";
  #leaderId: NodeId = 0;
  #commitIndex: Index = 0;

  constructor(instruments: Instruments) {
    this.#to = instruments;
  }

  sample(status: RaftStatus): void {
    const to = this.#to;
    this.#setRole(status.role, status.currentTerm);
    this.#setLeader(status.leaderId);
    this.#setConfiguration(status.configuration, status.configurationIndex);
    to.lastIndex.set(status.lastIndex);
    to.durableIndex.set(status.durableIndex);
    to.commitIndex.set(status.commitIndex);
    this.#commitIndex = status.commitIndex;
    to.appliedIndex.set(status.appliedIndex);
    to.compactedIndex.set(status.compactedIndex);
    to.snapshotIndex.set(status.snapshotIndex);
    const followers = { probe: 0, replicate: 0, snapshot: 0 };
    let lag = 0;
    for (const { id, state, matchIndex } of status.progress) {
      if (id === status.id) continue;
      followers[state]++;
      lag = Math.max(lag, status.lastIndex - matchIndex);
    }
    to.followers.probe.set(followers.probe);
    to.followers.replicate.set(followers.replicate);
    to.followers.snapshot.set(followers.snapshot);
    to.followerLag.set(lag);
  }

  observe(event: RaftNodeEvent): void {
    const to = this.#to;
    switch (event.type) {
      case "applied":
        return this.#applied(event.entries);
      case "restored":
        return to.appliedIndex.set(event.snapshot.index);
      case "snapshotFailed":
        return to.snapshots.failed.add(1);
      case "stopped":
        return to.stopped.set(1);
      case "invalidMessage":
        return to.drops.malformed.add(1);
      case "restore":
        return this.#restored(event);
      case "role":
        if (event.role === "leader") to.electionsWon.add(1);
        this.#setRole(event.role, event.term);
        return this.#setLeader(event.leaderId);
      case "leader":
        return this.#setLeader(event.leaderId);
      case "campaign":
        return to.campaigns[event.ballot][event.kind].add(1);
      case "quorumLost":
        return to.quorumsLost.add(1);
      case "stalled":
        return to.stalls[event.part].add(1);
      case "transfer":
        return to.transfers[event.phase].add(1);
      default:
        return this.#replicated(event);
    }
  }

  #replicated(event: RaftNodeEvent): void {
    const to = this.#to;
    switch (event.type) {
      case "append":
        return this.#appended(event.entries);
      case "truncate":
        to.entriesTruncated.add(event.lastIndex - event.index + 1);
        return to.lastIndex.set(event.index - 1);
      case "commit":
        return this.#committed(event.index);
      case "entriesLost":
        // A disk that was rolled back can hold an older term's entries in place of the acknowledged
        // ones, and more of them. The difference is then not positive, yet an entry was lost.
        return to.entriesLost.add(Math.max(1, event.acknowledgedIndex - event.lastIndex));
      case "progress":
        return to.progress[event.cause].add(1);
      case "proposalsDropped":
        return to.proposalsDropped[event.rejection].add(event.count);
      case "configuration":
        to.changes.applied.add(1);
        return this.#setConfiguration(event.configuration, event.index);
      case "changeProposed":
        return to.changes.proposed.add(1);
      case "changeRejected":
        return to.changes.rejected.add(1);
      case "changeIgnored":
        return to.changes.ignored.add(1);
      case "autoLeave":
        return to.changes.leftJoint.add(1);
      case "changeConfirmed":
        return to.changes.confirmed.add(1);
      case "snapshot":
        return this.#snapshot(event.phase, event.snapshot);
      case "compact":
        to.compactions.add(1);
        return to.compactedIndex.set(event.index);
      case "drop":
        return to.drops[event.reason].add(1);
      default:
        // The other events have no metric. The log or `status()` reports those that need attention.
        return;
    }
  }

  #restored({ hardState, lastIndex, terms }: TraceEvent & { type: "restore" }): void {
    const to = this.#to;
    // The instruments may still hold the role of an earlier node in this process.
    for (const role of Object.values(to.role)) role.set(0);
    this.#setRole("follower", hardState.currentTerm);
    to.lastIndex.set(lastIndex);
    to.durableIndex.set(lastIndex);
    to.commitIndex.set(hardState.commitIndex);
    this.#commitIndex = hardState.commitIndex;
    to.compactedIndex.set(terms[0]?.firstIndex ?? 0);
    to.stopped.set(0);
  }

  #setRole(role: Role, term: number): void {
    this.#to.role[this.#role].set(0);
    this.#to.role[role].set(1);
    this.#role = role;
    this.#to.term.set(term);
  }

  #setLeader(leaderId: NodeId): void {
    this.#to.leaderId.set(leaderId);
    // A leaderless interval does not count as a change.
    if (leaderId === 0 || leaderId === this.#leaderId) return;
    this.#leaderId = leaderId;
    this.#to.leaderChanges.add(1);
  }

  #appended(entries: readonly Entry[]): void {
    const to = this.#to;
    let bytes = 0;
    let commands = 0;
    for (const { kind, data } of entries) {
      if (kind === "command") commands++;
      else to.entriesAppended[kind].add(1);
      bytes += data.length;
    }
    to.entriesAppended.command.add(commands);
    to.bytesAppended.add(bytes);
    to.appendBatch.record(entries.length);
    const last = entries[entries.length - 1];
    if (last !== undefined) to.lastIndex.set(last.index);
  }

  #committed(index: Index): void {
    this.#to.entriesCommitted.add(Math.max(0, index - this.#commitIndex));
    this.#commitIndex = index;
    this.#to.commitIndex.set(index);
  }

  #applied(entries: readonly Entry[]): void {
    const last = entries[entries.length - 1];
    if (last === undefined) return;
    this.#to.entriesApplied.add(entries.length);
    this.#to.appliedIndex.set(last.index);
  }

  #snapshot(phase: keyof Instruments["snapshots"], { index }: SnapshotMetadata): void {
    const to = this.#to;
    to.snapshots[phase].add(1);
    if (phase === "available" || phase === "restored") to.snapshotIndex.set(index);
    if (phase !== "restored") return;
    to.lastIndex.set(index);
    to.compactedIndex.set(index);
    to.commitIndex.set(index);
    this.#commitIndex = index;
  }

  #setConfiguration(
    { voters, votersOutgoing, learners, learnersNext }: Configuration,
    index: Index,
  ): void {
    const { members, configurationIndex } = this.#to;
    configurationIndex.set(index);
    members.voter.set(voters.length);
    members.outgoingVoter.set(votersOutgoing.length);
    members.learner.set(learners.length);
    members.nextLearner.set(learnersNext.length);
  }
}
