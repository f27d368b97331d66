import { describe, expect, it } from "vitest";
import type { Message } from "../../src/index.ts";
import { bytes, change, group, TestCluster, TestReplica } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import { accepted, append, heartbeat, heartbeatResponse, only } from "./messages.ts";

const read = (id: number) => ({ id, lease: false });
const route = { from: 2, to: 1, term: 1 };

/** Creates a leader whose first entry is committed through follower 2. */
function leader(options = {}): TestReplica {
  const replica = createLeader({ options });
  replica.receiveAndSync(accepted(route, 1));
  return replica;
}

describe("thesis §6.4, read-only queries", () => {
  it("§6.4, step 1: holds reads until the leader commits an entry of its term", () => {
    const replica = createLeader();
    replica.step({ reads: [read(1)] });
    expect(only("Heartbeat", replica.receive(heartbeatResponse(route, 5)))).toEqual([]);
    expect(replica.reads).toEqual([]);
    const [sentHeartbeat] = only("Heartbeat", replica.receive(accepted(route, 1)));
    replica.receive(heartbeatResponse(route, sentHeartbeat?.readRound));
    expect(replica.reads).toEqual([{ id: 1, index: 1, rejection: null }]);
  });

  it("§4.3, §6.4: needs the outgoing quorum even if it is the only incoming voter", () => {
    const replica = createLeader({ configuration: group([1], { votersOutgoing: [1, 2, 3] }) });
    replica.receiveAndSync(accepted(route, 1));
    const heartbeats = only("Heartbeat", replica.step({ reads: [read(1)] }));
    expect(replica.status.commitIndex).toBe(1);
    expect(replica.reads).toEqual([]);
    replica.receive(heartbeatResponse(route, heartbeats[0]?.readRound));
    expect(replica.reads).toEqual([{ id: 1, index: 1, rejection: null }]);
  });

  it("§6.4, step 2: uses the commit index at the time the read arrived", () => {
    const replica = leader();
    const [sentHeartbeat] = only("Heartbeat", replica.step({ reads: [read(1)] }));
    replica.step({ proposals: [bytes("a")] });
    replica.sync();
    replica.receive(accepted(route, 2));
    expect(replica.status.commitIndex).toBe(2);
    replica.receive(heartbeatResponse(route, sentHeartbeat?.readRound));
    expect(replica.reads).toEqual([{ id: 1, index: 1, rejection: null }]);
  });

  it("§6.4, step 3: counts only responses to heartbeats sent after the read", () => {
    const replica = leader();
    const [old] = only("Heartbeat", replica.step({ reads: [read(1)] }));
    replica.receive(heartbeatResponse(route, old?.readRound));
    replica.step({ reads: [read(2)] });
    replica.receive(
      heartbeatResponse(route, old?.readRound),
      heartbeatResponse({ ...route, from: 3 }, old?.readRound),
    );
    expect(replica.reads).toEqual([{ id: 1, index: 1, rejection: null }]);
    // A response to a round that was never started does not count either.
    replica.receive(heartbeatResponse(route, 99));
    expect(replica.reads).toHaveLength(1);
  });

  it.each([
    { first: [2, 3, 6], last: 5 },
    { first: [4, 5, 6], last: 3 },
  ])(
    "§6.4, step 3: needs both joint majorities and ignores learners: $first, then $last",
    ({ first, last }) => {
      const replica = createLeader({
        configuration: group([1, 4, 5], { votersOutgoing: [1, 2, 3], learners: [6] }),
      });
      for (const from of [2, 4]) replica.receiveAndSync(accepted({ from, to: 1, term: 1 }, 1));
      const [sentHeartbeat] = only("Heartbeat", replica.step({ reads: [read(1)] }));
      for (const from of first)
        replica.receive(heartbeatResponse({ from, to: 1, term: 1 }, sentHeartbeat?.readRound));
      expect(replica.reads).toEqual([]);
      replica.receive(heartbeatResponse({ from: last, to: 1, term: 1 }, sentHeartbeat?.readRound));
      expect(replica.reads).toHaveLength(1);
    },
  );

  it("§6.4: confirms no reads on a deposed leader and rejects them when it steps down", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.partition(1);
    for (const id of [2, 3]) cluster.drain(cluster.at(id).step({ ticks: 25 }));
    expect(cluster.leader.id).not.toBe(1);
    cluster.run(cluster.leader.id, { proposals: [bytes("newer")] });
    cluster.run(1, { reads: [read(1)] });
    cluster.tick(2);
    expect(cluster.at(1).reads).toEqual([]);
    cluster.heal();
    cluster.tick(2);
    expect(cluster.at(1).reads).toEqual([{ id: 1, index: null, rejection: "noLeader" }]);
  });

  it("§6.4: confirms all pending reads with one heartbeat round", () => {
    const replica = leader();
    const heartbeats = only("Heartbeat", replica.step({ reads: [read(1), read(2), read(3)] }));
    expect(heartbeats).toHaveLength(2);
    const [second] = only("Heartbeat", replica.step({ reads: [read(4)] }));
    replica.receive(heartbeatResponse(route, second?.readRound));
    expect(replica.reads.map(({ id }) => id)).toEqual([1, 2, 3, 4]);
  });

  it("§6.4: confirms a lost round with a later heartbeat", () => {
    const replica = leader();
    replica.step({ reads: [read(1)] });
    const [sentHeartbeat] = only("Heartbeat", replica.step({ ticks: 1 }));
    replica.receive(heartbeatResponse(route, sentHeartbeat?.readRound));
    expect(replica.reads).toEqual([{ id: 1, index: 1, rejection: null }]);
  });

  it("§6.4: confirms reads immediately on a single voter", () => {
    const cluster = new TestCluster(group([1], { learners: [2] }));
    cluster.elect(1);
    expect(cluster.at(1).step({ reads: [read(1)] })).toEqual([]);
    expect(cluster.at(1).reads).toEqual([{ id: 1, index: 1, rejection: null }]);
  });

  it("§6.4: gets the read index from the leader on followers and learners", () => {
    const cluster = new TestCluster(group([1, 2, 3], { learners: [4] }));
    cluster.elect(1);
    cluster.run(1, { proposals: [bytes("a")] });
    for (const id of [2, 4]) {
      cluster.run(id, { reads: [read(id)] });
      expect(cluster.at(id).reads).toEqual([{ id, index: 2, rejection: null }]);
    }
  });

  it("§6.4: returns no index if the leader has no quorum or the recipient is a follower", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.filter = ({ type }) => type !== "HeartbeatResponse";
    cluster.run(2, { reads: [read(7)] });
    expect(cluster.at(2).reads).toEqual([]);
    const request: Message = {
      type: "ReadIndex",
      group: 0,
      from: 2,
      to: 3,
      term: 1,
      requestId: 8,
      lease: false,
    };
    expect(cluster.at(3).receive(request)).toMatchObject([
      { type: "ReadIndexResponse", requestId: 8, index: 0, rejection: "noLeader" },
    ]);
  });

  it("§6.4: reports a rejection and drops responses to unknown or abandoned reads", () => {
    const replica = new TestReplica(1);
    replica.receiveAndSync(heartbeat(route));
    replica.step({ reads: [read(1), read(2)] });
    const response = (requestId: number, index: number): Message => ({
      ...{ type: "ReadIndexResponse", group: 0, ...route, requestId, index },
      rejection: index === 0 ? "noLeader" : null,
    });
    replica.step({ abandonedReads: [2] });
    replica.receive(response(1, 0), response(1, 5), response(2, 5), response(9, 5));
    expect(replica.reads).toEqual([{ id: 1, index: null, rejection: "noLeader" }]);
    expect(replica.traced("drop")).toHaveLength(3);
  });

  it("§6.4: rejects reads when there is no leader or the leader is lost", () => {
    const replica = new TestReplica(1);
    replica.step({ reads: [read(1)] });
    replica.receiveAndSync(heartbeat(route));
    replica.step({ reads: [read(2)] });
    replica.step({ ticks: 11 });
    replica.step({ reads: [read(3)] });
    expect(replica.reads).toEqual(
      [1, 2, 3].map((id) => ({ id, index: null, rejection: "noLeader" })),
    );
  });

  it("rejects local and forwarded reads beyond maxPendingReads", () => {
    const replica = leader({ maxPendingReads: 2 });
    const request: Message = { type: "ReadIndex", group: 0, ...route, requestId: 9, lease: false };
    const sent = replica.step({ reads: [read(1), read(2), read(3)] });
    expect(replica.reads).toEqual([{ id: 3, index: null, rejection: "tooManyReads" }]);
    expect(only("Heartbeat", sent)).toHaveLength(2);
    expect(only("ReadIndexResponse", replica.receive(request))).toMatchObject([
      { requestId: 9, index: 0, rejection: "tooManyReads" },
    ]);
    const early = createLeader({ options: { maxPendingReads: 1 } });
    early.step({ reads: [read(1), read(2)] });
    expect(early.reads).toEqual([{ id: 2, index: null, rejection: "tooManyReads" }]);
  });

  it("confirms pending reads when a change removes the unresponsive voter", () => {
    const cluster = new TestCluster(4);
    const replica = cluster.elect(1);
    cluster.filter = ({ type, from }) => type !== "HeartbeatResponse" || from === 2;
    cluster.run(1, { reads: [read(1)] });
    expect(replica.reads).toEqual([]);
    cluster.change(1, change("r4"));
    expect(replica.reads).toEqual([{ id: 1, index: 1, rejection: null }]);
  });

  it("keeps progress and pending reads when the bootstrap entry is applied", () => {
    const replica = createLeader({ configuration: group([1, 2]) });
    replica.holdApply = true;
    replica.receiveAndSync(accepted(route, 1));
    const [sentHeartbeat] = only("Heartbeat", replica.step({ reads: [read(1)] }));
    replica.finishApply();
    expect(replica.progress(2)).toMatchObject({ state: "replicate", matchIndex: 1 });
    replica.receive(heartbeatResponse(route, sentHeartbeat?.readRound));
    expect(replica.reads).toEqual([{ id: 1, index: 1, rejection: null }]);
  });

  it("drops a read request from an earlier term", () => {
    const replica = new TestReplica(1, { log: [1, 1], hardState: { currentTerm: 4 } });
    replica.receiveAndSync(append({ ...route, term: 4 }, [2, 1], []));
    expect(
      replica.receive({ type: "ReadIndex", group: 0, ...route, requestId: 1, lease: false }),
    ).toEqual([]);
    expect(replica.traced("drop").at(-1)).toMatchObject({ reason: "staleTerm" });
  });
});
