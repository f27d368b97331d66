import { describe, expect, it } from "vitest";
import type { Message } from "../../src/index.ts";
import { TestCluster, TestReplica } from "./cluster.ts";
import { append, heartbeat, only, preVote, preVoteResponse, requestVote } from "./messages.ts";

const route = { from: 2, to: 1, term: 4 };

function preCandidate(log: number[] = []): TestReplica {
  const replica = new TestReplica(1, { log, hardState: { currentTerm: 3 } });
  replica.step({ campaign: true });
  replica.sync();
  return replica;
}

describe("thesis §9.6, pre-vote", () => {
  it("§9.6: requests pre-votes for the next term without changing its term or vote", () => {
    const replica = new TestReplica(1, { log: [1, 3] });
    const requests = only("PreVote", replica.step({ campaign: true }));
    expect(requests).toMatchObject([2, 3].map((to) => preVote({ from: 1, to, term: 4 }, 2, 3)));
    replica.sync();
    expect(replica.status).toMatchObject({ role: "preCandidate", currentTerm: 3, votedFor: 0 });
    expect(replica.disk.hardState).toMatchObject({ currentTerm: 3, votedFor: 0 });
  });

  it("§9.6: starts the election only after a majority grants the pre-vote", () => {
    const replica = preCandidate();
    replica.receiveAndSync(preVoteResponse({ ...route, from: 3 }));
    expect(replica.status).toMatchObject({ role: "candidate", currentTerm: 4, votedFor: 1 });
  });

  it("§9.6: becomes a follower in the same term when a majority rejects", () => {
    const replica = preCandidate();
    replica.receiveAndSync(preVoteResponse({ from: 2, to: 1, term: 3 }, false));
    expect(replica.status.role).toBe("preCandidate");
    replica.receiveAndSync(preVoteResponse({ from: 3, to: 1, term: 3 }, false));
    expect(replica.status).toMatchObject({ role: "follower", currentTerm: 3 });
  });

  it.each<[log: number[], theirs: [number, number], granted: boolean]>([
    [[1, 2], [2, 2], true],
    [[1, 2], [9, 1], false],
    [[1, 2], [1, 2], false],
    [[1, 2], [1, 3], true],
  ])(
    "§9.6: with log %j and a candidate's log ending at %j, grants the pre-vote: %s",
    (log, [lastIndex, lastTerm], granted) => {
      const voter = new TestReplica(1, { log, hardState: { currentTerm: 3 } });
      expect(voter.receiveAndSync(preVote(route, lastIndex, lastTerm))).toMatchObject([
        { granted, term: granted ? 4 : 3 },
      ]);
      // A pre-vote does not change the hard state.
      expect(voter.status).toMatchObject({ currentTerm: 3, votedFor: 0 });
    },
  );

  it("§9.6: grants several pre-votes for the next term, even after voting in this one", () => {
    const voter = new TestReplica(1, { hardState: { currentTerm: 3, votedFor: 3 } });
    expect(voter.receiveAndSync(preVote(route), preVote({ ...route, from: 3 }))).toMatchObject([
      { granted: true },
      { granted: true },
    ]);
    expect(voter.receiveAndSync(preVote({ ...route, term: 3 }))).toMatchObject([
      { granted: false },
    ]);
  });

  it("§9.6: ignores pre-votes until the leader lease expires", () => {
    const voter = new TestReplica(1);
    voter.receiveAndSync(heartbeat({ from: 3, to: 1, term: 3 }));
    expect(voter.receiveAndSync(preVote(route))).toEqual([]);
    voter.step({ ticks: 10 });
    expect(voter.receiveAndSync(preVote(route))).toMatchObject([{ granted: true }]);
  });

  it("§9.6: rejects a stale pre-vote with the current term, which the sender adopts", () => {
    const voter = new TestReplica(1, { hardState: { currentTerm: 8 } });
    expect(voter.receiveAndSync(preVote(route))).toMatchObject([{ granted: false, term: 8 }]);
    const replica = preCandidate();
    replica.receiveAndSync(preVoteResponse({ ...route, term: 8 }, false));
    expect(replica.status).toMatchObject({ role: "follower", currentTerm: 8 });
  });

  it("§9.6: does not reset the election timer on a pre-vote", () => {
    const voter = new TestReplica(1, { log: [2] });
    voter.step({ ticks: 10 });
    voter.receiveAndSync(preVote(route, 9, 9));
    voter.step({ ticks: 1 });
    expect(voter.status.role).toBe("preCandidate");
  });

  it("§9.6: keeps the leader and term when a partitioned server returns", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.partition(3);
    cluster.tick(200);
    cluster.heal();
    cluster.tick(30);
    expect(cluster.leader).toMatchObject({ id: 1 });
    for (const id of [1, 2, 3]) expect(cluster.at(id).status.currentTerm).toBe(1);
  });

  it("§9.6: recovers a server with a higher term by deposing the leader", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.run(1, { proposals: [new Uint8Array(1)] });
    // Node 3 persists a higher term that no other node has seen.
    cluster.at(3).receiveAndSync(requestVote({ from: 2, to: 3, term: 9 }, 9, 9, true));
    expect(cluster.at(3).status.currentTerm).toBe(9);
    cluster.tick(40);
    expect(cluster.leader.status.currentTerm).toBeGreaterThan(9);
    expect(cluster.at(3).status.leaderId).toBe(cluster.leader.id);
  });

  it("ignores vote and pre-vote responses that do not match its role", () => {
    const replica = preCandidate();
    replica.receiveAndSync({
      type: "RequestVoteResponse",
      group: 0,
      from: 2,
      to: 1,
      term: 3,
      granted: true,
    });
    expect(replica.status.role).toBe("preCandidate");
    replica.receiveAndSync(preVoteResponse(route));
    replica.receiveAndSync(preVoteResponse({ ...route, from: 3 }));
    expect(replica.status.role).toBe("candidate");
    replica.receiveAndSync(
      append({ ...route, term: 4 }, [0, 0], []),
      preVoteResponse({ ...route, from: 3, term: 5 }),
    );
    expect(replica.status).toMatchObject({ role: "follower", currentTerm: 4, leaderId: 2 });
    expect(replica.traced("drop").map(({ reason }) => reason)).toEqual([
      "unexpected",
      "unexpected",
      "unexpected",
    ]);
  });

  it("follows the leader of its term as a pre-candidate", () => {
    const replica = preCandidate();
    replica.receiveAndSync(heartbeat({ from: 3, to: 1, term: 3 }));
    expect(replica.status).toMatchObject({ role: "follower", currentTerm: 3, leaderId: 3 });
  });

  it("elects a single voter without responses, after a write in each phase", () => {
    const replica = new TestCluster(1).at(1);
    replica.step({ campaign: true });
    expect(replica.status.role).toBe("preCandidate");
    replica.sync(1);
    expect(replica.status).toMatchObject({ role: "candidate", currentTerm: 1 });
    replica.sync();
    expect(replica.status.role).toBe("leader");
  });

  it("counts a pre-vote only for the term that was requested", () => {
    const replica = preCandidate();
    replica.receiveAndSync(requestVote({ from: 3, to: 1, term: 4 }, 0, 0));
    expect(replica.status.currentTerm).toBe(4);
    replica.step({ ticks: 30 });
    replica.sync();
    expect(replica.status).toMatchObject({ role: "preCandidate", currentTerm: 4 });
    replica.receiveAndSync(preVoteResponse({ from: 2, to: 1, term: 4 }));
    expect(replica.status).toMatchObject({ role: "preCandidate", currentTerm: 4 });
    replica.receiveAndSync(preVoteResponse({ from: 2, to: 1, term: 5 }));
    expect(replica.status).toMatchObject({ role: "candidate", currentTerm: 5 });
  });

  it("does not let a partitioned node depose the leader with a delayed pre-vote", () => {
    const cluster = new TestCluster(3);
    const delayed: Message[] = [];
    cluster.filter = (message) => {
      if (message.type === "PreVoteResponse" && message.to === 1 && message.from === 2)
        delayed.push(message);
      return !(message.to === 1 && message.from !== 1);
    };
    cluster.run(1, { campaign: true });
    expect(delayed.length).toBe(1);
    cluster.heal();
    cluster.elect(3);
    cluster.tick(3);
    cluster.partition(1);
    cluster.tick(15);
    expect(cluster.at(1).status).toMatchObject({ role: "preCandidate", currentTerm: 1 });
    cluster.drain(cluster.at(1).receiveAndSync(...delayed));
    cluster.heal();
    cluster.tick(3);
    expect(cluster.at(3).status).toMatchObject({ role: "leader", currentTerm: 1 });
  });
});
