import { describe, expect, it } from "vitest";
import { bytes, TestCluster, type TestReplica } from "./cluster.ts";
import { createReplicatingLeader, propose, summarizeAppends } from "./leader.ts";
import { accepted, heartbeatResponse, only } from "./messages.ts";

const route = { from: 2, to: 1, term: 1 };

describe("in-flight limits", () => {
  it("stops at maxInflightMessages and resumes only on an append response", () => {
    const replica = createReplicatingLeader({ maxInflightMessages: 3 });
    const sent = Array.from({ length: 5 }, (_, i) => summarizeAppends(propose(replica, `${i}`)));
    expect(sent).toEqual([[[1, 1]], [[2, 1]], [[3, 1]], [], []]);
    expect(replica.progress(2)).toMatchObject({ inflight: 3, isInflightFull: true, paused: true });
    expect(summarizeAppends(replica.receive(heartbeatResponse(route)))).toEqual([[4, 0]]);
    expect(replica.progress(2).paused).toBe(true);
    expect(summarizeAppends(replica.receive(accepted(route, 2)))).toEqual([[4, 2]]);
  });

  it("stops at maxInflightBytes, but sends an oversized message when none is in flight", () => {
    const replica = createReplicatingLeader({ maxInflightBytes: 100, maxAppendBytes: 60 });
    expect(summarizeAppends(propose(replica, "x".repeat(200)))).toEqual([[1, 1]]);
    expect(summarizeAppends(propose(replica, "a"))).toEqual([]);
    expect(summarizeAppends(replica.receive(accepted(route, 2)))).toEqual([[2, 1]]);
    const filled = createReplicatingLeader({ maxInflightBytes: 100, maxAppendBytes: 60 });
    expect(
      summarizeAppends(propose(filled, "x".repeat(40), "x".repeat(40), "x".repeat(40))),
    ).toEqual([
      [1, 1],
      [2, 1],
    ]);
    expect(summarizeAppends(filled.receive(accepted(route, 2)))).toEqual([[3, 1]]);
  });

  it("splits appends at maxAppendBytes without splitting an entry", () => {
    const replica = createReplicatingLeader({ maxAppendBytes: 60 });
    expect(
      summarizeAppends(propose(replica, ...Array.from({ length: 5 }, () => "x".repeat(10)))),
    ).toEqual([
      [1, 2],
      [3, 2],
      [5, 1],
    ]);
  });

  it("batches small proposals beyond maxEagerAppends until a response arrives", () => {
    const replica = createReplicatingLeader({ maxEagerAppends: 2 });
    const sent = Array.from({ length: 6 }, (_, i) => summarizeAppends(propose(replica, `${i}`)));
    expect(sent).toEqual([[[1, 1]], [[2, 1]], [], [], [], []]);
    expect(summarizeAppends(replica.receive(accepted(route, 2)))).toEqual([[3, 4]]);
  });

  it("sends a full message regardless of maxEagerAppends", () => {
    const replica = createReplicatingLeader({ maxEagerAppends: 1, maxAppendBytes: 60 });
    expect(summarizeAppends(propose(replica, "a"))).toEqual([[1, 1]]);
    expect(summarizeAppends(propose(replica, "x".repeat(10)))).toEqual([]);
    expect(summarizeAppends(propose(replica, "x".repeat(40)))).toEqual([[2, 1]]);
  });

  it("eventually sends proposals held by maxEagerAppends if all responses are lost", () => {
    const cluster = new TestCluster(3, { maxEagerAppends: 1 });
    cluster.elect(1);
    cluster.filter = ({ type, from }) => from !== 3 || type !== "AppendEntriesResponse";
    for (let i = 0; i < 5; i++) cluster.run(1, { proposals: [bytes(`${i}`)] });
    cluster.heal();
    cluster.tick(3);
    expect(cluster.at(3).state).toEqual(["0", "1", "2", "3", "4"]);
  });

  it("keeps replicating to other followers when one window is full", () => {
    const replica = createReplicatingLeader({ maxInflightMessages: 1 });
    replica.receive(accepted({ ...route, from: 3 }, 1));
    propose(replica, "a");
    replica.receive(accepted({ ...route, from: 3 }, 2));
    const sent = only("AppendEntries", replica.step({ proposals: [bytes("b")] }));
    expect(sent.map(({ to }) => to)).toEqual([3]);
  });
});

describe("many read rounds within one tick", () => {
  /** Confirms a read through follower 2. @returns the appends that its response triggers. */
  const readRound = (replica: TestReplica, id: number): number[][] => {
    const heartbeats = only("Heartbeat", replica.step({ reads: [{ id, lease: false }] }));
    return summarizeAppends(replica.receive(heartbeatResponse(route, heartbeats[0]?.readRound)));
  };
  const readRounds = (replica: TestReplica): number[][] =>
    Array.from({ length: 20 }, (_, id) => readRound(replica, id)).flat();

  it("send entries to a probed follower once, then one empty probe per tick", () => {
    const replica = createReplicatingLeader();
    propose(replica, "a", "b".repeat(1_024));
    replica.step({ unreachable: [2] });
    expect(readRounds(replica)).toEqual([[1, 2]]);
    replica.step({ ticks: 1 });
    expect(readRounds(replica)).toEqual([[1, 0]]);
  });

  it("send at most one empty append per tick to a follower with a stalled disk", () => {
    const replica = createReplicatingLeader();
    propose(replica, "a");
    expect(readRounds(replica)).toEqual([[2, 0]]);
  });

  it("resend the commit index once per tick, not after every acknowledgement", () => {
    const replica = createReplicatingLeader();
    for (const text of ["a", "b", "c", "d"]) propose(replica, text);
    replica.sync();
    replica.receive(accepted({ ...route, from: 3 }, 5));
    replica.step({});
    expect(replica.status.commitIndex).toBe(5);
    const acknowledge = (index: number): number[][] => {
      replica.step({ reads: [{ id: index, lease: false }] });
      return [
        ...summarizeAppends(replica.receive(accepted(route, index))),
        ...summarizeAppends(replica.step({})),
      ];
    };
    expect([2, 3, 4].flatMap(acknowledge)).toEqual([[5, 0]]);
    replica.step({ ticks: 1 });
    expect(acknowledge(5)).toEqual([[5, 0]]);
  });
});
