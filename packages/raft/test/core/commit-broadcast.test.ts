import { describe, expect, it } from "vitest";
import type { Message } from "../../src/index.ts";
import { change, TestCluster } from "./cluster.ts";
import { createLeader, createReplicatingLeader, propose } from "./leader.ts";
import { accepted, only } from "./messages.ts";
import { bytes, group, TestReplica } from "./replica.ts";

const route = { from: 2, to: 1, term: 1 };

/**
 * Creates a leader of three that has just committed a command on follower 2's acknowledgement. Also
 * returns the messages sent in that step.
 */
function commitCommand(options: Parameters<typeof createReplicatingLeader>[0] = {}): {
  replica: TestReplica;
  sent: Message[];
} {
  const replica = createReplicatingLeader(options);
  replica.step({});
  propose(replica, "a");
  replica.sync();
  // Hold the state machine so that applying does not trigger another step.
  replica.holdApply = true;
  const sent = replica.receive(accepted(route, 2));
  expect(replica.status.commitIndex).toBe(2);
  return { replica, sent };
}

/** Returns the entry count and commit index of each append to follower 2. */
const summarizeCommits = (messages: readonly Message[]): number[][] =>
  only("AppendEntries", messages).flatMap(({ to, entries, leaderCommit }) =>
    to === 2 ? [[entries.length, leaderCommit]] : [],
  );

describe("a commit that is reported outside Raft's messages", () => {
  const createFollower = (currentTerm = 2) =>
    new TestReplica(2, { log: [1, 1, 2, 2], hardState: { currentTerm } });

  it("commits up to the entry, and sends nothing", () => {
    const replica = createFollower();
    expect(replica.step({ reportedCommit: { index: 3, term: 2 } })).toEqual([]);
    expect(replica.status.commitIndex).toBe(3);
  });

  it.each([
    ["the log ends before the entry", 2, { index: 5, term: 2 }],
    ["the log has another entry there", 3, { index: 3, term: 3 }],
    ["the node is in a later term", 3, { index: 3, term: 2 }],
  ])("is ignored if %s", (_, currentTerm, reportedCommit) => {
    const replica = createFollower(currentTerm);
    replica.step({ reportedCommit });
    expect(replica.status.commitIndex).toBe(0);
  });

  it("is ignored by a recovering node", () => {
    const replica = createFollower();
    replica.step({ setRecovering: true, reportedCommit: { index: 3, term: 2 } });
    expect(replica.status.commitIndex).toBe(0);
  });

  it("comes only from a leader, and names an entry of its term", () => {
    expect(commitCommand().replica.core.lastCommit).toEqual({ index: 2, term: 1 });
    expect(createLeader().core.lastCommit).toBeNull();
    const follower = createFollower();
    follower.step({ reportedCommit: { index: 3, term: 2 } });
    expect(follower.core.lastCommit).toBeNull();
  });
});

describe("commit index broadcast", () => {
  it("waits for the next step and piggybacks on its entries", () => {
    const { replica, sent } = commitCommand();
    expect(summarizeCommits(sent)).toEqual([]);
    expect(summarizeCommits(replica.step({ proposals: [bytes("b")] }))).toEqual([[1, 2]]);
    expect(summarizeCommits(replica.step({}))).toEqual([]);
  });

  it("sends one empty append if the next step has no entries", () => {
    const { replica } = commitCommand();
    expect(summarizeCommits(replica.step({}))).toEqual([[0, 2]]);
    expect(summarizeCommits(replica.step({}))).toEqual([]);
  });

  it("requests another step through commitBroadcastPending", () => {
    const { replica } = commitCommand();
    expect(replica.core.step({}).commitBroadcastPending).toBe(false);
    const lone = createLeader({ configuration: group([1]) });
    expect(lone.core.step({ proposals: [bytes("a")] }).commitBroadcastPending).toBe(false);
    const other = createReplicatingLeader();
    other.step({});
    propose(other, "a");
    other.sync();
    expect(other.core.step({ messages: [accepted(route, 2)] }).commitBroadcastPending).toBe(true);
  });

  it("sends immediately with eagerCommits", () => {
    const { replica, sent } = commitCommand({ eagerCommits: true });
    expect(summarizeCommits(sent)).toEqual([[0, 2]]);
    expect(summarizeCommits(replica.step({}))).toEqual([]);
  });

  it("skips a follower that has no newly committed entries", () => {
    const { replica } = commitCommand();
    const toThird = only("AppendEntries", replica.step({})).filter(({ to }) => to === 3);
    expect(toThird).toEqual([]);
  });

  it("sends before TimeoutNow, after which the target ignores this term", () => {
    const { replica } = commitCommand();
    const sent = replica.step({ transferTo: 2 });
    expect(sent.map(({ type, to }) => [type, to])).toEqual([
      ["AppendEntries", 2],
      ["TimeoutNow", 2],
    ]);
    expect(summarizeCommits(sent)).toEqual([[0, 2]]);
  });

  it("reaches a removed member before the leader stops tracking it", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.change(1, change("r3"));
    expect(cluster.at(1).status.configuration.voters).toEqual([1, 2]);
    expect(cluster.at(3).status.configuration.voters).toEqual([1, 2]);
  });

  it("is cancelled when the leader steps down", () => {
    const { replica } = commitCommand();
    const sent = replica.receive({
      type: "Heartbeat",
      group: 0,
      from: 3,
      to: 1,
      term: 2,
      commitIndex: 0,
      readRound: 0,
    });
    expect(summarizeCommits(sent)).toEqual([]);
    expect(replica.core.step({}).commitBroadcastPending).toBe(false);
  });
});
