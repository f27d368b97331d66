import { describe, expect, it } from "vitest";
import { encodeConfigurationChange, leaveJointChange } from "../../src/configuration/index.ts";
import { bytes, change, group, TestCluster } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import { accepted, heartbeatResponse, only } from "./messages.ts";

/** Creates a cluster of three with a leader, and two nodes that are ready to join. */
function createCluster(): TestCluster {
  const cluster = new TestCluster(3);
  cluster.elect(1);
  for (const id of [4, 5]) cluster.join(id);
  return cluster;
}

const history = (cluster: TestCluster, id = 1) =>
  cluster
    .at(id)
    .traced("configuration")
    .slice(1)
    .map(({ configuration }) => configuration);

describe("transitions", () => {
  it("applies a single change in one step with auto", () => {
    const cluster = createCluster();
    cluster.change(1, change("v4"));
    expect(history(cluster)).toEqual([group([1, 2, 3, 4])]);
    cluster.change(1, change("r4"));
    expect(history(cluster).at(-1)).toEqual(group([1, 2, 3]));
  });

  it("enters and leaves a joint configuration for several changes with auto", () => {
    const cluster = createCluster();
    cluster.change(1, change("v4 r3"));
    const joint = group([1, 2, 4], { votersOutgoing: [1, 2, 3], autoLeave: true });
    for (const id of [1, 2]) expect(history(cluster, id)).toEqual([joint, group([1, 2, 4])]);
    expect(cluster.at(1).traced("autoLeave")).toEqual([
      { type: "autoLeave", index: 3, configuration: joint },
    ]);
    // The third entry after the bootstrap entry is the barrier.
    expect(cluster.at(1).status.lastIndex).toBe(4);
  });

  it("enters and leaves a joint configuration for a single change with implicit", () => {
    const cluster = createCluster();
    cluster.change(1, change("v4", "implicit"));
    expect(history(cluster)).toEqual([
      group([1, 2, 3, 4], { votersOutgoing: [1, 2, 3], autoLeave: true }),
      group([1, 2, 3, 4]),
    ]);
  });

  it("stays in the joint configuration until a leave change with explicit", () => {
    const cluster = createCluster();
    cluster.change(1, change("v4", "explicit"));
    cluster.tick(30);
    expect(history(cluster)).toEqual([group([1, 2, 3, 4], { votersOutgoing: [1, 2, 3] })]);
    cluster.change(1, leaveJointChange);
    expect(history(cluster).at(-1)).toEqual(group([1, 2, 3, 4]));
  });

  it("keeps a demoted voter voting until the joint configuration is left", () => {
    const cluster = createCluster();
    cluster.change(1, change("l3 v4", "explicit"));
    expect(history(cluster)).toEqual([
      group([1, 2, 4], { votersOutgoing: [1, 2, 3], learnersNext: [3] }),
    ]);
    expect(cluster.at(1).progress(3).isLearner).toBe(false);
    cluster.change(1, leaveJointChange);
    expect(history(cluster).at(-1)).toEqual(group([1, 2, 4], { learners: [3] }));
    expect(cluster.at(1).progress(3).isLearner).toBe(true);
  });

  it("keeps a demoted leader leading until the joint configuration is left", () => {
    const cluster = createCluster();
    cluster.change(1, change("l1 v4", "explicit"));
    expect(cluster.at(1).status.role).toBe("leader");
    cluster.change(1, leaveJointChange);
    expect(cluster.at(1).status).toMatchObject({
      role: "follower",
      configuration: group([2, 3, 4], { learners: [1] }),
    });
  });

  it("logs updateNode with its context and leaves the configuration unchanged", () => {
    const cluster = createCluster();
    const context = bytes("10.0.0.3:4000");
    expect(
      cluster.change(1, {
        transition: "auto",
        changes: [{ type: "updateNode", nodeId: 3, context }],
      }),
    ).toMatchObject({ accepted: true });
    expect(cluster.at(2).status.configuration).toEqual(group([1, 2, 3]));
    expect(cluster.at(2).applied.at(-1)).toMatchObject({ kind: "configuration" });
  });

  it("replaces a failed node with a single change", () => {
    const cluster = createCluster();
    cluster.stop(3);
    cluster.change(1, change("v4 r3"), true);
    expect(cluster.at(4).status.configuration).toEqual(group([1, 2, 4]));
    cluster.run(1, { proposals: [bytes("a")] });
    expect(cluster.at(4).state).toEqual(["a"]);
  });

  it("transfers leadership within a joint configuration that replaces all voters", () => {
    const cluster = new TestCluster(1);
    cluster.elect(1);
    cluster.join(2);
    cluster.change(1, change("v2 r1", "explicit"));
    cluster.run(1, { transferTo: 2 });
    cluster.change(2, leaveJointChange);
    expect(cluster.leader).toMatchObject({ id: 2 });
    expect(cluster.at(2).status.configuration).toEqual(group([2]));
  });
});

describe("joining nodes", () => {
  it("learns the members from the log and can lead once it is a voter", () => {
    const cluster = createCluster();
    expect(cluster.at(4).status.configuration).toEqual(group([]));
    cluster.change(1, change("v4"));
    expect(history(cluster, 4)).toEqual([group([1, 2, 3, 4])]);
    expect(cluster.at(4).traced("configuration")[0]?.configuration).toEqual(group([1, 2, 3]));
    cluster.run(1, { transferTo: 4 });
    expect(cluster.leader.id).toBe(4);
  });

  it("keeps the learned configuration across a restart", () => {
    const cluster = createCluster();
    cluster.change(1, change("v4"));
    cluster.restart(4);
    expect(cluster.at(4).status.configuration).toEqual(group([1, 2, 3, 4]));
  });

  it("replicates to a new member immediately and counts it active for one quorum check", () => {
    const leader = createLeader({ configuration: group([1]) });
    leader.step({ change: { change: change("v2"), mustKeepQuorum: false } });
    const sent = leader.sync();
    expect(only("AppendEntries", sent)).toMatchObject([{ to: 2 }]);
    leader.step({ ticks: 10 });
    expect(leader.status.role).toBe("leader");
    leader.step({ ticks: 10 });
    expect(leader.status.role).toBe("follower");
  });

  it("catches up from a snapshot that predates its membership, then from the log", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.run(1, { proposals: [bytes("a"), bytes("b")] });
    cluster.drain(cluster.at(1).takeSnapshot(3));
    cluster.join(4);
    cluster.change(1, change("l4"));
    cluster.tick(3);
    expect(cluster.at(4).state).toEqual(["a", "b"]);
    expect(cluster.at(4).status).toMatchObject({
      compactedIndex: 3,
      configuration: group([1, 2, 3], { learners: [4] }),
    });
  });

  it("resets the progress of a node that is removed and added again", () => {
    const cluster = createCluster();
    cluster.change(1, change("l4"));
    expect(cluster.at(1).progress(4).matchIndex).toBe(2);
    cluster.change(1, change("r4"));
    cluster.filter = ({ from, to }) => from !== 4 && to !== 4;
    cluster.change(1, change("l4"));
    expect(cluster.at(1).progress(4)).toMatchObject({ matchIndex: 0, state: "probe" });
  });

  it("resets the progress of a node that is removed and added in one change", () => {
    const cluster = createCluster();
    cluster.change(1, change("l4"));
    cluster.filter = ({ from, to }) => from !== 4 && to !== 4;
    cluster.change(1, change("r4 l4"));
    expect(cluster.at(1).status.configuration).toEqual(group([1, 2, 3], { learners: [4] }));
    expect(cluster.at(1).progress(4)).toMatchObject({ matchIndex: 0, state: "probe" });
  });

  it("sends nothing to a removed node and drops its responses", () => {
    const cluster = createCluster();
    cluster.change(1, change("l4"));
    cluster.change(1, change("r4"));
    expect(only("Heartbeat", cluster.at(1).step({ ticks: 1 })).map(({ to }) => to)).toEqual([2, 3]);
    for (const late of [
      accepted({ from: 4, to: 1, term: 1 }, 2),
      heartbeatResponse({ from: 4, to: 1, term: 7 }),
    ]) {
      cluster.at(1).receive(late);
      expect(cluster.at(1).traced("drop").at(-1)).toMatchObject({
        reason: "unknownSender",
        message: late,
      });
    }
    expect(cluster.at(1).status.currentTerm).toBe(1);
  });
});

describe("quorum changes", () => {
  it("commits pending entries when the quorum shrinks", () => {
    const cluster = new TestCluster(4);
    cluster.elect(1);
    cluster.at(1).holdApply = true;
    cluster.change(1, change("r4"));
    cluster.filter = ({ from, to }) => [1, 2].includes(from) && [1, 2].includes(to);
    cluster.run(1, { proposals: [bytes("a")] });
    expect(cluster.at(1).status.commitIndex).toBe(2);
    cluster.drain(cluster.at(1).finishApply());
    const commits = cluster.at(1).traced("commit");
    expect(commits.at(-2)).toMatchObject({ index: 3 });
  });

  it("keeps the commit index when the quorum grows", () => {
    const cluster = createCluster();
    cluster.run(1, { proposals: [bytes("a")] });
    cluster.filter = ({ from, to }) => [1, 2].includes(from) && [1, 2].includes(to);
    cluster.change(1, change("v4 v5"));
    // Two of three commit entering the joint configuration. Leaving it needs three of five.
    expect(cluster.at(1).status).toMatchObject({ commitIndex: 3, lastIndex: 4 });
    cluster.heal();
    cluster.tick(2);
    expect(cluster.at(3).status.configuration).toEqual(group([1, 2, 3, 4, 5]));
  });

  it("ignores an invalid committed change on every replica", () => {
    const cluster = new TestCluster(3, { validateChanges: false });
    cluster.elect(1);
    for (const id of [1, 2, 3]) cluster.at(id).holdApply = true;
    cluster.change(1, change("r2"));
    cluster.change(1, leaveJointChange);
    cluster.change(1, change("l5 r1 r2 r3"));
    for (const id of [1, 2, 3]) {
      cluster.at(id).holdApply = false;
      while (cluster.at(id).applying !== null) cluster.drain(cluster.at(id).finishApply());
      expect(cluster.at(id).traced("changeIgnored")).toMatchObject([{ index: 3 }, { index: 4 }]);
      expect(cluster.at(id).status.configuration).toEqual(group([1, 3]));
    }
  });

  it("ignores undecodable configuration entries without crashing", () => {
    const follower = new TestCluster(3).at(2);
    const entry = (index: number, kind: "bootstrap" | "configuration", data: Uint8Array) => ({
      index,
      term: 1,
      kind,
      data,
    });
    const entries = [
      entry(1, "bootstrap", new Uint8Array([1, 9])),
      entry(2, "configuration", new Uint8Array()),
      entry(3, "configuration", encodeConfigurationChange(change("l4"))),
    ];
    follower.receiveAndSync({
      type: "AppendEntries",
      group: 0,
      from: 1,
      to: 2,
      term: 1,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries,
      leaderCommit: 3,
    });
    expect(follower.traced("changeIgnored")).toMatchObject([{ index: 1 }, { index: 2 }]);
    expect(follower.status.configuration).toEqual(group([1, 2, 3], { learners: [4] }));
  });
});

describe("a change in a newer format version", () => {
  it.each(["bootstrap", "configuration"] as const)(
    "drops the append instead of diverging in membership: %s",
    (kind) => {
      const follower = new TestCluster(3).at(2);
      const append = {
        type: "AppendEntries",
        group: 0,
        from: 1,
        to: 2,
        term: 1,
        prevLogIndex: 0,
        prevLogTerm: 0,
        leaderCommit: 1,
      } as const;
      follower.receiveAndSync({
        ...append,
        entries: [{ index: 1, term: 1, kind, data: new Uint8Array([3, 0, 0]) }],
      });
      expect(follower.traced("drop")).toMatchObject([{ reason: "unknownFormat" }]);
      expect(follower.status).toMatchObject({ lastIndex: 0, leaderId: 1 });
    },
  );
});

describe("a change that would leave no active quorum", () => {
  it.each([true, false])("is rejected with checkQuorum %s", (checkQuorum) => {
    const cluster = new TestCluster(3, { checkQuorum });
    cluster.elect(1);
    cluster.tick(5);
    cluster.stop(3);
    cluster.tick(500);
    expect(cluster.change(1, change("r2"), true)).toMatchObject({
      accepted: false,
      rejection: "wouldLoseQuorum",
    });
    expect(cluster.at(1).status.role).toBe("leader");
  });
});
