import { describe, expect, it } from "vitest";
import type { Message } from "../../src/index.ts";
import { bytes, TestCluster, TestReplica } from "./cluster.ts";
import { heartbeat, only, preVote, preVoteResponse, requestVote } from "./messages.ts";

/** Returns the messages addressed to `to`. */
const filterByRecipient = (messages: readonly Message[], to: number): Message[] =>
  messages.filter((message) => message.to === to);

describe("leader lease under message delays", () => {
  it("rejects votes and pre-votes in the term that superseded the leader's", () => {
    const createVoterInLease = (): TestReplica => {
      const replica = new TestReplica(1, {
        options: { leaseReads: true },
        log: [1],
        hardState: { currentTerm: 1 },
      });
      replica.step({ ticks: 10 });
      replica.receiveAndSync(heartbeat({ from: 2, to: 1, term: 1 }, 0, 4));
      replica.receiveAndSync(preVoteResponse({ from: 3, to: 1, term: 5 }, false));
      expect(replica.status.currentTerm).toBe(5);
      return replica;
    };
    for (const request of [
      requestVote({ from: 3, to: 1, term: 5 }, 1, 1),
      preVote({ from: 3, to: 1, term: 5 }, 1, 1),
    ]) {
      const granted = (replica: TestReplica): boolean =>
        replica
          .receiveAndSync(request)
          .some((response) => "granted" in response && response.granted);
      const replica = createVoterInLease();
      expect(granted(replica)).toBe(false);
      replica.step({ ticks: 10 });
      expect(granted(replica)).toBe(true);
    }
  });

  it("keeps a paused leader's lease safe when messages between followers are delayed", () => {
    const cluster = new TestCluster(3, { leaseReads: true, maxClockDrift: 0.1 });
    const [a, b, c] = [cluster.at(1), cluster.at(2), cluster.at(3)];
    cluster.tick(15);
    expect(a.status).toMatchObject({ role: "leader", currentTerm: 1 });
    // A is paused for 12 ticks. B and C time out at about the same time.
    for (let tick = 0; tick < 12; tick++) {
      for (const replica of [a, b, c]) replica.now++;
      b.step({ ticks: 1 });
      c.step({ ticks: 1 });
    }
    const preVotesFromB = filterByRecipient([...b.step({ campaign: true }), ...b.sync()], 3);
    const preVotesFromC = filterByRecipient([...c.step({ campaign: true }), ...c.sync()], 2);
    const grants = filterByRecipient(
      preVotesFromC.flatMap((message) => b.receiveAndSync(message)),
      3,
    );
    const requests = only(
      "RequestVote",
      grants.flatMap((message) => c.receiveAndSync(message)),
    ).filter(({ to }) => to === 2);
    expect(c.status).toMatchObject({ role: "candidate", currentTerm: 2 });
    // A resumes. Its heartbeat reaches B, whose response renews the lease.
    for (const sentHeartbeat of filterByRecipient(a.step({ ticks: 1 }), 2))
      for (const response of b.receiveAndSync(sentHeartbeat)) a.receiveAndSync(response);
    a.step({ reads: [{ id: 1, lease: true }] });
    expect(a.reads).toMatchObject([{ id: 1, index: expect.any(Number) }]);
    // The delayed messages arrive: B's pre-vote at C, then C's rejection (term 2) and C's vote
    // request at B.
    for (const rejection of filterByRecipient(
      preVotesFromB.flatMap((message) => c.receiveAndSync(message)),
      2,
    ))
      b.receiveAndSync(rejection);
    for (const response of filterByRecipient(
      requests.flatMap((message) => b.receiveAndSync(message)),
      3,
    ))
      c.receiveAndSync(response);
    c.step({ proposals: [bytes("new")] });
    c.sync();
    expect(c.status.role).not.toBe("leader");
  });

  it.each([0, 0.1])(
    "expires on the leader first if the follower's ticks are overdue (drift %d)",
    (maxClockDrift) => {
      const cluster = new TestCluster(3, { leaseReads: true, maxClockDrift });
      const [a, b] = [cluster.at(1), cluster.at(2)];
      cluster.tick(20);
      expect(a.status.role).toBe("leader");
      a.now++;
      const sentAt = a.now;
      // B was paused after its last tick. It resumes now and handles the heartbeat and a tick in
      // one step. Its next tick is also overdue.
      const heartbeats = filterByRecipient(a.step({ ticks: 1 }), 2);
      for (const response of b.step({ messages: heartbeats, ticks: 1 }))
        if (response.to === 1) a.receive(response);
      b.step({ ticks: 1 });
      let ticks = 0;
      const request = preVote(
        { from: 3, to: 2, term: a.status.currentTerm + 1 },
        99,
        a.status.currentTerm,
      );
      while (
        !b
          .receiveAndSync(request)
          .some((message) => message.type === "PreVoteResponse" && message.granted)
      ) {
        b.step({ ticks: 1 });
        if (++ticks > 20) throw new Error("the follower never granted the pre-vote");
      }
      a.now = sentAt + ticks;
      a.step({ reads: [{ id: 9, lease: true }] });
      expect(a.reads.find(({ id }) => id === 9)).toBeUndefined();
    },
  );
});
