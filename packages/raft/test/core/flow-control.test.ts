import { describe, expect, it } from "vitest";
import { bytes, TestCluster, type TestReplica } from "./cluster.js";
import { propose, replicating, said } from "./leading.js";
import { accepted, heartbeatAnswer, only } from "./messages.js";

const at = { from: 2, to: 1, term: 1 };

describe("limits of what is on the way", () => {
  it("maxInflightMessages messages, and a heartbeat's answer does not open the window: only acknowledgements do", () => {
    const replica = replicating({ maxInflightMessages: 3 });
    const sent = Array.from({ length: 5 }, (_, i) => said(propose(replica, `${i}`)));
    expect(sent).toEqual([[[1, 1]], [[2, 1]], [[3, 1]], [], []]);
    expect(replica.progress(2)).toMatchObject({ inflight: 3, isInflightFull: true, paused: true });
    expect(said(replica.receive(heartbeatAnswer(at)))).toEqual([[4, 0]]);
    expect(replica.progress(2).paused).toBe(true);
    expect(said(replica.receive(accepted(at, 2)))).toEqual([[4, 2]]);
  });

  it("maxInflightBytes: data that is over it waits; a message above it alone is sent when nothing else is on the way", () => {
    const replica = replicating({ maxInflightBytes: 100, maxAppendBytes: 60 });
    expect(said(propose(replica, "x".repeat(200)))).toEqual([[1, 1]]);
    expect(said(propose(replica, "a"))).toEqual([]);
    expect(said(replica.receive(accepted(at, 2)))).toEqual([[2, 1]]);
    const filled = replicating({ maxInflightBytes: 100, maxAppendBytes: 60 });
    expect(said(propose(filled, "x".repeat(40), "x".repeat(40), "x".repeat(40)))).toEqual([
      [1, 1],
      [2, 1],
    ]);
    expect(said(filled.receive(accepted(at, 2)))).toEqual([[3, 1]]);
  });

  it("maxAppendBytes: what is over it goes in several messages, each entry whole", () => {
    const replica = replicating({ maxAppendBytes: 60 });
    expect(said(propose(replica, ...Array.from({ length: 5 }, () => "x".repeat(10))))).toEqual([
      [1, 2],
      [3, 2],
      [5, 1],
    ]);
  });

  it("maxEagerAppends: from there on, small proposals gather until an answer comes, and go in one message", () => {
    const replica = replicating({ maxEagerAppends: 2 });
    const sent = Array.from({ length: 6 }, (_, i) => said(propose(replica, `${i}`)));
    expect(sent).toEqual([[[1, 1]], [[2, 1]], [], [], [], []]);
    expect(said(replica.receive(accepted(at, 2)))).toEqual([[3, 4]]);
  });

  it("maxEagerAppends: a full message does not wait", () => {
    const replica = replicating({ maxEagerAppends: 1, maxAppendBytes: 60 });
    expect(said(propose(replica, "a"))).toEqual([[1, 1]]);
    expect(said(propose(replica, "x".repeat(10)))).toEqual([]);
    expect(said(propose(replica, "x".repeat(40)))).toEqual([[2, 1]]);
  });

  it("maxEagerAppends: what gathers is never forgotten, though all answers are lost", () => {
    const cluster = new TestCluster(3, { maxEagerAppends: 1 });
    cluster.elect(1);
    cluster.filter = ({ type, from }) => from !== 3 || type !== "AppendEntriesResponse";
    for (let i = 0; i < 5; i++) cluster.run(1, { proposals: [bytes(`${i}`)] });
    cluster.heal();
    cluster.tick(3);
    expect(cluster.at(3).state).toEqual(["0", "1", "2", "3", "4"]);
  });

  it("a full window of one follower does not hold up another", () => {
    const replica = replicating({ maxInflightMessages: 1 });
    replica.receive(accepted({ ...at, from: 3 }, 1));
    propose(replica, "a");
    replica.receive(accepted({ ...at, from: 3 }, 2));
    const sent = only("AppendEntries", replica.step({ proposals: [bytes("b")] }));
    expect(sent.map(({ to }) => to)).toEqual([3]);
  });
});

describe("read rounds, of which many fit into a tick", () => {
  /** Has a read confirmed by follower 2. @returns what is sent to it at that. */
  const readRound = (replica: TestReplica, id: number): number[][] => {
    const beats = only("Heartbeat", replica.step({ reads: [{ id, lease: false }] }));
    return said(replica.receive(heartbeatAnswer(at, beats[0]?.readRound)));
  };
  const readRounds = (replica: TestReplica): number[][] =>
    Array.from({ length: 20 }, (_, id) => readRound(replica, id)).flat();

  it("have a follower that is probed sent its entries once, and asked once per tick where it stands", () => {
    const replica = replicating();
    propose(replica, "a", "b");
    replica.step({ unreachable: [2] });
    expect(readRounds(replica)).toEqual([[1, 2]]);
    replica.step({ ticks: 1 });
    expect(readRounds(replica)).toEqual([[1, 0]]);
  });

  it("have a follower whose disk hangs asked once per tick where it stands: each answer would wait there for the disk", () => {
    const replica = replicating();
    propose(replica, "a");
    expect(readRounds(replica)).toEqual([[2, 0]]);
  });

  it("have a commit index told again once per tick, not after every acknowledgement", () => {
    const replica = replicating();
    for (const text of ["a", "b", "c", "d"]) propose(replica, text);
    replica.flush();
    replica.receive(accepted({ ...at, from: 3 }, 5));
    replica.step({});
    expect(replica.status.commitIndex).toBe(5);
    const acknowledge = (index: number): number[][] => {
      replica.step({ reads: [{ id: index, lease: false }] });
      return [...said(replica.receive(accepted(at, index))), ...said(replica.step({}))];
    };
    expect([2, 3, 4].flatMap(acknowledge)).toEqual([[5, 0]]);
    replica.step({ ticks: 1 });
    expect(acknowledge(5)).toEqual([[5, 0]]);
  });
});
