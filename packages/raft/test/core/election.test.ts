import { describe, expect, it } from "vitest";
import { bytes, TestCluster, texts } from "./cluster.ts";

describe("election", () => {
  it("elects the first node to time out in a new term (Raft §5.2)", () => {
    const cluster = new TestCluster(3);
    cluster.tick(11);
    expect(cluster.at(1).core.status()).toMatchObject({
      role: "leader",
      currentTerm: 1,
      leaderId: 1,
    });
    expect(cluster.at(2).core.status()).toMatchObject({
      role: "follower",
      currentTerm: 1,
      leaderId: 1,
    });
    expect(cluster.at(3).core.status()).toMatchObject({
      role: "follower",
      currentTerm: 1,
      leaderId: 1,
    });
  });

  it("elects a single voter only after its own vote is durable", () => {
    const replica = new TestCluster(1).at(1);
    replica.step({ campaign: true });
    replica.sync(1);
    expect(replica.core.status()).toMatchObject({ role: "candidate", commitIndex: 0 });
    replica.sync();
    expect(replica.core.status()).toMatchObject({ role: "leader" });
    replica.sync();
    expect(replica.core.status()).toMatchObject({ commitIndex: 1 });
  });

  it("sends a vote only after it is durable (invariant: persist before acknowledging)", () => {
    const cluster = new TestCluster(3, { preVote: false });
    cluster.at(1).step({ campaign: true });
    const request = cluster
      .at(1)
      .sync()
      .find(({ to }) => to === 2);
    const voter = cluster.at(2);
    expect(voter.step({ messages: request === undefined ? [] : [request] })).toEqual([]);
    expect(voter.sync()).toMatchObject([{ type: "RequestVoteResponse", to: 1, granted: true }]);
    expect(voter.disk.hardState).toMatchObject({ currentTerm: 1, votedFor: 1 });
  });

  it("requests votes only after its own vote and its log are durable", () => {
    const cluster = new TestCluster(3, { preVote: false });
    const candidate = cluster.at(1);
    // An unsynced entry counts in lastLogIndex. If a crash lost it, a delayed vote could elect a
    // leader without it. If a crash lost the vote, the node could campaign twice in one term.
    const append = {
      type: "AppendEntries",
      group: 0,
      from: 2,
      to: 1,
      term: 1,
      prevLogIndex: 0,
      prevLogTerm: 0,
      leaderCommit: 0,
    } as const;
    candidate.step({
      messages: [
        { ...append, entries: [{ index: 1, term: 1, kind: "command", data: bytes("a") }] },
      ],
    });
    expect(candidate.step({ campaign: true })).toEqual([]);
    expect(candidate.sync(1).filter(({ type }) => type === "RequestVote")).toEqual([]);
    expect(candidate.sync(1)).toMatchObject([
      { type: "RequestVote", term: 2, lastLogIndex: 1 },
      { type: "RequestVote", term: 2, lastLogIndex: 1 },
    ]);
    expect(candidate.disk).toMatchObject({
      entries: [{ index: 1 }],
      hardState: { currentTerm: 2, votedFor: 1 },
    });
  });

  it("grants one vote per term, even across a restart (Raft §5.2)", () => {
    const cluster = new TestCluster(3, { preVote: false });
    const voteRequest = (from: number) =>
      ({
        type: "RequestVote",
        group: 0,
        from,
        to: 3,
        term: 1,
        lastLogIndex: 0,
        lastLogTerm: 0,
        leadershipTransfer: false,
      }) as const;
    const voter = cluster.at(3);
    voter.step({ messages: [voteRequest(1)] });
    expect(voter.sync()).toMatchObject([{ granted: true }]);
    voter.restart();
    voter.step({ messages: [voteRequest(2)] });
    expect(voter.sync()).toMatchObject([{ type: "RequestVoteResponse", to: 2, granted: false }]);
    voter.step({ messages: [voteRequest(1)] });
    expect(voter.sync()).toMatchObject([{ to: 1, granted: true }]);
  });

  it("rejects a candidate whose log is behind (Raft §5.4.1)", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.partition(3);
    cluster.run(1, { proposals: [bytes("a")] });
    cluster.heal();
    cluster.filter = ({ from, to }) => from !== 1 && to !== 1;
    cluster.tick(40);
    expect(cluster.at(3).core.status().role).not.toBe("leader");
    expect(cluster.at(2).core.status().role).toBe("leader");
    cluster.heal();
    cluster.tick(3);
    expect(texts(cluster.at(3).applied)).toEqual(["a"]);
  });

  it("does not raise the term of a partitioned node with pre-vote (thesis §9.6)", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.partition(3);
    cluster.tick(100);
    expect(cluster.at(3).core.status()).toMatchObject({ role: "preCandidate", currentTerm: 1 });
    cluster.heal();
    cluster.tick(2);
    expect(cluster.at(1).core.status()).toMatchObject({ role: "leader", currentTerm: 1 });
    expect(cluster.at(3).core.status()).toMatchObject({ role: "follower", leaderId: 1 });
  });

  it("makes a leader without a quorum step down (check-quorum)", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.partition(1);
    cluster.tick(25);
    expect(cluster.at(1).core.status()).toMatchObject({ leaderId: 0 });
    expect(cluster.at(1).core.status().role).not.toBe("leader");
    expect(cluster.at(2).core.status().role).toBe("leader");
  });

  it("ignores a higher-term vote request during the leader lease (thesis §4.2.3)", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    const rival = {
      type: "RequestVote",
      group: 0,
      from: 3,
      to: 2,
      term: 9,
      lastLogIndex: 9,
      lastLogTerm: 9,
      leadershipTransfer: false,
    } as const;
    cluster.drain(cluster.at(2).step({ messages: [rival] }));
    expect(cluster.at(2).core.status()).toMatchObject({ currentTerm: 1, leaderId: 1 });
    expect(cluster.at(2).traced("drop")).toContainEqual({
      type: "drop",
      message: rival,
      reason: "leaderIsAlive",
    });
  });

  it("transfers leadership, and aborts if the target is unreachable (thesis §3.10)", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.run(1, { transferTo: 3 });
    expect(cluster.at(3).core.status()).toMatchObject({ role: "leader", currentTerm: 2 });
    cluster.partition(2);
    cluster.run(3, { transferTo: 2 });
    cluster.run(3, { proposals: [bytes("no")] });
    expect(cluster.at(3).core.step({ proposals: [bytes("no")] }).proposed).toMatchObject({
      count: 0,
      rejection: "transferring",
    });
    cluster.tick(11);
    expect(cluster.at(3).core.step({ proposals: [bytes("yes")] }).proposed).toMatchObject({
      count: 1,
      rejection: null,
    });
  });
});
