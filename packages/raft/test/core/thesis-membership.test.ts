import { describe, expect, it } from "vitest";
import { encodeConfigurationChange, leaveJointChange } from "../../src/configuration/index.ts";
import type { Message } from "../../src/index.ts";
import { bytes, change, group, TestCluster, TestReplica } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import { accepted, append, heartbeat, only, timeoutNow } from "./messages.ts";

describe("thesis §4.1, one server at a time", () => {
  it("§4.1: uses one entry and a barrier for a single change, without joint consensus", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.join(4);
    expect(cluster.change(1, change("v4"))).toMatchObject({ accepted: true, index: 2, term: 1 });
    expect(
      cluster
        .at(1)
        .traced("configuration")
        .map(({ configuration }) => configuration),
    ).toEqual([group([1, 2, 3]), group([1, 2, 3, 4])]);
    expect(cluster.at(1).disk.entries.map(({ kind }) => kind)).toEqual([
      "bootstrap",
      "configuration",
      "noop",
    ]);
  });

  it("§4.1 (departure): rejects a change until the previous one is applied", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.at(1).holdApply = true;
    expect(cluster.change(1, change("l4"))).toMatchObject({ accepted: true });
    expect(cluster.at(1).status).toMatchObject({ commitIndex: 2, appliedIndex: 1 });
    expect(cluster.change(1, change("l5"))).toMatchObject({
      accepted: false,
      rejection: "changePending",
    });
    cluster.drain(cluster.at(1).finishApply());
    expect(cluster.change(1, change("l5"))).toMatchObject({ accepted: true });
  });

  it("§4.1: rejects changes until a new leader has applied its inherited entries", () => {
    const entry = {
      index: 2,
      term: 1,
      kind: "configuration",
      data: encodeConfigurationChange(change("v4")),
    } as const;
    const leader = new TestReplica(1, { options: { preVote: false } });
    leader.receiveAndSync({
      ...append({ from: 2, to: 1, term: 1 }, [1, 1], [1]),
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [{ index: 1, term: 1, kind: "noop", data: bytes("") }, entry],
    });
    leader.step({ ticks: 11 });
    leader.sync();
    leader.receiveAndSync({
      type: "RequestVoteResponse",
      group: 0,
      from: 2,
      to: 1,
      term: 2,
      granted: true,
    });
    leader.step({ change: { change: change("l5"), mustKeepQuorum: false } });
    expect(leader.changed).toMatchObject({ accepted: false, rejection: "changePending" });
    leader.receiveAndSync(accepted({ from: 2, to: 1, term: 2 }, 3));
    expect(leader.status.configuration).toEqual(group([1, 2, 3, 4]));
    leader.step({ change: { change: change("l5"), mustKeepQuorum: false } });
    expect(leader.changed).toMatchObject({ accepted: true, index: 5 });
  });

  it("§4.1: removes an unreachable member", () => {
    const cluster = new TestCluster(4);
    cluster.elect(1);
    cluster.stop(4);
    cluster.change(1, change("r4"));
    expect(cluster.at(2).status.configuration).toEqual(group([1, 2, 3]));
  });
});

describe("thesis §4.2, availability", () => {
  it("§4.2.1: commits while learners catch up", () => {
    const leader = createLeader({ configuration: group([1], { learners: [2, 3, 4] }) });
    leader.step({ proposals: [bytes("a")] });
    leader.sync();
    expect(leader.status.commitIndex).toBe(2);
  });

  it("§4.2.1: lets learners grant votes, but not campaign or count in an election", () => {
    const configuration = group([1, 2, 3], { learners: [4] });
    const learner = new TestReplica(4, { configuration, options: { preVote: false } });
    learner.receiveAndSync(append({ from: 1, to: 4, term: 1 }, [0, 0], [1]));
    learner.receiveAndSync(timeoutNow({ from: 1, to: 4, term: 1 }));
    expect(learner.status.role).toBe("follower");
    learner.step({ ticks: 10 });
    expect(
      learner.receiveAndSync({
        type: "RequestVote",
        group: 0,
        from: 2,
        to: 4,
        term: 2,
        lastLogIndex: 1,
        lastLogTerm: 1,
        leadershipTransfer: false,
      }),
    ).toMatchObject([{ granted: true }]);
    const candidate = new TestReplica(1, { configuration, options: { preVote: false } });
    candidate.step({ campaign: true });
    expect(only("RequestVote", candidate.sync()).map(({ to }) => to)).toEqual([2, 3]);
    candidate.receiveAndSync({
      type: "RequestVoteResponse",
      group: 0,
      from: 4,
      to: 1,
      term: 1,
      granted: true,
    });
    expect(candidate.status.role).toBe("candidate");
  });

  it("§4.2.2: steps down only when its own removal is applied", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.at(1).holdApply = true;
    cluster.change(1, change("r1"));
    expect(cluster.at(1).status).toMatchObject({ role: "leader", commitIndex: 2 });
    cluster.drain(cluster.at(1).finishApply());
    expect(cluster.at(1).status).toMatchObject({
      role: "follower",
      leaderId: 0,
      configuration: group([2, 3]),
    });
    cluster.tick(15);
    expect(cluster.leader.status.configuration).toEqual(group([2, 3]));
  });

  it("§4.2.2: steps down when demoted to a learner", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.change(1, change("l1"));
    expect(cluster.at(1).status).toMatchObject({
      role: "follower",
      configuration: group([2, 3], { learners: [1] }),
    });
    cluster.tick(60);
    expect([2, 3]).toContain(cluster.leader.id);
    expect(cluster.at(1).status.leaderId).toBe(cluster.leader.id);
  });

  it("§4.2.2: rejects proposals on a removed leader without stepDownOnRemoval", () => {
    const cluster = new TestCluster(3, { confirmChanges: false, stepDownOnRemoval: false });
    cluster.elect(1);
    cluster.change(1, change("r1"));
    expect(cluster.at(1).status.role).toBe("leader");
    cluster.run(1, { proposals: [bytes("a")] });
    expect(cluster.at(1).proposed).toMatchObject({ count: 0, rejection: "removed" });
    expect(cluster.change(1, change("v1"))).toMatchObject({
      accepted: false,
      rejection: "removed",
    });
  });

  it("§4.2.2 (departure): leads until its removal is confirmed, then transfers", () => {
    const cluster = new TestCluster(2);
    cluster.elect(1);
    // The change is acknowledged, but every message that reports its commit is lost.
    cluster.filter = (message) => !reportsCommit(message, 2);
    cluster.change(1, change("r1"));
    cluster.tick(5);
    expect(cluster.at(2).status.configuration).toEqual(group([1, 2]));
    expect(cluster.at(1).status).toMatchObject({ role: "leader", configuration: group([2]) });
    expect(cluster.at(1).traced("changeConfirmed")).toHaveLength(1);
    cluster.run(1, { proposals: [bytes("a")] });
    expect(cluster.at(1).proposed).toMatchObject({ rejection: "transferring" });
    cluster.heal();
    cluster.tick(1);
    expect(cluster.at(1).traced("changeConfirmed")).toHaveLength(2);
    // Node 2 leads immediately, and can be re-elected without the removed node.
    expect(cluster.leader.id).toBe(2);
    cluster.stop(1);
    cluster.restart(2);
    cluster.tick(25);
    expect(cluster.leader.id).toBe(2);
  });

  it("§4.2.2: campaigns after applying the removal, without a second TimeoutNow", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.at(2).holdApply = true;
    cluster.change(1, change("r1"));
    cluster.stop(1);
    expect(cluster.at(2).traced("campaignSkipped")).toMatchObject([
      { obstacle: "unappliedChange" },
    ]);
    cluster.at(2).holdApply = false;
    cluster.drain(cluster.at(2).finishApply());
    expect(cluster.leader.id).toBe(2);
  });

  it("§4.2.2: campaigns as a replacement after applying its own promotion", () => {
    const cluster = new TestCluster(1);
    cluster.elect(1);
    cluster.join(2);
    cluster.change(1, change("l2"));
    cluster.at(2).holdApply = true;
    cluster.change(1, change("v2 r1"));
    cluster.stop(1);
    expect(cluster.at(2).traced("campaignSkipped")).toMatchObject([{ obstacle: "notVoter" }]);
    cluster.at(2).holdApply = false;
    cluster.drain(cluster.at(2).finishApply());
    expect(cluster.leader.id).toBe(2);
  });

  it("§4.2.2: sends TimeoutNow only to the requested target when removed", () => {
    const leader = createLeader();
    leader.step({ change: { change: change("r1"), mustKeepQuorum: false } });
    leader.sync();
    leader.receiveAndSync(accepted({ from: 2, to: 1, term: 1 }, 2));
    leader.step({ transferTo: 3 });
    leader.receiveAndSync(accepted({ from: 2, to: 1, term: 1 }, 3));
    const timeoutNows = only(
      "TimeoutNow",
      leader.receiveAndSync(accepted({ from: 3, to: 1, term: 1 }, 3)),
    );
    expect([...new Set(timeoutNows.map(({ to }) => to))]).toEqual([3]);
    expect(leader.status.role).toBe("follower");
  });

  // At first only the leader knows that the removal is committed. The removed node is then shut
  // down.
  it("§4.2.2: survives the loss of the leader once a change is confirmed", () => {
    const cluster = new TestCluster(4);
    cluster.elect(1);
    cluster.filter = (message) => !reportsCommit(message, 2);
    cluster.change(1, change("r4"));
    expect(cluster.at(1).traced("changeConfirmed")).toHaveLength(1);
    cluster.filter = ({ to }) => to !== 3;
    cluster.tick(1);
    expect(cluster.at(1).traced("changeConfirmed")).toHaveLength(2);
    cluster.stop(1);
    cluster.stop(4);
    cluster.restart(2);
    cluster.heal();
    cluster.tick(60);
    expect([2, 3]).toContain(cluster.leader.id);
  });

  it("§4.2.2: removes the leader of a two-node cluster", () => {
    const cluster = new TestCluster(2);
    cluster.elect(1);
    cluster.change(1, change("r1"));
    cluster.tick(15);
    expect(cluster.leader.id).toBe(2);
    cluster.run(2, { proposals: [bytes("alone")] });
    expect(cluster.at(2).state).toEqual(["alone"]);
  });

  it("§4.2.3: needs the leader lease, not just pre-vote, to ignore a removed server", () => {
    const withLease = new TestReplica(2);
    withLease.receiveAndSync(heartbeat({ from: 1, to: 2, term: 1 }));
    expect(
      withLease.receiveAndSync({
        type: "PreVote",
        group: 0,
        from: 4,
        to: 2,
        term: 2,
        lastLogIndex: 9,
        lastLogTerm: 1,
      }),
    ).toEqual([]);
    const withoutLease = new TestReplica(2, { options: { checkQuorum: false } });
    withoutLease.receiveAndSync(heartbeat({ from: 1, to: 2, term: 1 }));
    expect(
      withoutLease.receiveAndSync({
        type: "PreVote",
        group: 0,
        from: 4,
        to: 2,
        term: 2,
        lastLogIndex: 9,
        lastLogTerm: 1,
      }),
    ).toMatchObject([{ granted: true }]);
  });
});

describe("thesis §4.3, arbitrary changes by joint consensus", () => {
  it("§4.3: lets the next leader leave the joint configuration after a failure", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    for (const id of [4, 5]) cluster.join(id);
    cluster.at(1).holdApply = true;
    cluster.change(1, change("v4 v5"));
    cluster.tick(2);
    expect(cluster.at(2).status.configuration).toEqual(
      group([1, 2, 3, 4, 5], { votersOutgoing: [1, 2, 3], autoLeave: true }),
    );
    cluster.stop(1);
    cluster.tick(40);
    expect(cluster.leader.status.configuration).toEqual(group([1, 2, 3, 4, 5]));
    expect(cluster.leader.traced("autoLeave")).toHaveLength(1);
  });

  it("§4.3: replicates commands but rejects further changes while joint", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.join(4);
    cluster.change(1, change("v4", "explicit"));
    cluster.run(1, { proposals: [bytes("a")] });
    expect(cluster.at(4).state).toEqual(["a"]);
    expect(cluster.change(1, change("v5"))).toMatchObject({
      accepted: false,
      rejection: "alreadyJoint",
    });
    expect(cluster.change(1, leaveJointChange)).toMatchObject({ accepted: true });
    expect(cluster.at(4).status.configuration).toEqual(group([1, 2, 3, 4]));
  });

  it("campaigns after another leader has overwritten an uncommitted change", () => {
    const replica = new TestReplica(1, { log: [1], hardState: { currentTerm: 1, commitIndex: 1 } });
    const overwritten = {
      index: 2,
      term: 1,
      kind: "configuration",
      data: new Uint8Array(0),
    } as const;
    replica.receiveAndSync({
      ...append({ from: 2, to: 1, term: 1 }, [1, 1], []),
      entries: [overwritten],
    });
    replica.holdApply = true;
    replica.receiveAndSync(append({ from: 3, to: 1, term: 2 }, [1, 1], [2], 2));
    replica.step({ campaign: true });
    expect(replica.traced("campaignSkipped").map(({ obstacle }) => obstacle)).toEqual([]);
  });
});

const reportsCommit = (message: Message, index: number): boolean =>
  (message.type === "AppendEntries" && message.leaderCommit >= index) ||
  (message.type === "Heartbeat" && message.commitIndex >= index);
