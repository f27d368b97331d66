import { describe, expect, it } from "vitest";
import { bytes, change, group, TestCluster, type TestReplica } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import { accepted, createSnapshot, heartbeatResponse, only, rejected } from "./messages.ts";

describe("sending snapshots", () => {
  const peer = { from: 3, to: 1, term: 2 };

  /**
   * Creates a leader that has started a snapshot transfer because follower 3 needs compacted
   * entries.
   */
  function leader(): TestReplica {
    const replica = createLeader({ log: [1, 1, 1, 1], hardState: { commitIndex: 4 } });
    replica.takeSnapshot(4);
    expect(replica.receive(rejected(peer, 4, 1, 1))).toMatchObject([
      { type: "InstallSnapshot", to: 3 },
    ]);
    return replica;
  }

  it("sends only heartbeats to the follower while the snapshot is in flight", () => {
    const replica = leader();
    replica.step({ proposals: [bytes("a")] });
    expect(replica.receive(heartbeatResponse(peer))).toEqual([]);
    expect(replica.step({ ticks: 1 }).filter(({ to }) => to === 3)).toMatchObject([
      { type: "Heartbeat" },
    ]);
    expect(replica.progress(3)).toMatchObject({ state: "snapshot", pendingSnapshot: 4 });
  });

  it("probes after the snapshot index once it is delivered", () => {
    const replica = leader();
    expect(replica.step({ snapshotReports: [{ peer: 3, delivered: true }] })).toEqual([]);
    expect(replica.progress(3)).toMatchObject({ state: "probe", nextIndex: 5, paused: true });
    expect(replica.receive(accepted(peer, 4))).toMatchObject([
      { type: "AppendEntries", prevLogIndex: 4, entries: [{ index: 5 }] },
    ]);
  });

  it("resumes replication on an acknowledgement without a delivery report", () => {
    const replica = leader();
    replica.receive(accepted(peer, 4));
    expect(replica.progress(3)).toMatchObject({ state: "replicate", matchIndex: 4 });
    expect(replica.traced("progress").at(-1)).toMatchObject({ cause: "snapshotCaughtUp" });
    replica.step({ snapshotReports: [{ peer: 3, delivered: false }] });
    expect(replica.progress(3).state).toBe("replicate");
  });

  it("resends a failed snapshot when the follower next responds", () => {
    const replica = leader();
    replica.step({ snapshotReports: [{ peer: 3, delivered: false }] });
    expect(replica.progress(3)).toMatchObject({
      state: "probe",
      matchIndex: 0,
      nextIndex: 1,
      pendingSnapshot: 0,
    });
    expect(replica.receive(heartbeatResponse(peer))).toMatchObject([
      { type: "InstallSnapshot", to: 3 },
    ]);
  });

  it("catches the follower up after repeated failures", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.partition(3);
    for (let i = 0; i < 9; i++) cluster.run(1, { proposals: [bytes(`${i}`)] });
    cluster.drain(cluster.at(1).takeSnapshot(9));
    cluster.filter = ({ type }) => type !== "InstallSnapshot";
    cluster.tick(8);
    expect(
      cluster
        .at(1)
        .traced("progress")
        .filter(({ cause }) => cause === "snapshotFailed").length,
    ).toBeGreaterThan(4);
    cluster.heal();
    cluster.tick(2);
    expect(cluster.at(3).state).toHaveLength(9);
  });

  it("sends no snapshot to an inactive follower until it responds", () => {
    const replica = createLeader({ log: [1, 1, 1, 1], hardState: { commitIndex: 4 } });
    for (const from of [2, 3]) replica.receive(accepted({ ...peer, from }, 5));
    replica.step({ ticks: 10 });
    replica.step({ proposals: [bytes("a"), bytes("b")] });
    replica.sync();
    replica.receiveAndSync(accepted({ ...peer, from: 2 }, 7));
    replica.takeSnapshot(7);
    expect(
      replica.step({ unreachable: [3], proposals: [bytes("c")] }).map(({ type, to }) => [type, to]),
    ).toEqual([["AppendEntries", 2]]);
    expect(replica.progress(3)).toMatchObject({
      state: "probe",
      nextIndex: 6,
      recentlyActive: false,
    });
    expect(only("InstallSnapshot", replica.receive(heartbeatResponse(peer)))).toHaveLength(1);
  });

  it("stays in the snapshot state on an acknowledgement before the compacted index", () => {
    const replica = leader();
    replica.receive(accepted(peer, 2));
    expect(replica.progress(3)).toMatchObject({ state: "snapshot", matchIndex: 2 });
  });

  it("retries with a newer snapshot that was taken during the transfer", () => {
    const replica = leader();
    replica.sync();
    replica.receiveAndSync(accepted({ ...peer, from: 2 }, 5));
    replica.takeSnapshot(5);
    replica.step({ snapshotReports: [{ peer: 3, delivered: false }] });
    expect(replica.receive(heartbeatResponse(peer))).toMatchObject([
      { type: "InstallSnapshot", snapshot: { index: 5 } },
    ]);
  });

  it("ignores a snapshot or compaction older than the current one", () => {
    const replica = leader();
    replica.step({ snapshot: createSnapshot(3, 1) });
    expect(replica.status.snapshotIndex).toBe(4);
    replica.step({ compactTo: 2 });
    expect(replica.status.compactedIndex).toBe(4);
  });

  it("catches up a lagging member, but not a removed one, while the group commits", () => {
    const cluster = new TestCluster(5);
    cluster.elect(1);
    cluster.filter = ({ from, to }) => from < 4 && to < 4;
    for (let i = 0; i < 9; i++) cluster.run(1, { proposals: [bytes(`${i}`)] });
    cluster.drain(cluster.at(1).takeSnapshot(9));
    cluster.change(1, change("r5"));
    cluster.heal();
    cluster.tick(3);
    expect(cluster.at(4).state).toHaveLength(9);
    expect(cluster.at(4).status.configuration).toEqual(group([1, 2, 3, 4]));
    expect(cluster.at(5).state).toHaveLength(0);
  });
});
