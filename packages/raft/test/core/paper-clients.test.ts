import { describe, expect, it } from "vitest";
import { bytes, group, TestCluster, TestReplica } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import { accepted, heartbeat, heartbeatResponse, only } from "./messages.ts";

const read = (id: number) => ({ id, lease: false });

describe("Raft §8, client interaction", () => {
  it("§8: rejects proposals on followers and reports the leader", () => {
    const cluster = new TestCluster(3);
    cluster.elect(2);
    for (const id of [1, 3]) {
      cluster.run(id, { proposals: [bytes("a"), bytes("b")] });
      expect(cluster.at(id).proposed).toEqual({
        count: 0,
        firstIndex: 2,
        term: 1,
        rejection: "notLeader",
      });
      expect(cluster.at(id).core.leaderId).toBe(2);
      expect(cluster.at(id).traced("proposalsDropped")).toEqual([
        { type: "proposalsDropped", rejection: "notLeader", count: 2, term: 1 },
      ]);
    }
  });

  it("§8: stops reporting the leader after an election timeout", () => {
    const replica = new TestReplica(1);
    replica.receiveAndSync(heartbeat({ from: 2, to: 1, term: 1 }));
    expect(replica.status.leaderId).toBe(2);
    replica.step({ ticks: 11 });
    expect(replica.status.leaderId).toBe(0);
  });

  it("§8: returns the index and term of accepted commands", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.run(1, { proposals: [bytes("a"), bytes("b"), bytes("c")] });
    expect(cluster.at(1).proposed).toEqual({ count: 3, firstIndex: 2, term: 1, rejection: null });
    expect(cluster.at(1).disk.entries.map(({ index }) => index)).toEqual([1, 2, 3, 4]);
  });

  it("§8: commits a no-op at the start of a term to learn the commit index", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.run(1, { proposals: [bytes("a")] });
    cluster.stop(1);
    cluster.tick(15);
    const { leader } = cluster;
    expect(leader.disk.entries.at(-1)).toMatchObject({
      kind: "noop",
      term: leader.status.currentTerm,
    });
    expect(leader.disk.entries.at(-1)?.data).toHaveLength(0);
    expect(leader.status.commitIndex).toBe(3);
  });

  it("§8: stores the initial configuration in the first entry (departure)", () => {
    const cluster = new TestCluster(group([1, 2, 3], { learners: [7] }));
    cluster.elect(1);
    expect(cluster.at(3).disk.entries).toMatchObject([{ kind: "bootstrap" }]);
    expect(cluster.at(3).status.configuration).toEqual(group([1, 2, 3], { learners: [7] }));
  });

  it("§8: confirms leadership with a majority before a read", () => {
    const leader = createLeader({ configuration: group([1, 2, 3, 4, 5]) });
    for (const from of [2, 3]) leader.receiveAndSync(accepted({ from, to: 1, term: 1 }, 1));
    const [sentHeartbeat] = only("Heartbeat", leader.step({ reads: [read(1)] }));
    expect(leader.reads).toEqual([]);
    leader.receive(heartbeatResponse({ from: 2, to: 1, term: 1 }, sentHeartbeat?.readRound));
    expect(leader.reads).toEqual([]);
    leader.receive(heartbeatResponse({ from: 5, to: 1, term: 1 }, sentHeartbeat?.readRound));
    expect(leader.reads).toEqual([{ id: 1, index: 1, rejection: null }]);
  });

  it("§8: appends duplicate commands, leaving deduplication to the state machine", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.run(1, { proposals: [bytes("same"), bytes("same")] });
    expect(cluster.at(2).state).toEqual(["same", "same"]);
  });
});
