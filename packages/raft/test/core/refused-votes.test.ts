import { describe, expect, it } from "vitest";
import { group, TestReplica } from "./cluster.js";
import { asInPaper } from "./leading.js";
import { requestVote } from "./messages.js";

describe("a candidate that is refused", () => {
  // Found by the simulator: the only voter that could win had a delay, and was asked for its vote in vain before each time that it was due.
  it("does not keep the voter from standing itself, however often it asks (figure 2: only a granted vote resets the timer)", () => {
    const voter = new TestReplica(1, {
      options: { ...asInPaper, electionDelayTicks: 20 },
      log: [1, 1],
      hardState: { currentTerm: 1 },
    });
    for (let term = 2; term < 5; term++) {
      voter.step({ ticks: 9 });
      expect(voter.status.role).toBe("follower");
      voter.answer(requestVote({ from: 2, to: 1, term }, 1, 1));
    }
    expect(voter.status).toMatchObject({ currentTerm: 4, votedFor: 0 });
    voter.step({ ticks: 12 });
    expect(voter.status).toMatchObject({ role: "candidate", currentTerm: 5 });
  });

  it("but one that is granted the vote does", () => {
    const voter = new TestReplica(1, {
      options: asInPaper,
      log: [1, 1],
      hardState: { currentTerm: 1 },
    });
    voter.step({ ticks: 9 });
    voter.answer(requestVote({ from: 2, to: 1, term: 2 }, 2, 1));
    expect(voter.status.votedFor).toBe(2);
    voter.step({ ticks: 9 });
    expect(voter.status.role).toBe("follower");
  });

  // Found by random schedules: the voter's quicker clock kept its term ahead for ever, and it asked only those who had been switched off.
  it("learns of the later term of a voter that does not know it yet", () => {
    const voter = new TestReplica(3, {
      options: asInPaper,
      log: [1],
      hardState: { currentTerm: 7 },
    });
    const configuration = group([3, 4]);
    const candidate = new TestReplica(4, {
      options: asInPaper,
      configuration,
      log: [1, 1],
      hardState: { currentTerm: 1 },
    });
    const ask = (): void => {
      candidate.step({ campaign: true });
      for (const message of candidate.flush()) candidate.answer(...voter.answer(message));
    };
    ask();
    expect(candidate.status).toMatchObject({ role: "follower", currentTerm: 7 });
    ask();
    expect(candidate.status).toMatchObject({ role: "leader", currentTerm: 8 });
  });
});

describe("a leader of low priority", () => {
  // Found by the simulator, seed 1798172037144: each time that its delay was over, the other's term had run ahead again.
  it("catches up with a member that knows nothing of it, and campaigns in vain without pre-votes", () => {
    const configuration = { ...group([7]), learners: [3] };
    const leader = new TestReplica(7, {
      options: { ...asInPaper, electionDelayTicks: 50 },
      configuration,
      log: [1, 1],
      hardState: { currentTerm: 1 },
    });
    const behind = new TestReplica(3, {
      options: asInPaper,
      log: [1],
      hardState: { currentTerm: 1 },
    });
    for (let tick = 0; tick < 200; tick++) {
      behind.step({ ticks: 1 });
      behind.flush();
      for (const message of [...leader.step({ ticks: 1 }), ...leader.flush()])
        leader.answer(...behind.answer(message));
    }
    expect(leader.status.role).toBe("leader");
    expect(behind.status).toMatchObject({ leaderId: 7, currentTerm: leader.status.currentTerm });
  });
});

describe("a candidate of low priority", () => {
  // Found by the simulator, seed 37953 of nightly: beside a long delay, chance was too little to change who was first in each term.
  it.each([[[2, 3, 6]], [[2, 6]]])(
    "gets out of step with a voter that knows nothing of it, and has always just voted for itself (%j)",
    (voters) => {
      const start = {
        options: { ...asInPaper, electionDelayTicks: 200 },
        hardState: { currentTerm: 1 },
      };
      const candidate = new TestReplica(6, { ...start, configuration: group(voters), log: [1, 1] });
      const behind = new TestReplica(2, { ...start, log: [1] });
      behind.step({ ticks: 100 });
      for (let tick = 0; tick < 1_000 && candidate.status.role !== "leader"; tick++) {
        behind.step({ ticks: 1 });
        behind.flush();
        const sent = [...candidate.step({ ticks: 1 }), ...candidate.flush()];
        for (const message of sent)
          if (message.to === 2) sent.push(...candidate.answer(...behind.answer(message)));
      }
      expect(candidate.status.role).toBe("leader");
    },
  );
});

describe("a voter that campaigns in vain without pre-votes", () => {
  const start = { options: asInPaper, hardState: { currentTerm: 1 } };

  it.each([
    ["that it knows nothing of", group([1, 2, 3])],
    ["that it takes for a learner", { ...group([1, 2, 3]), learners: [6] }],
    ["that its own requests do not reach in time", group([2, 3, 6])],
  ])("lets a slower candidate catch up %s", (_, configuration) => {
    const slow = { ...asInPaper, electionTicks: 30 };
    const candidate = new TestReplica(6, {
      ...start,
      options: slow,
      configuration: group([2, 3, 6]),
      log: [1, 1],
    });
    const behind = new TestReplica(2, { ...start, configuration, log: [1] });
    for (
      let tick = 0;
      tick < 4 * slow.electionTicks && candidate.status.role !== "leader";
      tick++
    ) {
      behind.step({ ticks: 1 });
      behind.flush();
      const sent = [...candidate.step({ ticks: 1 }), ...candidate.flush()];
      for (const message of sent)
        if (message.to === 2) sent.push(...candidate.answer(...behind.answer(message)));
    }
    expect(candidate.status.role).toBe("leader");
  });

  it("lets one catch up that it never hears of, whose voter it has kept busy", () => {
    const slow = { ...asInPaper, electionTicks: 30, electionDelayTicks: 20 };
    const candidate = new TestReplica(6, {
      ...start,
      options: slow,
      configuration: group([1, 6, 7]),
      log: [1, 1],
    });
    const stale = (id: number): TestReplica =>
      new TestReplica(id, { ...start, configuration: group([1, 2, 3, 4, 5]), log: [1] });
    const replicas = [stale(1), stale(2), candidate];
    for (let tick = 0; tick < 300 && candidate.status.role !== "leader"; tick++) {
      const queue = replicas.flatMap((replica) => [
        ...replica.step({ ticks: 1 }),
        ...replica.flush(),
      ]);
      for (const message of queue)
        queue.push(...(replicas.find(({ id }) => id === message.to)?.answer(message) ?? []));
    }
    expect(candidate.status.role).toBe("leader");
  });

  it("raises its term three times, and again only when it has had a leader", () => {
    const alone = new TestReplica(2, { ...start, log: [1] });
    const termInTheEnd = (): number => {
      for (let tick = 0; tick < 200; tick++) {
        alone.step({ ticks: 1 });
        alone.flush();
      }
      return alone.status.currentTerm;
    };
    expect(termInTheEnd()).toBe(4);
    alone.answer({
      type: "Heartbeat",
      group: 0,
      from: 3,
      to: 2,
      term: 4,
      commitIndex: 0,
      readRound: 0,
    });
    expect(termInTheEnd()).toBe(7);
  });
});
