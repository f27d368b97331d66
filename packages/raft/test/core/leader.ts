import type { AppendEntries, Message } from "../../src/index.ts";
import { accepted, only, vote } from "./messages.ts";
import { bytes, type Setup, TestReplica } from "./replica.ts";

/** Options for Raft as in the paper, without the extensions of the thesis. */
export const paperOptions = {
  preVote: false,
  checkQuorum: false,
  stallTimeouts: 1_000_000,
} as const;

/**
 * Creates a leader whose peers are scripted by the test. Every voter grants its vote. The first
 * entry is durable locally but its appends are lost, so every peer is in the probe state and
 * paused.
 */
export function createLeader(setup: Setup = {}, id = 1): TestReplica {
  const replica = new TestReplica(id, { ...setup, options: { preVote: false, ...setup.options } });
  // With leases, a node does not campaign for one election timeout after it starts.
  if (setup.options?.leaseReads === true)
    replica.step({ ticks: setup.options.electionTicks ?? 10 });
  replica.step({ campaign: true });
  const requests = only("RequestVote", replica.sync());
  replica.receiveAndSync(...requests.map(({ to, term }) => vote({ from: to, to: id, term })));
  if (replica.status.role !== "leader") throw new Error("the replica did not win the election");
  return replica;
}

/**
 * Creates a leader of nodes 1, 2 and 3 that replicates to node 2 and has no response from node 3.
 */
export function createReplicatingLeader(options: Setup["options"] = {}): TestReplica {
  const replica = createLeader({ options });
  replica.receiveAndSync(accepted({ from: 2, to: 1, term: 1 }, 1));
  return replica;
}

const appendsTo2 = (messages: readonly Message[]): AppendEntries[] =>
  only("AppendEntries", messages).filter(({ to }) => to === 2);

/** Returns `[prevLogIndex, entry count]` for each append to follower 2. */
export const summarizeAppends = (messages: readonly Message[]): number[][] =>
  appendsTo2(messages).map(({ prevLogIndex, entries }) => [prevLogIndex, entries.length]);

/** Proposes commands. @returns the appends to follower 2. */
export const propose = (replica: TestReplica, ...texts: string[]): AppendEntries[] =>
  appendsTo2(replica.step({ proposals: texts.map(bytes) }));
