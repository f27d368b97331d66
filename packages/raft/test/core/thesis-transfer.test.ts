import { describe, expect, it } from "vitest";
import { encodeConfigurationChange } from "../../src/configuration/index.ts";
import { bytes, change, group, TestCluster, TestReplica } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import {
  accepted,
  append,
  createSnapshot,
  heartbeat,
  heartbeatResponse,
  install,
  only,
  requestVote,
  timeoutNow,
  vote,
} from "./messages.ts";

/** Creates a leader whose follower 2 is up to date and whose follower 3 has no entries. */
function leader(options = {}): TestReplica {
  const replica = createLeader({ options });
  replica.receiveAndSync(accepted({ from: 2, to: 1, term: 1 }, 1));
  return replica;
}

/** Returns the transfer phases without repeats, since every heartbeat resends `TimeoutNow`. */
const phases = (replica: TestReplica): string[] =>
  replica
    .traced("transfer")
    .map(({ phase, target }) => `${phase} ${target}`)
    .filter((phase, i, all) => phase !== all[i - 1]);

describe("thesis §3.10, leadership transfer", () => {
  it("§3.10: rejects proposals and changes during a transfer", () => {
    const replica = leader();
    replica.step({ transferTo: 2, proposals: [bytes("a")] });
    expect(replica.proposed).toMatchObject({ count: 0, rejection: "transferring" });
    replica.step({ change: { change: change("l4"), mustKeepQuorum: false } });
    expect(replica.changed).toMatchObject({ accepted: false, rejection: "transferring" });
    expect(replica.status).toMatchObject({ transferTarget: 2, lastIndex: 1 });
  });

  it("§3.10: sends TimeoutNow immediately to an up-to-date target", () => {
    expect(only("TimeoutNow", leader().step({ transferTo: 2 }))).toEqual([
      timeoutNow({ from: 1, to: 2, term: 1 }),
    ]);
  });

  it("§3.10: brings a lagging target up to date first", () => {
    const replica = leader();
    replica.step({ proposals: [bytes("a")] });
    replica.sync();
    expect(replica.step({ transferTo: 2 })).toMatchObject([{ type: "AppendEntries", to: 2 }]);
    expect(replica.receive(accepted({ from: 2, to: 1, term: 1 }, 2))).toContainEqual(
      timeoutNow({ from: 1, to: 2, term: 1 }),
    );
  });

  it("§3.10: does not send TimeoutNow on another follower's response", () => {
    const replica = leader();
    replica.step({ proposals: [bytes("a")] });
    replica.sync();
    replica.step({ transferTo: 2 });
    expect(only("TimeoutNow", replica.receive(accepted({ from: 3, to: 1, term: 1 }, 2)))).toEqual(
      [],
    );
  });

  it("§3.10: campaigns immediately on TimeoutNow, bypassing pre-vote and the lease", () => {
    const target = new TestReplica(2);
    target.receiveAndSync(append({ from: 1, to: 2, term: 1 }, [0, 0], [1]));
    target.receive(timeoutNow({ from: 1, to: 2, term: 1 }));
    const requests = only("RequestVote", target.sync());
    expect(requests).toMatchObject(
      [1, 3].map((to) => requestVote({ from: 2, to, term: 2 }, 1, 1, true)),
    );
    const voter = new TestReplica(3);
    voter.receiveAndSync(append({ from: 1, to: 3, term: 1 }, [0, 0], [1]));
    expect(
      voter.receiveAndSync(requestVote({ from: 2, to: 3, term: 2 }, 1, 1, true)),
    ).toMatchObject([{ granted: true }]);
  });

  it("§3.10: campaigns after applying a pending change, unless a heartbeat intervenes", () => {
    for (const sendsHeartbeat of [false, true]) {
      const cluster = new TestCluster(3);
      cluster.elect(1);
      cluster.at(2).holdApply = true;
      cluster.change(1, change("l4"));
      cluster.run(1, { transferTo: 2 });
      cluster.filter = ({ type }) => type !== "TimeoutNow";
      if (sendsHeartbeat) cluster.tick(1);
      cluster.at(2).holdApply = false;
      cluster.drain(cluster.at(2).finishApply());
      expect(cluster.leader.id).toBe(sendsHeartbeat ? 1 : 2);
    }
  });

  it("§3.10: makes the old leader follow the target", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.run(1, { proposals: [bytes("a")] });
    cluster.run(1, { transferTo: 2 });
    expect(cluster.at(1).status).toMatchObject({
      role: "follower",
      leaderId: 2,
      currentTerm: 2,
      transferTarget: 0,
    });
    cluster.run(2, { proposals: [bytes("b")] });
    for (const id of [1, 2, 3]) expect(cluster.at(id).state).toEqual(["a", "b"]);
  });

  it("§3.10: aborts after an election timeout and accepts proposals again", () => {
    const replica = leader();
    replica.step({ ticks: 7 });
    replica.step({ transferTo: 2 });
    for (let tick = 1; tick <= 9; tick++) {
      replica.receive(heartbeatResponse({ from: 2, to: 1, term: 1 }));
      replica.step({ ticks: 1 });
      expect(replica.status.transferTarget).toBe(2);
    }
    replica.step({ ticks: 1, proposals: [bytes("a")] });
    expect(replica.status).toMatchObject({ transferTarget: 0, role: "leader" });
    expect(replica.proposed).toMatchObject({ count: 1, rejection: null });
    expect(phases(replica)).toEqual(["started 2", "timeoutNow 2", "aborted 2"]);
  });

  it.each([
    ["itself", 1, group([1, 2, 3])],
    ["a learner", 4, group([1, 2, 3], { learners: [4] })],
    ["a non-member", 9, group([1, 2, 3])],
  ])("§3.10: rejects a transfer to %s", (_, target, configuration) => {
    const replica = createLeader({ configuration });
    expect(replica.step({ transferTo: target })).toEqual([]);
    expect(replica.status.transferTarget).toBe(0);
    expect(phases(replica)).toEqual([`rejected ${target}`]);
  });

  it("ignores a transfer request on a follower", () => {
    const replica = new TestReplica(1);
    replica.receiveAndSync(heartbeat({ from: 2, to: 1, term: 1 }));
    replica.step({ transferTo: 3 });
    expect(phases(replica)).toEqual([]);
  });

  it("keeps the transfer for the same target and replaces it for another", () => {
    const replica = leader();
    replica.step({ transferTo: 2 });
    replica.step({ ticks: 5 });
    replica.step({ transferTo: 2 });
    replica.step({ transferTo: 3 });
    expect(phases(replica)).toEqual([
      "started 2",
      "timeoutNow 2",
      "repeated 2",
      "replaced 2",
      "started 3",
    ]);
    expect(replica.status.transferTarget).toBe(3);
  });

  it("aborts when the target is removed or demoted", () => {
    for (const steps of ["r3", "l3"]) {
      const cluster = new TestCluster(3);
      cluster.elect(1);
      cluster.at(1).holdApply = true;
      cluster.change(1, change(steps));
      cluster.filter = ({ type }) => type !== "TimeoutNow";
      cluster.run(1, { transferTo: 3 });
      cluster.drain(cluster.at(1).finishApply());
      expect(cluster.at(1).status).toMatchObject({ role: "leader", transferTarget: 0 });
    }
  });

  it("transfers to a voter in the outgoing configuration", () => {
    const cluster = new TestCluster(group([1, 2], { votersOutgoing: [1, 2, 3] }));
    cluster.elect(1);
    cluster.run(1, { transferTo: 3 });
    expect(cluster.leader.id).toBe(3);
  });

  it("ignores TimeoutNow unless it comes from the current leader", () => {
    const replica = new TestReplica(2);
    replica.receiveAndSync(heartbeat({ from: 1, to: 2, term: 3 }));
    for (const forged of [
      timeoutNow({ from: 3, to: 2, term: 3 }),
      timeoutNow({ from: 1, to: 2, term: 2 }),
      timeoutNow({ from: 3, to: 2, term: 9 }),
    ]) {
      replica.receiveAndSync(forged);
      expect(replica.status.role).toBe("follower");
    }
    // The last message carried a higher term, whose leader is unknown.
    expect(replica.status.currentTerm).toBe(9);
  });

  it("skips the campaign on a learner, during a restore or with an unapplied change", () => {
    const learner = new TestReplica(4, { configuration: group([1, 2, 3], { learners: [4] }) });
    learner.receiveAndSync(
      heartbeat({ from: 1, to: 4, term: 1 }),
      timeoutNow({ from: 1, to: 4, term: 1 }),
    );
    expect(learner.traced("campaignSkipped")).toMatchObject([{ obstacle: "notVoter" }]);
    const behind = new TestReplica(2, { log: [1], hardState: { commitIndex: 1 } });
    behind.holdApply = true;
    behind.restart();
    behind.receiveAndSync(
      heartbeat({ from: 1, to: 2, term: 1 }),
      timeoutNow({ from: 1, to: 2, term: 1 }),
    );
    expect(behind.traced("campaignSkipped")).toMatchObject([{ obstacle: "unappliedChange" }]);
    const restoring = new TestReplica(2);
    restoring.disk.snapshots.push({ metadata: createSnapshot(5, 1), state: [] });
    restoring.holdRestore = true;
    restoring.receiveAndSync(
      install({ from: 1, to: 2, term: 1 }, createSnapshot(5, 1)),
      timeoutNow({ from: 1, to: 2, term: 1 }),
    );
    expect(restoring.traced("campaignSkipped")).toMatchObject([{ obstacle: "restoring" }]);
    restoring.step({ ticks: 50 });
    expect(restoring.status.role).toBe("follower");
    restoring.finishRestore();
    restoring.step({ ticks: 1 });
    expect(restoring.status.role).toBe("preCandidate");
  });

  it("completes on a repeated TimeoutNow if the first one precedes a change's commit", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    // Node 2 does not learn that the change is committed.
    cluster.filter = ({ to, type }) =>
      to !== 2 || type === "TimeoutNow" || type === "RequestVoteResponse";
    const entry = {
      index: 2,
      term: 1,
      kind: "configuration",
      data: encodeConfigurationChange(change("l4")),
    } as const;
    cluster.change(1, change("l4"));
    cluster.run(2, {
      messages: [{ ...append({ from: 1, to: 2, term: 1 }, [1, 1], []), entries: [entry] }],
    });
    cluster.run(1, { transferTo: 2 });
    expect(cluster.at(2).traced("campaignSkipped")).toMatchObject([
      { obstacle: "unappliedChange" },
    ]);
    expect(cluster.at(1).status.role).toBe("leader");
    cluster.heal();
    cluster.tick(3);
    expect(cluster.leader.id).toBe(2);
  });

  it("clears the transfer when the leader is deposed", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.filter = ({ type }) => type !== "TimeoutNow";
    cluster.run(1, { transferTo: 2 });
    cluster.run(1, { messages: [vote({ from: 3, to: 1, term: 5 }, false)] });
    expect(cluster.at(1).status).toMatchObject({ role: "follower", transferTarget: 0 });
    cluster.heal();
    cluster.tick(40);
    if (cluster.leader.id !== 1) cluster.run(cluster.leader.id, { transferTo: 1 });
    expect(cluster.leader.id).toBe(1);
    cluster.run(1, { proposals: [bytes("a")] });
    expect(cluster.at(1).proposed).toMatchObject({ count: 1, rejection: null });
  });

  it("leaves a joint configuration after a failed transfer without a new proposal", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.join(4);
    const replica = cluster.at(1);
    replica.holdApply = true;
    cluster.change(1, change("v4", "implicit"));
    cluster.filter = ({ type }) => type !== "TimeoutNow";
    cluster.run(1, { transferTo: 2 });
    replica.holdApply = false;
    while (replica.applying !== null) cluster.drain(replica.finishApply());
    expect(replica.status.configuration.votersOutgoing).toEqual([1, 2, 3]);
    cluster.tick(11);
    expect(replica.status).toMatchObject({ role: "leader", configuration: group([1, 2, 3, 4]) });
  });

  it("steps down when partitioned, despite repeated transfer requests", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    const replica = cluster.at(1);
    cluster.partition(1);
    for (let tick = 0; tick < 40; tick++) {
      replica.step({ ticks: 1 });
      if (tick % 8 === 0) replica.step({ transferTo: 2 + ((tick / 8) % 2) });
    }
    expect(replica.traced("quorumLost")).toHaveLength(1);
    expect(replica.status.role).not.toBe("leader");
  });

  it("gives each transfer its own election timeout", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.tick(2);
    cluster.filter = ({ type }) => type !== "TimeoutNow";
    cluster.run(1, { transferTo: 2 });
    cluster.tick(11);
    expect(cluster.at(1).status.transferTarget).toBe(0);
    cluster.run(1, { transferTo: 3 });
    cluster.tick(5);
    expect(cluster.at(1).status.transferTarget).toBe(3);
  });
});
