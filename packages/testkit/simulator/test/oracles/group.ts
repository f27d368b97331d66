import type { NodeEvent } from "@octopii/core";
import type { Configuration, Entry, HardState, SnapshotMetadata, TermRun } from "@octopii/raft";
import { RaftOracle } from "../../src/oracles/raft-oracle.ts";

/** Creates a configuration, which is joint if `votersOutgoing` is not empty. */
export function createConfiguration(
  voters: readonly number[],
  votersOutgoing: readonly number[] = [],
  learners: readonly number[] = [],
): Configuration {
  return {
    voters,
    votersOutgoing,
    learners,
    learnersNext: [],
    autoLeave: votersOutgoing.length > 0,
  };
}

export const entry = (index: number, term: number, text = ""): Entry => ({
  index,
  term,
  kind: "command",
  data: new TextEncoder().encode(text),
});

/** Feeds an oracle with the events of a fake group, by default of three nodes. */
export class Group {
  readonly oracle: RaftOracle;

  /** @param ids - the nodes to start, each with an empty log. */
  constructor(
    voters: readonly number[] = [1, 2, 3],
    ids: readonly number[] = voters,
    oracle = new RaftOracle(createConfiguration(voters), { holds: () => true }),
  ) {
    this.oracle = oracle;
    for (const id of ids) this.restart(id, { currentTerm: 0, votedFor: 0, commitIndex: 0 });
  }

  emit(id: number, event: NodeEvent): void {
    this.oracle.observe(id, event);
  }

  /** Starts a node. @param terms - the terms of its log, beginning at `compactedIndex`. */
  restart(
    id: number,
    hardState: HardState,
    terms: readonly number[] = [0],
    compactedIndex = 0,
  ): void {
    const runs: TermRun[] = terms.map((term, at) => ({ firstIndex: compactedIndex + at, term }));
    this.emit(id, {
      type: "restore",
      hardState,
      lastIndex: compactedIndex + terms.length - 1,
      commitIndex: hardState.commitIndex,
      terms: runs,
      configuration: createConfiguration([]),
    });
  }

  vote(voter: number, term: number, candidate: number, lastLogIndex = 0, lastLogTerm = 0): void {
    this.emit(voter, {
      type: "vote",
      ballot: "vote",
      granted: true,
      term,
      candidate,
      lastLogIndex,
      lastLogTerm,
      votedFor: 0,
    });
  }

  /** Elects `id` with its own vote and those of `voters`. */
  elect(
    id: number,
    term: number,
    voters: readonly number[],
    lastLogIndex = 0,
    lastLogTerm = 0,
  ): void {
    this.campaign(id, term);
    for (const voter of voters) this.vote(voter, term, id, lastLogIndex, lastLogTerm);
    this.emit(id, { type: "role", role: "leader", term, leaderId: id });
  }

  campaign(id: number, term: number): void {
    this.emit(id, { type: "role", role: "candidate", term, leaderId: 0 });
  }

  append(id: number, ...entries: Entry[]): void {
    this.emit(id, { type: "append", entries });
  }

  commit(id: number, index: number): void {
    this.emit(id, { type: "commit", index, term: 1 });
  }

  apply(id: number, ...entries: Entry[]): void {
    this.emit(id, { type: "applied", entries });
  }

  configure(id: number, index: number, configuration: Configuration): void {
    this.emit(id, { type: "configuration", index, configuration });
  }

  snapshot(
    id: number,
    phase: "available" | "restoring" | "restored" | "fastForwarded",
    snapshot: SnapshotMetadata,
  ): void {
    this.emit(id, { type: "snapshot", phase, snapshot });
  }

  restored(id: number, snapshot: SnapshotMetadata): void {
    this.emit(id, { type: "restored", snapshot });
  }

  /**
   * Node 1 leads term 1 with the vote of node 2; both hold `count` entries, committed and applied.
   */
  run(count: number): readonly Entry[] {
    const entries = Array.from({ length: count }, (_, i) => entry(i + 1, 1, `e${i + 1}`));
    this.elect(1, 1, [2]);
    for (const id of [1, 2]) this.append(id, ...entries);
    for (const id of [1, 2]) {
      this.commit(id, count);
      this.apply(id, ...entries);
    }
    return entries;
  }
}
