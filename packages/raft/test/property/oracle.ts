import { isJoint } from "../../src/configuration/configuration.ts";
import {
  type Configuration,
  type Entry,
  listMembers,
  type Message,
  type RaftStatus,
  type SnapshotMetadata,
} from "../../src/index.ts";
import { jointVoteResult } from "../../src/quorum.ts";
import type { Disk } from "./disk.ts";
import type { LogImage } from "./log-image.ts";
import { checkInvariant } from "./violation.ts";

/** Hashes the term, kind and data of an entry. */
export function hashEntry({ term, kind, data }: Entry): number {
  let hash = Math.imul(term + kind.length * 31, 0x9e3779b1);
  for (let at = 0; at < data.length; at++)
    hash = Math.imul(hash ^ (data[at] as number), 0x01000193);
  return hash >>> 0;
}

export const chain = (before: number, hash: number): number =>
  (Math.imul(before ^ hash, 0x85ebca6b) + 1) >>> 0;

interface Committed {
  readonly term: number;
  readonly hash: number;
  /** The hash of all entries up to this one, which is the state after applying them. */
  readonly chained: number;
  /** The term of the leader that first committed the entry. */
  readonly byTerm: number;
}

/** An advance of a replica's commit index. */
export interface CommitMove {
  readonly before: number;
  readonly now: number;
  /** The term in which the replica is leader, or was when the step began. Otherwise 0. */
  readonly leaderTerm: number;
}

/** The public interface of {@link Oracle}, so that tests can substitute their own. */
export type OracleLike = { [Part in keyof Oracle]: Oracle[Part] };

/** Observes all replicas and checks the safety properties in figure 3 of the Raft paper. */
export class Oracle {
  /** The committed history by index, with a placeholder at index 0. */
  readonly committed: Committed[] = [{ term: 0, hash: 0, chained: 0, byTerm: 0 }];
  /** The hash of each entry and the term of its predecessor, by index and term. */
  readonly #entries = new Map<number, { readonly hash: number; readonly before: number }>();
  readonly #leaders = new Map<number, number>();
  /** The votes that were sent, by term and voter. */
  readonly #votes = new Map<number, Map<number, number>>();
  /** The applied configurations by index. */
  readonly #configurations = new Map<number, string>();
  /** The applied configuration with the highest index. */
  latest: { index: number; configuration: Configuration };

  constructor(initialConfiguration: Configuration) {
    this.latest = { index: 0, configuration: initialConfiguration };
    this.#configurations.set(0, JSON.stringify(initialConfiguration));
  }

  get committedIndex(): number {
    return this.committed.length - 1;
  }

  /** Checks log matching: an index and a term identify an entry and all entries before it. */
  written(id: number, log: LogImage, entries: readonly Entry[]): void {
    for (const entry of entries) {
      const key = entry.index * 2 ** 24 + entry.term;
      const before = log.termAt(entry.index - 1);
      const hash = hashEntry(entry);
      const known = this.#entries.get(key);
      if (known === undefined) this.#entries.set(key, { hash, before });
      else {
        checkInvariant(known.hash === hash && known.before === before, () => {
          return `log matching: node ${id} has a different entry ${entry.index} of term ${entry.term}, or a different predecessor`;
        });
      }
    }
  }

  /**
   * Checks that an outgoing message is backed by the sender's disk (invariant: persist before
   * acknowledging). Source: Raft figure 2, "persistent state".
   */
  sent(message: Message, { hardState, durable }: Disk, isCandidate: boolean): void {
    const { type, from, term } = message;
    if (type === "RequestVote" || (type === "RequestVoteResponse" && message.granted)) {
      const candidate = type === "RequestVote" ? from : message.to;
      const isKept =
        hardState.currentTerm > term ||
        (hardState.currentTerm === term && hardState.votedFor === candidate);
      checkInvariant(
        isKept,
        () =>
          `not durable: node ${from} sent a vote for ${candidate} in term ${term} that is not on its disk`,
      );
      this.#vote(from, term, candidate);
    }
    // A candidate that has since lost to another leader of the same term may have truncated its
    // log.
    if (type === "RequestVote" && hardState.currentTerm === term && isCandidate) {
      checkInvariant(durable.holds(message.lastLogIndex, message.lastLogTerm), () => {
        return `not durable: candidate ${from} claims entry ${message.lastLogIndex}, which is not on its disk`;
      });
    }
    if (type === "AppendEntriesResponse" && !message.rejected) {
      const isKept =
        hardState.currentTerm > term ||
        (hardState.currentTerm === term && durable.lastIndex >= message.index);
      // A response with index 0 only reports the current term to a stale leader and acknowledges
      // nothing.
      checkInvariant(isKept || message.index === 0, () => {
        return `not durable: node ${from} acknowledges entry ${message.index} in term ${term}, but its disk ends at ${durable.lastIndex}`;
      });
    }
  }

  #vote(voter: number, term: number, candidate: number): void {
    const votes = this.#votes.get(term) ?? new Map<number, number>();
    this.#votes.set(term, votes);
    const before = votes.get(voter);
    checkInvariant(
      before === undefined || before === candidate,
      () => `node ${voter} voted for ${before} and for ${candidate} in term ${term}`,
    );
    votes.set(voter, candidate);
  }

  /** Checks election safety and leader completeness. */
  elected(
    id: number,
    { currentTerm: term, configuration }: RaftStatus,
    { hardState }: Disk,
    log: LogImage,
  ): void {
    const other = this.#leaders.get(term);
    checkInvariant(
      other === undefined || other === id,
      () => `election safety: ${other} and ${id} both lead term ${term}`,
    );
    this.#leaders.set(term, id);
    if (hardState.currentTerm === term && hardState.votedFor === id) this.#vote(id, term, id);
    const votes = this.#votes.get(term);
    const result = jointVoteResult(
      configuration.voters,
      configuration.votersOutgoing,
      (voter) => votes?.get(voter) === id,
    );
    checkInvariant(
      result === "won",
      () =>
        `node ${id} leads term ${term} without the votes of a quorum of ${JSON.stringify(configuration)}`,
    );
    for (let index = log.compactedIndex; index <= this.committedIndex; index++) {
      const entry = this.committed[index] as Committed;
      if (entry.byTerm >= term || index === 0) continue;
      checkInvariant(
        log.termAt(index) === entry.term,
        () =>
          `leader completeness: leader ${id} of term ${term} lacks the committed entry ${index}`,
      );
    }
  }

  /** Checks state machine safety, and that each committed entry is on the disks of a quorum. */
  commits(
    id: number,
    { before, now: commitIndex, leaderTerm }: CommitMove,
    log: LogImage,
    isOnQuorum: (index: number) => boolean,
  ): void {
    for (let index = Math.max(before + 1, log.compactedIndex, 1); index <= commitIndex; index++) {
      const known = this.committed[index];
      if (known !== undefined) {
        checkInvariant(known.term === log.termAt(index), () => {
          return `state machine safety: node ${id} commits entry ${index} with term ${log.termAt(index)}, but others with term ${known.term}`;
        });
        continue;
      }
      const entry = log.at(index);
      checkInvariant(
        entry !== undefined && leaderTerm > 0,
        () => `node ${id} commits entry ${index}, which no leader has committed`,
      );
      if (entry === undefined) return;
      checkInvariant(
        entry.term === leaderTerm || commitIndex > index,
        () =>
          `node ${id} commits entry ${index} of an earlier term without an entry of its own term`,
      );
      const last = this.committed[index - 1] as Committed;
      const hash = hashEntry(entry);
      this.committed.push({
        term: entry.term,
        hash,
        chained: chain(last.chained, hash),
        byTerm: leaderTerm,
      });
      checkInvariant(
        isOnQuorum(index),
        () => `node ${id} commits entry ${index}, which is not on the disks of a quorum`,
      );
    }
  }

  applied(id: number, index: number, chained: number): void {
    const known = this.committed[index];
    checkInvariant(
      known?.chained === chained,
      () => `state machine safety: node ${id} applied different entries up to ${index}`,
    );
  }

  snapshotted(id: number, { index, term, configuration }: SnapshotMetadata, chained: number): void {
    this.applied(id, index, chained);
    checkInvariant(
      this.committed[index]?.term === term,
      () => `node ${id} describes a snapshot of ${index} with term ${term}`,
    );
    const expected = this.#configurationAt(index);
    checkInvariant(JSON.stringify(configuration) === expected, () => {
      return `node ${id} describes a snapshot of ${index} with ${JSON.stringify(configuration)} instead of ${expected}`;
    });
  }

  /**
   * Checks that all nodes apply the same configurations, each committed and a valid successor of
   * the previous one.
   */
  configured(id: number, index: number, configuration: Configuration): void {
    checkInvariant(
      index <= this.committedIndex,
      () => `node ${id} applies the configuration at ${index} before it is committed`,
    );
    const text = JSON.stringify(configuration);
    const known = this.#configurations.get(index);
    if (known !== undefined)
      checkInvariant(
        known === text,
        () => `configuration of ${index}: ${known} elsewhere, ${text} on node ${id}`,
      );
    // A snapshot reports the configuration at its own index, where no entry may have changed it.
    if (known !== undefined || text === this.#configurationAt(index)) return;
    this.#configurations.set(index, text);
    const before = this.latest.configuration;
    checkInvariant(
      index > this.latest.index && isSuccessor(before, configuration),
      () => `${text} of ${index} cannot follow ${JSON.stringify(before)}`,
    );
    this.latest = { index, configuration };
  }

  #configurationAt(index: number): string {
    let behind = 0;
    for (const at of this.#configurations.keys()) if (at <= index && at > behind) behind = at;
    return this.#configurations.get(behind) as string;
  }
}

/**
 * Returns whether every quorum of `before` overlaps every quorum of `after` (Raft §6, thesis §4.1).
 */
function isSuccessor(before: Configuration, after: Configuration): boolean {
  const same = (some: readonly number[], others: readonly number[]): boolean =>
    some.join() === others.join();
  if (listMembers(before).length === 0) return true;
  // Only a storage ID is recorded, which narrows the quorums.
  if (JSON.stringify({ ...before, storageIds: after.storageIds }) === JSON.stringify(after))
    return listMembers(before).every((id) =>
      [undefined, after.storageIds?.[id]].includes(before.storageIds?.[id]),
    );
  if (isJoint(before)) return !isJoint(after) && same(before.voters, after.voters);
  if (isJoint(after)) return same(after.votersOutgoing, before.voters);
  const changed = [...before.voters, ...after.voters].filter(
    (id) => before.voters.includes(id) !== after.voters.includes(id),
  );
  return changed.length <= 1;
}
