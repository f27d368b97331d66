import { describe, expect, it } from "vitest";
import { bytes, change, TestCluster, TestReplica } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import {
  accepted,
  append,
  createSnapshot,
  heartbeat,
  heartbeatResponse,
  install,
  only,
  preVoteResponse,
  requestVote,
  timeoutNow,
  vote,
} from "./messages.ts";

const options = { leaseReads: true, maxClockDrift: 0.1 };
/** (10 ticks - 1) * (1 - 0.1) */
const leaseTicks = 8.1;
const read = (id: number) => ({ id, lease: true });
const route = { from: 2, to: 1, term: 1 };

/** Creates a leader with its first entry committed and a lease from a round sent at time 100. */
function leader(): TestReplica {
  const replica = createLeader({ options });
  replica.receiveAndSync(accepted(route, 1));
  replica.now = 100;
  const [sentHeartbeat] = only("Heartbeat", replica.step({ ticks: 1 }));
  // The response is delayed. The lease starts when the heartbeat was sent.
  replica.now = 103;
  replica.receive(heartbeatResponse(route, sentHeartbeat?.readRound));
  return replica;
}

function readsAt(replica: TestReplica, now: number, id = 1): number | null | undefined {
  replica.now = now;
  replica.step({ reads: [read(id)] });
  return replica.reads.find((ready) => ready.id === id)?.index;
}

describe("thesis §6.4.1, lease reads", () => {
  it.each([
    [100, 1],
    [100 + leaseTicks - 0.01, 1],
    [100 + leaseTicks, undefined],
    [2_000, undefined],
  ])("§6.4.1: with a lease from 100 to 108.1, a read at %d returns index %s", (now, index) => {
    expect(readsAt(leader(), now)).toBe(index);
  });

  it("§6.4.1: falls back to a quorum when the clock jumps after a pause", () => {
    const replica = leader();
    replica.now = 150;
    const sent = replica.step({ reads: [read(1)] });
    expect(replica.reads).toEqual([]);
    const [sentHeartbeat] = only("Heartbeat", sent);
    replica.receive(heartbeatResponse(route, sentHeartbeat?.readRound));
    expect(replica.reads).toEqual([{ id: 1, index: 1, rejection: null }]);
    expect(readsAt(replica, 155, 2)).toBe(1);
  });

  it("§6.4.1: has no lease until a quorum responds", () => {
    const replica = createLeader({ options });
    replica.receiveAndSync(accepted(route, 1));
    replica.now = 100;
    replica.step({ ticks: 1 });
    expect(readsAt(replica, 101)).toBeUndefined();
  });

  it("§6.4.1: extends the lease with heartbeats", () => {
    const replica = leader();
    for (let now = 104; now < 140; now++) {
      replica.now = now;
      const [sentHeartbeat] = only("Heartbeat", replica.step({ ticks: 1 }));
      replica.receive(heartbeatResponse(route, sentHeartbeat?.readRound));
    }
    expect(readsAt(replica, 139 + leaseTicks - 0.1)).toBe(1);
  });

  it("§6.4.1: uses a quorum for reads that do not request the lease", () => {
    const replica = leader();
    replica.step({ reads: [{ id: 5, lease: false }] });
    expect(replica.reads).toEqual([]);
  });

  it("§6.4.1: serves a follower's read from the lease without a heartbeat round", () => {
    const replica = leader();
    const sent = replica.receive({
      type: "ReadIndex",
      group: 0,
      ...route,
      requestId: 3,
      lease: true,
    });
    expect(sent).toMatchObject([{ type: "ReadIndexResponse", to: 2, requestId: 3, index: 1 }]);
  });

  it("§6.4.1: ignores the lease flag when leaseReads is off", () => {
    const replica = createLeader();
    replica.receiveAndSync(accepted(route, 1));
    const [sentHeartbeat] = only("Heartbeat", replica.step({ reads: [read(0)] }));
    replica.receive(heartbeatResponse(route, sentHeartbeat?.readRound));
    replica.reads.length = 0;
    replica.step({ reads: [read(1)] });
    expect(replica.reads).toEqual([]);
  });

  it("§6.4.1: does not use the lease before committing an entry of the current term", () => {
    const replica = createLeader({ options });
    const [sentHeartbeat] = only("Heartbeat", replica.step({ ticks: 1 }));
    replica.receive(heartbeatResponse(route, sentHeartbeat?.readRound));
    expect(readsAt(replica, 0)).toBeUndefined();
  });

  it("§6.4.1: neither uses nor starts a lease in a step without a clock reading", () => {
    const replica = leader();
    replica.core.step({ reads: [read(1)] });
    expect(replica.core.step({ reads: [read(2)] }).reads).toEqual([]);
    const timeless = createLeader({ options });
    timeless.receiveAndSync(accepted(route, 1));
    const sentHeartbeat = timeless.core
      .step({ ticks: 1 })
      .messages.find(({ type }) => type === "Heartbeat");
    timeless.receive(
      heartbeatResponse(route, sentHeartbeat?.type === "Heartbeat" ? sentHeartbeat.readRound : 0),
    );
    expect(readsAt(timeless, 0)).toBeUndefined();
  });

  it("§6.4.1, §3.10: revokes the lease for the term after sending TimeoutNow", () => {
    const replica = leader();
    expect(only("TimeoutNow", replica.step({ transferTo: 2 }))).toHaveLength(1);
    expect(readsAt(replica, 104)).toBeUndefined();
    replica.step({ ticks: 10 });
    const [sentHeartbeat] = only("Heartbeat", replica.step({ ticks: 1 }));
    replica.receive(heartbeatResponse(route, sentHeartbeat?.readRound));
    expect(replica.status).toMatchObject({ role: "leader", transferTarget: 0 });
    replica.reads.length = 0;
    expect(readsAt(replica, 104, 2)).toBeUndefined();
  });

  it("ends the lease when the leader steps down", () => {
    const replica = leader();
    replica.receive(heartbeatResponse({ ...route, term: 2 }));
    expect(readsAt(replica, 103)).toBeNull();
  });

  it("does not reuse the lease of an earlier term", () => {
    const replica = leader();
    replica.receiveAndSync(heartbeatResponse({ ...route, term: 2 }));
    replica.step({ ticks: 11 });
    replica.sync();
    replica.receiveAndSync(vote({ ...route, term: 3 }));
    replica.receiveAndSync(accepted({ ...route, term: 3 }, 2));
    expect(replica.status).toMatchObject({ role: "leader", commitIndex: 2 });
    expect(readsAt(replica, 104)).toBeUndefined();
  });
});

describe("the leader lease on voters", () => {
  const voter = { options: { ...options, preVote: false } };
  const rival = requestVote({ from: 3, to: 1, term: 6 }, 9, 5);

  it("§6.4.1: grants no vote for an election timeout after a restart", () => {
    const replica = new TestReplica(1, voter);
    replica.step({ ticks: 50 });
    replica.receiveAndSync(append({ ...route, term: 5 }, [0, 0], [5]));
    replica.restart();
    for (let tick = 0; tick < 10; tick++) {
      expect(replica.receiveAndSync(rival)).toEqual([]);
      replica.step({ campaign: true });
      expect(replica.status).toMatchObject({ role: "follower", currentTerm: 5 });
      replica.step({ ticks: 1 });
    }
    expect(replica.receiveAndSync(rival)).toMatchObject([{ granted: true }]);
  });

  it("withholds votes after a restart even if no term was persisted", () => {
    const replica = new TestReplica(1, voter);
    expect(replica.receive(heartbeat(route, 0, 4))).toEqual([
      heartbeatResponse({ from: 1, to: 2, term: 1 }, 4),
    ]);
    replica.restart();
    expect(replica.status.currentTerm).toBe(0);
    expect(replica.receiveAndSync(rival)).toEqual([]);
  });

  it("keeps the lease when another node's response carries a higher term", () => {
    const replica = new TestReplica(1, voter);
    replica.step({ ticks: 10 });
    replica.receiveAndSync(heartbeat(route, 0, 4));
    replica.step({ ticks: 3 });
    // A delayed response from a node that is in a later term but is not the leader.
    replica.receiveAndSync(preVoteResponse({ from: 3, to: 1, term: 5 }, false));
    expect(replica.status).toMatchObject({ currentTerm: 5, leaderId: 0 });
    replica.step({ ticks: 6 });
    expect(replica.receiveAndSync(rival)).toEqual([]);
    replica.step({ ticks: 1 });
    expect(replica.receiveAndSync(rival)).toMatchObject([{ granted: true }]);
  });

  it("does not campaign during the lease, except on TimeoutNow", () => {
    const replica = new TestReplica(1, voter);
    replica.step({ ticks: 10 });
    replica.receiveAndSync(heartbeat(route));
    replica.step({ campaign: true });
    expect(replica.traced("campaignSkipped")).toMatchObject([{ obstacle: "inLease" }]);
    replica.receiveAndSync(timeoutNow(route));
    expect(replica.status.role).toBe("candidate");
  });

  it("campaigns on election timeout after the lease expires", () => {
    const replica = new TestReplica(1, voter);
    replica.receiveAndSync(heartbeat(route));
    replica.step({ ticks: 11 });
    expect(replica.status.role).toBe("candidate");
  });

  it("ignores forgetLeader", () => {
    const replica = new TestReplica(1, voter);
    replica.receiveAndSync(heartbeat(route));
    replica.step({ forgetLeader: true });
    expect(replica.status.leaderId).toBe(2);
  });

  it("renews the lease on InstallSnapshot", () => {
    const replica = new TestReplica(1, voter);
    replica.disk.snapshots.push({ metadata: createSnapshot(4, 1), state: [] });
    replica.step({ ticks: 10 });
    replica.receiveAndSync(install(route, createSnapshot(4, 1)));
    replica.step({ ticks: 9 });
    expect(replica.receiveAndSync(rival)).toEqual([]);
  });

  it("rejects leaseReads without checkQuorum", () => {
    expect(() => new TestReplica(1, { options: { leaseReads: true, checkQuorum: false } })).toThrow(
      /leaseReads needs checkQuorum/,
    );
  });

  it("ends a lease that only the previous configuration has confirmed", () => {
    const cluster = new TestCluster(3, options);
    cluster.tick(11);
    const replica = cluster.elect(1);
    cluster.stop(2);
    cluster.tick(12);
    cluster.run(1, { reads: [read(1)] });
    cluster.change(1, change("r3"));
    cluster.run(1, { reads: [read(2)] });
    expect(replica.status.configuration.voters).toEqual([1, 2]);
    expect(replica.reads).toMatchObject([{ id: 1, rejection: null }]);
  });

  it("serves no stale lease read when a partitioned leader is replaced", () => {
    for (let pause = 0; pause < 12; pause++) {
      const cluster = new TestCluster(3, options);
      cluster.tick(15);
      const old = cluster.leader;
      cluster.tick(pause);
      cluster.partition(old.id);
      for (let tick = 0; tick < 40; tick++) {
        cluster.tick(1);
        const rivals = [...cluster.replicas.values()].filter(
          ({ id, status }) => id !== old.id && status.role === "leader",
        );
        for (const { id } of rivals) cluster.run(id, { proposals: [bytes("newer")] });
        old.reads.length = 0;
        cluster.run(old.id, { reads: [read(1_000 + tick)] });
        const served = old.reads.filter(({ index }) => index !== null);
        if (rivals.length > 0) expect(served).toEqual([]);
        else if (tick < 5) expect(served).toHaveLength(1);
      }
    }
  });
});
