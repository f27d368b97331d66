import { describe, expect, it } from "vitest";
import { group, TestCluster, TestReplica } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import {
  accepted,
  append,
  heartbeat,
  heartbeatResponse,
  preVote,
  requestVote,
} from "./messages.ts";

const route = { from: 2, to: 1, term: 1 };

describe("thesis §6.2, check-quorum", () => {
  it("§6.2: steps down in the same term after an election timeout without a quorum", () => {
    const replica = createLeader();
    replica.step({ ticks: 9 });
    expect(replica.status.role).toBe("leader");
    replica.step({ ticks: 1 });
    expect(replica.status).toMatchObject({ role: "follower", currentTerm: 1, leaderId: 0 });
    expect(replica.traced("quorumLost")).toEqual([{ type: "quorumLost", term: 1 }]);
  });

  it.each([
    ["an append response", accepted(route, 0)],
    ["a heartbeat response", heartbeatResponse(route)],
  ])("stays leader for another timeout after %s from one follower", (_, response) => {
    const replica = createLeader();
    for (let timeout = 0; timeout < 5; timeout++) {
      replica.receive(response);
      replica.step({ ticks: 10 });
      expect(replica.status.role).toBe("leader");
    }
    replica.step({ ticks: 10 });
    expect(replica.status.role).toBe("follower");
  });

  it("ignores learners and requires both halves of a joint configuration", () => {
    const learners = createLeader({ configuration: group([1, 2, 3], { learners: [4, 5] }) });
    for (const from of [4, 5]) learners.receive(heartbeatResponse({ ...route, from }));
    learners.step({ ticks: 10 });
    expect(learners.status.role).toBe("follower");
    const joint = createLeader({ configuration: group([1, 4, 5], { votersOutgoing: [1, 2, 3] }) });
    for (const from of [2, 3]) joint.receive(heartbeatResponse({ ...route, from }));
    joint.step({ ticks: 10 });
    expect(joint.status.role).toBe("follower");
  });

  it("keeps a single voter as leader", () => {
    const replica = createLeader({ configuration: group([1]) });
    replica.step({ ticks: 100 });
    expect(replica.status.role).toBe("leader");
  });

  it("does not step down when checkQuorum is off", () => {
    const replica = createLeader({ options: { checkQuorum: false } });
    replica.step({ ticks: 500 });
    expect(replica.status.role).toBe("leader");
  });

  it("§6.2: replaces a partitioned leader, which follows after the partition heals", () => {
    const cluster = new TestCluster(5);
    cluster.elect(1);
    cluster.partition(1, 2);
    cluster.tick(40);
    expect(cluster.at(1).status.role).not.toBe("leader");
    expect([3, 4, 5]).toContain(cluster.leader.id);
    cluster.heal();
    cluster.tick(20);
    for (const id of [1, 2, 3, 4, 5])
      expect(cluster.at(id).status.leaderId).toBe(cluster.leader.id);
  });

  it("ignores a higher-term vote request while the leader has a quorum", () => {
    const replica = createLeader();
    expect(replica.receiveAndSync(requestVote({ ...route, term: 9 }, 9, 8))).toEqual([]);
    expect(replica.status).toMatchObject({ role: "leader", currentTerm: 1 });
  });

  it("lets the leader lease expire while an unapplied change blocks campaigning", () => {
    // With the shortest timeout, resetting the timer on a skipped campaign would renew the lease
    // indefinitely.
    const random = {
      uint32: () => 0,
      bytes: (length: number) => new Uint8Array(length),
      fork: () => random,
    };
    const replica = new TestReplica(1, { random });
    replica.holdApply = true;
    replica.receiveAndSync(append({ ...route }, [0, 0], [1]));
    const change = { index: 2, term: 1, kind: "configuration", data: new Uint8Array() } as const;
    replica.receiveAndSync({ ...append(route, [1, 1], [1], 2), entries: [change] });
    replica.step({ ticks: 15 });
    expect(replica.traced("campaignSkipped").at(-1)).toMatchObject({ obstacle: "unappliedChange" });
    expect(replica.receiveAndSync(requestVote({ from: 3, to: 1, term: 2 }, 2, 1))).toMatchObject([
      { granted: true },
    ]);
  });
});

describe("forget-leader", () => {
  const follower = (options = {}): TestReplica => {
    const replica = new TestReplica(1, { options });
    replica.receiveAndSync(heartbeat(route));
    return replica;
  };

  it("lets a follower vote before the leader lease expires", () => {
    const replica = follower();
    replica.step({ forgetLeader: true });
    expect(replica.status).toMatchObject({ role: "follower", leaderId: 0, currentTerm: 1 });
    expect(replica.traced("leader").at(-1)).toEqual({ type: "leader", term: 1, leaderId: 0 });
    expect(replica.receiveAndSync(preVote({ from: 3, to: 1, term: 2 }, 0, 0))).toMatchObject([
      { granted: true },
    ]);
    expect(replica.receiveAndSync(requestVote({ from: 3, to: 1, term: 2 }, 0, 0))).toMatchObject([
      { granted: true },
    ]);
  });

  it("still rejects a second vote and a candidate whose log is behind", () => {
    const replica = new TestReplica(1, { log: [1, 1], hardState: { votedFor: 2 } });
    replica.receiveAndSync(heartbeat(route));
    replica.step({ forgetLeader: true });
    expect(replica.receiveAndSync(requestVote({ from: 3, to: 1, term: 1 }, 9, 1))).toMatchObject([
      { granted: false },
    ]);
    expect(replica.receiveAndSync(preVote({ from: 3, to: 1, term: 2 }, 1, 1))).toMatchObject([
      { granted: false },
    ]);
  });

  it("does not campaign earlier, and follows the leader again on a heartbeat", () => {
    const replica = follower();
    replica.step({ ticks: 5 });
    replica.step({ forgetLeader: true });
    replica.step({ ticks: 5 });
    expect(replica.status.role).toBe("follower");
    replica.receiveAndSync(heartbeat(route));
    expect(replica.status.leaderId).toBe(2);
    replica.step({ forgetLeader: true });
    replica.step({ ticks: 11 });
    expect(replica.status.role).toBe("preCandidate");
  });

  it("does not reset the election timer", () => {
    const ticksToCampaign = (forgetAt: number): number => {
      const replica = follower();
      let ticks = 0;
      for (; replica.status.role === "follower"; ticks++)
        replica.step({ ticks: 1, forgetLeader: ticks === forgetAt });
      return ticks;
    };
    const usual = ticksToCampaign(-1);
    for (let at = 0; at < 9; at++) expect(ticksToCampaign(at), `forgotten at ${at}`).toBe(usual);
  });

  it("rejects reads that were forwarded to the leader", () => {
    const replica = follower();
    replica.step({ reads: [{ id: 1, lease: false }] });
    replica.step({ forgetLeader: true });
    expect(replica.reads).toEqual([{ id: 1, index: null, rejection: "noLeader" }]);
  });

  it("has no effect on leaders, candidates and followers without a leader", () => {
    const leader = createLeader();
    leader.step({ forgetLeader: true });
    expect(leader.status).toMatchObject({ role: "leader", leaderId: 1 });
    const candidate = new TestReplica(1);
    candidate.step({ campaign: true });
    candidate.step({ forgetLeader: true });
    expect(candidate.status.role).toBe("preCandidate");
    const idle = new TestReplica(1);
    idle.step({ forgetLeader: true });
    expect(idle.traced("leader")).toEqual([]);
  });
});
