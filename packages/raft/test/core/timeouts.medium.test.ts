import { createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { group, TestReplica } from "./cluster.ts";
import { paperOptions } from "./leader.ts";
import { heartbeat, only, requestVote, timeoutNow } from "./messages.ts";

/** Returns the number of ticks without messages until `replica` campaigns. */
function ticksToCampaign(replica: TestReplica): number {
  const before = replica.traced("campaign").length;
  for (let ticks = 1; ticks <= 2_000; ticks++) {
    replica.step({ ticks: 1 });
    replica.sync();
    if (replica.traced("campaign").length > before) return ticks;
  }
  return Number.POSITIVE_INFINITY;
}

describe("election timeouts", () => {
  it.each([
    { electionTicks: 10, electionDelayTicks: 0 },
    { electionTicks: 7, electionDelayTicks: 25 },
  ])("§5.2: cover all of [n, 2n), plus a delay of $electionDelayTicks", (times) => {
    const { electionTicks, electionDelayTicks } = times;
    const seen = new Set<number>();
    const random = createRandom(3);
    for (let boot = 0; boot < 40 * electionTicks; boot++) {
      seen.add(
        ticksToCampaign(new TestReplica(1, { options: { ...paperOptions, ...times }, random })) -
          electionDelayTicks,
      );
    }
    expect([...seen].sort((a, b) => a - b)).toEqual(
      Array.from({ length: electionTicks }, (_, i) => electionTicks + i),
    );
  });

  it("§5.2: are randomised again for each election", () => {
    const replica = new TestReplica(1, { options: paperOptions, random: createRandom(8) });
    const seen = new Set(Array.from({ length: 40 }, () => ticksToCampaign(replica)));
    expect(seen.size).toBeGreaterThan(5);
    expect(replica.traced("campaign")).toHaveLength(40);
  });

  it("§5.2: rarely expire on the same tick for two of five nodes", () => {
    const random = createRandom(5);
    let splits = 0;
    for (let round = 0; round < 150; round++) {
      const replicas = [1, 2, 3, 4, 5].map(
        (id) => new TestReplica(id, { options: paperOptions, random }),
      );
      const first = replicas.map(ticksToCampaign).sort((a, b) => a - b);
      if (first[0] === first[1]) splits++;
    }
    // Two of five draws out of ten tie for the lowest in 0.27 of all rounds.
    expect(splits / 150).toBeGreaterThan(0.15);
    expect(splits / 150).toBeLessThan(0.4);
  });

  it("start no campaign while elections are disabled, but allow a forced one", () => {
    const replica = new TestReplica(1, { options: paperOptions });
    replica.step({ ticks: 20 });
    expect(replica.status.role).toBe("candidate");
    replica.step({ enableElection: false });
    expect(replica.status.role).toBe("follower");
    expect(ticksToCampaign(replica)).toBe(Number.POSITIVE_INFINITY);
    replica.step({ campaign: true });
    expect(replica.status.role).toBe("candidate");
    replica.step({ enableElection: false });
    replica.step({ enableElection: true });
    expect(ticksToCampaign(replica)).toBeLessThan(20);
  });

  it("keep a requested or TimeoutNow campaign when elections are disabled", () => {
    const transferTarget = new TestReplica(1);
    transferTarget.receiveAndSync(heartbeat({ from: 2, to: 1, term: 1 }));
    transferTarget.receive(timeoutNow({ from: 2, to: 1, term: 1 }));
    const forced = new TestReplica(1);
    forced.step({ enableElection: false });
    forced.step({ campaign: true });
    for (const replica of [transferTarget, forced]) replica.step({ enableElection: false });
    expect([transferTarget.status.role, forced.status.role]).toEqual(["candidate", "preCandidate"]);
    // No node responds. The next campaign is started by the timer, so it is no longer forced.
    transferTarget.sync();
    transferTarget.step({ enableElection: true });
    transferTarget.step({ ticks: 20 });
    transferTarget.step({ enableElection: false });
    expect(transferTarget.status.role).toBe("follower");
  });

  it("keep a timer campaign that was also requested when elections are disabled", () => {
    for (const inputs of [
      [{ requestCampaign: true }, { enableElection: false }],
      [{ enableElection: false, requestCampaign: true }],
    ]) {
      const replica = new TestReplica(1);
      replica.step({ ticks: 20 });
      expect(replica.status.role).toBe("preCandidate");
      for (const input of inputs) replica.step(input);
      expect(replica.status.role).toBe("preCandidate");
      expect(replica.traced("campaign")).toHaveLength(1);
    }
  });

  it("retry a forced campaign while elections are disabled, until a leader is known", () => {
    const forced = new TestReplica(1);
    forced.step({ enableElection: false });
    forced.step({ campaign: true });
    expect(ticksToCampaign(forced)).toBeLessThan(20);
    expect(ticksToCampaign(forced)).toBeLessThan(20);
    expect(forced.status.role).toBe("preCandidate");
    // A heartbeat from a leader ends the retries.
    forced.receive(heartbeat({ from: 2, to: 1, term: 1 }));
    expect(ticksToCampaign(forced)).toBe(Number.POSITIVE_INFINITY);
  });

  it("delay the campaign of a low-priority node by electionDelayTicks", () => {
    const late = new TestReplica(1, { options: { ...paperOptions, electionDelayTicks: 15 } });
    late.step({ ticks: 25 });
    expect(late.status.role).toBe("follower");
    late.step({ ticks: 1 });
    expect(late.status.role).toBe("candidate");
    late.sync();
    // The delay also applies to a retry, so the priority holds after a split vote.
    late.step({ ticks: 25 });
    expect(late.status.currentTerm).toBe(1);
    late.step({ ticks: 1 });
    expect(late.status.currentTerm).toBe(2);
  });

  it("do not add the delay to the leader lease or the quorum check", () => {
    const voter = new TestReplica(1, { options: { electionDelayTicks: 500 } });
    voter.receiveAndSync(heartbeat({ from: 2, to: 1, term: 1 }));
    voter.step({ ticks: 10 });
    expect(
      only("RequestVoteResponse", voter.receiveAndSync(requestVote({ from: 3, to: 1, term: 2 }))),
    ).toMatchObject([{ granted: true }]);
    const leader = new TestReplica(1, {
      options: { electionDelayTicks: 500, preVote: false },
      configuration: group([1, 2]),
    });
    leader.step({ campaign: true });
    leader.sync();
    leader.receiveAndSync({
      type: "RequestVoteResponse",
      group: 0,
      from: 2,
      to: 1,
      term: 1,
      granted: true,
    });
    leader.step({ ticks: 9 });
    expect(leader.status.role).toBe("leader");
    leader.step({ ticks: 1 });
    expect(leader.status.role).toBe("follower");
  });

  it("§5.2: start campaigns only on voters", () => {
    const outsiders = [group([2, 3]), group([2, 3], { learners: [1] }), group([])];
    for (const configuration of outsiders) {
      const replica = new TestReplica(1, { configuration });
      replica.step({ ticks: 100 });
      replica.step({ campaign: true });
      expect(replica.status.role).toBe("follower");
      expect(replica.traced("campaignSkipped")).toMatchObject([{ obstacle: "notVoter" }]);
    }
    const leaving = new TestReplica(1, {
      configuration: group([2, 3], { votersOutgoing: [1, 2, 3] }),
    });
    leaving.step({ ticks: 11 });
    expect(leaving.status.role).toBe("preCandidate");
  });

  it("§5.6: must exceed the heartbeat interval", () => {
    expect(() => new TestReplica(1, { options: { electionTicks: 5, heartbeatTicks: 5 } })).toThrow(
      /electionTicks \(5\) must exceed/,
    );
  });
});
