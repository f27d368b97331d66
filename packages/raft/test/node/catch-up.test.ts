import { describe, expect, it } from "vitest";
import type { RaftStatus } from "../../src/index.ts";
import { stoppedError } from "../../src/node/call-errors.ts";
import { CatchUp } from "../../src/node/calls/catch-up.ts";
import { Waiter } from "../../src/node/calls/waiter.ts";
import { drain, withVoters } from "./group.ts";

const electionTimeoutMs = 100;

/** Creates the leader's status, with the progress of learner 4. */
function createStatus(
  lastIndex: number,
  matchIndex: number | null,
  role: RaftStatus["role"] = "leader",
  { nextIndex = (matchIndex ?? 0) + 1, pendingSnapshot = 0 } = {},
): RaftStatus {
  const peer = {
    id: 4,
    isLearner: true,
    nextIndex,
    state: "replicate",
    recentlyActive: true,
    paused: false,
  } as const;
  const progress =
    matchIndex === null
      ? []
      : [
          {
            ...peer,
            matchIndex,
            pendingSnapshot,
            heartbeats: matchIndex,
            applyProgress: { appliedIndex: matchIndex, steps: 0 },
            inflight: 0,
            isInflightFull: false,
          },
        ];
  const indexes = {
    compactedIndex: 0,
    lastIndex,
    durableIndex: lastIndex,
    commitIndex: lastIndex,
    appliedIndex: lastIndex,
  };
  return {
    ...{
      id: 1,
      role,
      currentTerm: 1,
      votedFor: 1,
      leaderId: 1,
      snapshotIndex: 0,
      transferTarget: 0,
      isRecovering: false,
      isDiverged: false,
      stalledPart: null,
    },
    ...indexes,
    configuration: withVoters(1, 2, 3),
    configurationIndex: 1,
    progress,
  };
}

/** Starts waiting for learner 4 at time 0, when the leader's log ends at index 10. */
function setUp(
  rounds = 3,
  idleTimeoutMs: number | null = null,
): { catchUp: CatchUp; outcome: () => Promise<unknown> } {
  const catchUp = new CatchUp(electionTimeoutMs, rounds);
  let outcome: unknown = "waits";
  const settle = (value: unknown): void => {
    outcome = value;
  };
  const waiter = new Waiter<void>(
    idleTimeoutMs ?? 5_000,
    undefined,
    () => settle("caught up"),
    settle,
  );
  catchUp.add(4, waiter, 10, 0, idleTimeoutMs);
  catchUp.check(createStatus(10, 0), 0);
  return { catchUp, outcome: () => drain().then(() => outcome) };
}

describe("catching up (thesis §4.2.1)", () => {
  it("succeeds when a round takes at most an election timeout", async () => {
    const { catchUp, outcome } = setUp();
    catchUp.check(createStatus(12, 9), 50);
    expect(await outcome()).toBe("waits");
    catchUp.check(createStatus(12, 10), 100);
    expect(await outcome()).toBe("caught up");
    expect(catchUp.count).toBe(0);
  });

  it("starts another round for the new entries after a slow round", async () => {
    const { catchUp, outcome } = setUp();
    catchUp.check(createStatus(40, 10), 101);
    expect(await outcome()).toBe("waits");
    catchUp.check(createStatus(50, 39), 150);
    expect(await outcome()).toBe("waits");
    catchUp.check(createStatus(60, 40), 201);
    expect(await outcome()).toBe("caught up");
  });

  it("fails when no round is fast enough", async () => {
    const { catchUp, outcome } = setUp(3);
    catchUp.check(createStatus(20, 10), 200);
    catchUp.check(createStatus(30, 20), 400);
    expect(await outcome()).toBe("waits");
    catchUp.check(createStatus(40, 30), 600);
    expect(await outcome()).toMatchObject({
      code: "OCTOPII_RAFT_CHANGE_REJECTED",
      details: { rejection: "catchUpFailed" },
      outcome: "failed",
    });
    expect(catchUp.count).toBe(0);
  });

  it("waits without a deadline until the learner stops making progress", async () => {
    const { catchUp, outcome } = setUp(100, 1_000);
    for (let at = 1; at < 9; at++) {
      catchUp.check(createStatus(1_000, at), at * 900);
      catchUp.expire(at * 900 + 899);
      expect(await outcome()).toBe("waits");
    }
    // A snapshot transfer reports no progress here. The sender aborts it if it stalls.
    const pendingSnapshot = 500;
    for (let now = 8_000; now < 20_000; now += 500) {
      catchUp.check(createStatus(1_000, 8, "leader", { nextIndex: 501, pendingSnapshot }), now);
      catchUp.expire(now + 499);
    }
    expect(await outcome()).toBe("waits");
    catchUp.check(createStatus(1_000, 8, "leader", { nextIndex: 501 }), 20_000);
    catchUp.expire(20_499);
    expect(await outcome()).toBe("waits");
    catchUp.expire(20_500);
    expect(await outcome()).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT", outcome: "failed" });
  });

  it("fails when no snapshot reaches the learner", async () => {
    const { catchUp, outcome } = setUp(3, 1_000);
    for (let attempt = 1; attempt <= 3; attempt++) {
      expect(await outcome()).toBe("waits");
      catchUp.check(
        createStatus(100, 0, "leader", { nextIndex: 51, pendingSnapshot: 50 }),
        attempt,
      );
      catchUp.check(createStatus(100, 0), attempt);
    }
    expect(await outcome()).toMatchObject({
      code: "OCTOPII_RAFT_CHANGE_REJECTED",
      details: { rejection: "catchUpFailed" },
      message: expect.stringContaining("3 attempts"),
    });
  });

  it("fails when the learner is removed", async () => {
    const { catchUp, outcome } = setUp();
    catchUp.check(createStatus(20, null), 20);
    expect(await outcome()).toMatchObject({
      code: "OCTOPII_RAFT_CHANGE_REJECTED",
      details: { rejection: "catchUpFailed" },
      outcome: "failed",
    });
  });

  it("fails with NOT_LEADER when leadership is lost", async () => {
    const { catchUp, outcome } = setUp();
    catchUp.check(createStatus(20, 10, "follower"), 20);
    expect(await outcome()).toMatchObject({ code: "OCTOPII_RAFT_NOT_LEADER", outcome: "failed" });
  });

  it("fails at the caller's deadline, and when the node stops", async () => {
    const first = setUp();
    first.catchUp.expire(4_999);
    expect(await first.outcome()).toBe("waits");
    first.catchUp.expire(5_000);
    expect(await first.outcome()).toMatchObject({
      code: "OCTOPII_RAFT_TIMEOUT",
      outcome: "failed",
    });
    expect(first.catchUp.count).toBe(0);
    const second = setUp();
    second.catchUp.rejectAll(stoppedError(null, "failed"));
    expect(await second.outcome()).toMatchObject({ code: "OCTOPII_RAFT_STOPPED" });
    expect(second.catchUp.count).toBe(0);
  });
});
