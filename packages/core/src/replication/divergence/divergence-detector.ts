import type { NodeId } from "@octopii/interfaces";
import { type Configuration, type Index, listMembers } from "@octopii/raft";
import type { StateDivergedAlarm } from "../../types/events.ts";
import type { Alarms } from "../alarms.ts";
import type { Checkpoint } from "./result-hashes.ts";

/** The hashes that describe one replica's history. */
export interface ReplicaHashes {
  /**
   * Identifies the entries that the state was built without. Replicas with different values are not
   * comparable: one of them is about to roll back.
   */
  readonly skips: number;
  readonly results: readonly Checkpoint[];
  readonly digests: readonly Checkpoint[];
}

/** The message that each member periodically sends to the others. */
export interface HashReport extends ReplicaHashes {
  /** The sender differs from the receiver, and a majority of the voters agrees with the sender. */
  readonly hasMajority: boolean;
}

const kinds = ["results", "digests"] as const;
type Kind = (typeof kinds)[number];

interface Difference {
  readonly kind: Kind;
  readonly fromIndex: Index;
  readonly toIndex: Index;
}

interface Comparison {
  /** The last index at which the hashes were equal; -1 for none. */
  readonly equalIndex: Index;
  readonly difference: Difference | null;
}

type Peer = Record<Kind, Comparison> & Pick<HashReport, "hasMajority">;

/**
 * Compares this replica's hashes with those of the other members, and maintains the `stateDiverged`
 * alarm. A difference lasts until the member is removed, or agrees at that index or a later one. A
 * member that is down or replaying its log therefore does not clear the alarm.
 *
 * A nondeterministic state machine or a corrupt disk can give replicas different states although
 * their logs are equal, and Raft cannot detect that. Members therefore exchange hashes of their
 * results (`ResultHashes`) and states (`DigestSamples`), and compare those that were taken after
 * the same number of commands. A difference does not show which side is wrong. A replica is
 * outvoted only if a member that differs from it reports that a majority of the voters agrees with
 * that member.
 */
export class DivergenceDetector {
  readonly #id: NodeId;
  readonly #alarms: Alarms;
  readonly #peers = new Map<NodeId, Peer>();
  #hasMajority = false;

  constructor(id: NodeId, alarms: Alarms) {
    this.#id = id;
    this.#alarms = alarms;
  }

  /**
   * Returns {@link HashReport.hasMajority} for a report to `member`. A majority against another
   * member says nothing about a later difference, in which this replica may be the wrong one.
   */
  outvotes(member: NodeId): boolean {
    const peer = this.#peers.get(member);
    return this.#hasMajority && peer !== undefined && differs(peer);
  }

  /** The members that differ from this replica and have reported that a majority agrees. */
  listOutvoting(): NodeId[] {
    if (this.#hasMajority) return [];
    return [...this.#peers]
      .filter(([, peer]) => peer.hasMajority && differs(peer))
      .map(([id]) => id);
  }

  /** Forgets all comparisons, because this replica's state is being replaced. */
  reset(): void {
    this.#peers.clear();
  }

  /** Records a member's report. Call {@link updateAlarm} afterwards. */
  compare(own: ReplicaHashes, from: NodeId, report: HashReport): void {
    if (own.skips !== report.skips) return;
    const before = this.#peers.get(from);
    this.#peers.set(from, {
      results: compareCheckpoints("results", own, report, before?.results),
      digests: compareCheckpoints("digests", own, report, before?.digests),
      hasMajority: report.hasMajority,
    });
  }

  /**
   * Whether a majority of the voters has reported the same hashes as this replica, at the command
   * at `index` or a later one. The absence of an alarm does not prove that.
   */
  isConfirmed({ voters }: Configuration, index: Index, hasDigest: boolean): boolean {
    const agrees = (peer: Peer): boolean =>
      // Before the first command, there are no results to compare, and `equalIndex` is -1. That
      // must count as agreement at index 0.
      Math.max(peer.results.equalIndex, 0) >= index &&
      (!hasDigest || peer.digests.equalIndex >= index);
    return this.#isMajority(voters, agrees);
  }

  /** Counts this replica, and each voter that has no difference and that `agrees`. */
  #isMajority(voters: readonly NodeId[], agrees: (peer: Peer) => boolean): boolean {
    const agreeing = voters.filter((id) => {
      const peer = this.#peers.get(id);
      return id === this.#id || (peer !== undefined && !differs(peer) && agrees(peer));
    });
    return 2 * agreeing.length > voters.length;
  }

  updateAlarm(configuration: Configuration): void {
    const members = listMembers(configuration);
    for (const id of this.#peers.keys()) if (!members.includes(id)) this.#peers.delete(id);
    const peers = [...this.#peers].sort(([a], [b]) => a - b);
    const differences = peers.flatMap(([, peer]) => listDifferences(peer));
    const agrees = (peer: Peer): boolean =>
      differences.every(({ kind, toIndex }) => peer[kind].equalIndex >= toIndex);
    const first = differences.sort((a, b) => a.toIndex - b.toIndex)[0];
    this.#hasMajority = first !== undefined && this.#isMajority(configuration.voters, agrees);
    if (first === undefined) return this.#alarms.clear("stateDiverged");
    const differing = peers.filter(([, peer]) => differs(peer));
    const differingNodes = differing.map(([id]) => id);
    const isOutvoted = differing.some(([, peer]) => peer.hasMajority);
    const minorityNodes = this.#hasMajority ? differingNodes : isOutvoted ? [this.#id] : [];
    this.#alarms.raise(createAlarm(this.#id, first, differingNodes, minorityNodes));
  }
}

const listDifferences = (peer: Peer): Difference[] =>
  kinds.flatMap((kind) => peer[kind].difference ?? []);

const differs = (peer: Peer): boolean => listDifferences(peer).length > 0;

function compareCheckpoints(
  kind: Kind,
  own: ReplicaHashes,
  other: ReplicaHashes,
  before: Comparison | undefined,
): Comparison {
  const hashes = new Map(other[kind].map(([count, , hash]) => [count, hash]));
  // Find the last common checkpoint with equal hashes, and the first different one after it.
  let equalIndex = -1;
  let toIndex: Index | null = null;
  for (const [count, index, hash] of own[kind]) {
    if (hashes.get(count) === hash) [equalIndex, toIndex] = [index, null];
    else if (hashes.has(count)) toIndex ??= index;
  }
  // Keep the first range that was found, because checkpoints become sparser with age.
  const known = before?.difference ?? null;
  if (known !== null && equalIndex < known.toIndex) return { equalIndex, difference: known };
  if (toIndex === null) return { equalIndex, difference: null };
  return { equalIndex, difference: { kind, fromIndex: equalIndex + 1, toIndex } };
}

const nameNodes = (ids: readonly NodeId[]): string =>
  `${ids.length === 1 ? "node" : "nodes"} ${ids.join(", ")}`;

function createAlarm(
  id: NodeId,
  { kind, fromIndex, toIndex }: Difference,
  differingNodes: readonly NodeId[],
  minorityNodes: readonly NodeId[],
): StateDivergedAlarm {
  const what = kind === "results" ? "The results of apply()" : "The values of digest()";
  const where =
    fromIndex === toIndex ? `at entry ${toIndex}` : `between entries ${fromIndex} and ${toIndex}`;
  const [verdict, target] =
    minorityNodes.length === 0
      ? ["No majority of voters is known to agree.", "each node whose state you do not want"]
      : [
          `A majority of voters disagrees with ${nameNodes(minorityNodes)}.`,
          nameNodes(minorityNodes),
        ];
  const message = `${what} on node ${id} differ from ${nameNodes(differingNodes)}, starting ${where}. ${verdict} A deploy does not repair the data, even if it clears this alarm. Save the state that you want to keep, fix the cause, and replace ${target}, as "OctopiiReplicaDiverged" in the operations guide describes.`;
  return { type: "stateDiverged", message, fromIndex, toIndex, differingNodes, minorityNodes };
}
