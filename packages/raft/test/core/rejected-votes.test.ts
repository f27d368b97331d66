import { describe, expect, it } from "vitest";
import { group, TestReplica } from "./cluster.ts";
import { paperOptions } from "./leader.ts";
import { requestVote } from "./messages.ts";

describe("a rejected vote request", () => {
  // Found by the simulator: the only voter that could win had an election delay, and a rejected
  // request always reset its timer before it expired.
  it("does not reset the voter's election timer (figure 2)", () => {
    const voter = new TestReplica(1, {
      options: { ...paperOptions, electionDelayTicks: 20 },
      log: [1, 1],
      hardState: { currentTerm: 1 },
    });
    for (let term = 2; term < 5; term++) {
      voter.step({ ticks: 9 });
      expect(voter.status.role).toBe("follower");
      voter.receiveAndSync(requestVote({ from: 2, to: 1, term }, 1, 1));
    }
    expect(voter.status).toMatchObject({ currentTerm: 4, votedFor: 0 });
    voter.step({ ticks: 12 });
    expect(voter.status).toMatchObject({ role: "candidate", currentTerm: 5 });
  });

  it("differs from a granted request, which resets the timer", () => {
    const voter = new TestReplica(1, {
      options: paperOptions,
      log: [1, 1],
      hardState: { currentTerm: 1 },
    });
    voter.step({ ticks: 9 });
    voter.receiveAndSync(requestVote({ from: 2, to: 1, term: 2 }, 2, 1));
    expect(voter.status.votedFor).toBe(2);
    voter.step({ ticks: 9 });
    expect(voter.status.role).toBe("follower");
  });

  // Found by random schedules: the voter's faster clock kept its term ahead indefinitely, and it
  // sent requests only to stopped nodes.
  it("returns the higher term of a voter whose configuration lacks the candidate", () => {
    const voter = new TestReplica(3, {
      options: paperOptions,
      log: [1],
      hardState: { currentTerm: 7 },
    });
    const configuration = group([3, 4]);
    const candidate = new TestReplica(4, {
      options: paperOptions,
      configuration,
      log: [1, 1],
      hardState: { currentTerm: 1 },
    });
    const campaign = (): void => {
      candidate.step({ campaign: true });
      for (const message of candidate.sync())
        candidate.receiveAndSync(...voter.receiveAndSync(message));
    };
    campaign();
    expect(candidate.status).toMatchObject({ role: "follower", currentTerm: 7 });
    campaign();
    expect(candidate.status).toMatchObject({ role: "leader", currentTerm: 8 });
  });
});

describe("a low-priority leader", () => {
  // Found by the simulator: whenever the leader's delay expired, the other
  // node's term was ahead again.
  it("catches up with the term of a stale member that campaigns without pre-vote", () => {
    const configuration = { ...group([7]), learners: [3] };
    const leader = new TestReplica(7, {
      options: { ...paperOptions, electionDelayTicks: 50 },
      configuration,
      log: [1, 1],
      hardState: { currentTerm: 1 },
    });
    const behind = new TestReplica(3, {
      options: paperOptions,
      log: [1],
      hardState: { currentTerm: 1 },
    });
    for (let tick = 0; tick < 200; tick++) {
      behind.step({ ticks: 1 });
      behind.sync();
      for (const message of [...leader.step({ ticks: 1 }), ...leader.sync()])
        leader.receiveAndSync(...behind.receiveAndSync(message));
    }
    expect(leader.status.role).toBe("leader");
    expect(behind.status).toMatchObject({ leaderId: 7, currentTerm: leader.status.currentTerm });
  });
});

describe("a low-priority candidate", () => {
  // Found by the simulator: with a long delay, the random part of the timeout
  // was too small to change which node campaigned first.
  it.each([[[2, 3, 6]], [[2, 6]]])(
    "wins against a stale voter that keeps voting for itself first (%j)",
    (voters) => {
      const start = {
        options: { ...paperOptions, electionDelayTicks: 200 },
        hardState: { currentTerm: 1 },
      };
      const candidate = new TestReplica(6, { ...start, configuration: group(voters), log: [1, 1] });
      const behind = new TestReplica(2, { ...start, log: [1] });
      behind.step({ ticks: 100 });
      for (let tick = 0; tick < 1_000 && candidate.status.role !== "leader"; tick++) {
        behind.step({ ticks: 1 });
        behind.sync();
        const sent = [...candidate.step({ ticks: 1 }), ...candidate.sync()];
        for (const message of sent)
          if (message.to === 2)
            sent.push(...candidate.receiveAndSync(...behind.receiveAndSync(message)));
      }
      expect(candidate.status.role).toBe("leader");
    },
  );
});

describe("a voter that repeatedly loses elections without pre-vote", () => {
  const start = { options: paperOptions, hardState: { currentTerm: 1 } };

  it.each([
    ["is not in its configuration", group([1, 2, 3])],
    ["is a learner in its configuration", { ...group([1, 2, 3]), learners: [6] }],
    ["does not receive its requests", group([2, 3, 6])],
  ])("lets a slower candidate win that %s", (_, configuration) => {
    const slow = { ...paperOptions, electionTicks: 30 };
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
      behind.sync();
      const sent = [...candidate.step({ ticks: 1 }), ...candidate.sync()];
      for (const message of sent)
        if (message.to === 2)
          sent.push(...candidate.receiveAndSync(...behind.receiveAndSync(message)));
    }
    expect(candidate.status.role).toBe("leader");
  });

  it("lets a slower candidate win when two stale voters raise each other's terms", () => {
    const slow = { ...paperOptions, electionTicks: 30, electionDelayTicks: 20 };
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
        ...replica.sync(),
      ]);
      for (const message of queue)
        queue.push(
          ...(replicas.find(({ id }) => id === message.to)?.receiveAndSync(message) ?? []),
        );
    }
    expect(candidate.status.role).toBe("leader");
  });

  it("raises its term only three times until it has had a leader", () => {
    const alone = new TestReplica(2, { ...start, log: [1] });
    const runUntilTermIsStable = (): number => {
      for (let tick = 0; tick < 200; tick++) {
        alone.step({ ticks: 1 });
        alone.sync();
      }
      return alone.status.currentTerm;
    };
    expect(runUntilTermIsStable()).toBe(4);
    alone.receiveAndSync({
      type: "Heartbeat",
      group: 0,
      from: 3,
      to: 2,
      term: 4,
      commitIndex: 0,
      readRound: 0,
    });
    expect(runUntilTermIsStable()).toBe(7);
  });
});
