import { describe, expect, it } from "vitest";
import { bytes, group, TestCluster, TestReplica } from "./cluster.ts";
import { createLeader, createReplicatingLeader, propose, summarizeAppends } from "./leader.ts";
import { accepted, append, heartbeatResponse, only, rejected } from "./messages.ts";

const route = { from: 2, to: 1, term: 1 };

describe("probe", () => {
  it("sends one message and waits for a response", () => {
    const replica = createLeader();
    expect(replica.progress(2)).toMatchObject({
      state: "probe",
      matchIndex: 0,
      nextIndex: 1,
      paused: true,
    });
    expect(propose(replica, "a")).toEqual([]);
    expect(propose(replica, "b".repeat(1_024))).toEqual([]);
    // A heartbeat response shows that the follower is alive. The probe may be lost or still in
    // flight, and it is large, so the leader checks with an empty append.
    expect(summarizeAppends(replica.receive(heartbeatResponse(route)))).toEqual([[0, 0]]);
    expect(summarizeAppends(replica.receive(accepted(route, 0)))).toEqual([[0, 3]]);
    expect(replica.receive(heartbeatResponse({ ...route, from: 3 })).length).toBeGreaterThan(0);
  });

  it("ends when an append is accepted", () => {
    const replica = createLeader();
    replica.receive(accepted(route, 1));
    expect(replica.progress(2)).toMatchObject({
      state: "replicate",
      matchIndex: 1,
      nextIndex: 2,
      paused: false,
    });
  });

  it("ends when an up-to-date follower accepts an empty append", () => {
    const replica = createReplicatingLeader();
    replica.step({ unreachable: [2] });
    expect(replica.progress(2).state).toBe("probe");
    expect(summarizeAppends(replica.receive(heartbeatResponse(route)))).toEqual([[1, 0]]);
    replica.receive(accepted(route, 1));
    expect(replica.progress(2).state).toBe("replicate");
  });

  it("is unaffected by an unreachable report", () => {
    const replica = createLeader();
    const before = replica.progress(3);
    replica.step({ unreachable: [3] });
    expect(replica.progress(3)).toEqual(before);
    expect(replica.traced("progress")).toMatchObject([{ cause: "unreachable" }]);
  });

  it("ignores rejections of earlier probes", () => {
    const replica = createLeader({ log: [1, 1, 1, 1, 1] });
    const stale = { from: 2, to: 1, term: 2 };
    replica.receive(rejected(stale, 5, 3, 1));
    expect(replica.progress(2)).toMatchObject({ nextIndex: 4, matchIndex: 0 });
    expect(summarizeAppends(replica.receive(rejected(stale, 5, 0, 0)))).toEqual([]);
    expect(replica.progress(2).nextIndex).toBe(4);
  });

  it("ignores a stale acknowledgement", () => {
    const replica = createReplicatingLeader();
    propose(replica, "a");
    replica.receive(accepted(route, 2));
    const before = replica.progress(2);
    expect(replica.receive(accepted(route, 1))).toEqual([]);
    expect(replica.progress(2)).toEqual(before);
  });
});

describe("replicate", () => {
  it("pipelines appends ahead of acknowledgements", () => {
    const replica = createReplicatingLeader();
    expect(summarizeAppends(propose(replica, "a"))).toEqual([[1, 1]]);
    expect(summarizeAppends(propose(replica, "b", "c"))).toEqual([[2, 2]]);
    expect(replica.progress(2)).toMatchObject({ matchIndex: 1, nextIndex: 5, inflight: 2 });
    replica.receive(accepted(route, 2));
    expect(replica.progress(2)).toMatchObject({ matchIndex: 2, inflight: 1 });
    replica.receive(accepted(route, 4));
    expect(replica.progress(2)).toMatchObject({ matchIndex: 4, inflight: 0 });
  });

  it("probes from the match index after a rejection or an unreachable report", () => {
    for (const injectFailure of [
      (replica: TestReplica) => replica.receive(rejected(route, 2, 1, 1)),
      (replica: TestReplica) => replica.step({ unreachable: [2] }),
    ]) {
      const replica = createReplicatingLeader();
      propose(replica, "a");
      propose(replica, "b");
      injectFailure(replica);
      expect(replica.progress(2)).toMatchObject({
        state: "probe",
        matchIndex: 1,
        nextIndex: 2,
        inflight: 0,
      });
    }
  });

  it("ignores a stale rejection", () => {
    const replica = createReplicatingLeader();
    propose(replica, "a");
    replica.receive(accepted(route, 2));
    replica.receive(rejected(route, 1, 0, 0));
    expect(replica.progress(2)).toMatchObject({ state: "replicate", matchIndex: 2 });
  });

  it("resends a lost append when the next one is rejected", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.partition(3);
    cluster.at(1).step({ proposals: [bytes("lost")] });
    cluster.heal();
    cluster.run(1, { proposals: [bytes("next")] });
    cluster.tick(1);
    expect(cluster.at(3).state).toEqual(["lost", "next"]);
  });

  it("ignores reports about non-members, itself and snapshots that it did not send", () => {
    const replica = createReplicatingLeader();
    replica.step({
      unreachable: [1, 9],
      snapshotReports: [
        { peer: 9, delivered: true },
        { peer: 2, delivered: true },
      ],
      fetched: [{ peer: 9, from: 1, entries: [] }],
    });
    expect(replica.progress(2).state).toBe("replicate");
    expect(replica.traced("progress")).toEqual([]);
  });
});

describe("commit indexes", () => {
  it("sends a new commit index to up-to-date followers before the next heartbeat", () => {
    const replica = createLeader({ configuration: group([1, 2, 3]) });
    for (const from of [2, 3]) replica.receive(accepted({ ...route, from }, 1));
    propose(replica, "a");
    replica.sync();
    const sent = only("AppendEntries", replica.receive(accepted(route, 2)));
    expect(sent).toMatchObject([
      { to: 2, entries: [], leaderCommit: 2 },
      { to: 3, entries: [], leaderCommit: 2 },
    ]);
    expect(replica.receive(accepted({ ...route, from: 3 }, 2))).toEqual([]);
  });

  it("sends the commit index to a follower that acknowledges late", () => {
    const replica = createLeader({ configuration: group([1, 2, 3]), log: [] });
    replica.receive(accepted({ ...route, from: 3 }, 1));
    expect(replica.receive(accepted(route, 1))).toEqual([]);
    expect(only("AppendEntries", replica.step({}))).toMatchObject([
      { to: 2, entries: [], leaderCommit: 1 },
    ]);
  });

  it("drops an acknowledgement beyond the last index as malformed", () => {
    const replica = createReplicatingLeader();
    replica.receive(accepted(route, 50));
    expect(replica.traced("drop").at(-1)).toMatchObject({ reason: "malformed" });
    expect(replica.progress(2).matchIndex).toBe(1);
  });

  it("starts recovery if a heartbeat's commit index is beyond the follower's log", () => {
    const replica = new TestReplica(2);
    replica.receiveAndSync(append({ from: 1, to: 2, term: 1 }, [0, 0], [1]));
    expect(
      replica.receiveAndSync({
        type: "Heartbeat",
        group: 0,
        from: 1,
        to: 2,
        term: 1,
        commitIndex: 2,
        readRound: 0,
      }),
    ).toMatchObject([{ type: "Recover" }]);
    expect(replica.status.commitIndex).toBe(0);
  });
});
