import { describe, expect, it } from "vitest";
import type { RaftStatus } from "../../src/index.js";
import { stoppedError } from "../../src/node/call-errors.js";
import { CatchUp } from "../../src/node/calls/catch-up.js";
import { Waiter } from "../../src/node/calls/waiter.js";
import { drain, votersOf } from "./group.js";

const electionTimeoutMs = 100;

/** The leader's view of learner 4. */
function statusOf(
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
      isQuiescent: false,
    },
    ...indexes,
    configuration: votersOf(1, 2, 3),
    configurationIndex: 1,
    progress,
  };
}

/** A learner that is waited for from time 0, when the leader's log ends at 10; and what the wait came to. */
function lab(
  rounds = 3,
  patienceMs: number | null = null,
): { catchUp: CatchUp; outcome: () => Promise<unknown> } {
  const catchUp = new CatchUp(electionTimeoutMs, rounds);
  let outcome: unknown = "waits";
  const settle = (value: unknown): void => {
    outcome = value;
  };
  const waiter = new Waiter<void>(
    patienceMs ?? 5_000,
    undefined,
    () => settle("caught up"),
    settle,
  );
  catchUp.add(4, waiter, 10, 0, patienceMs);
  catchUp.check(statusOf(10, 0), 0);
  return { catchUp, outcome: () => drain().then(() => outcome) };
}

describe("catching up (thesis §4.2.1)", () => {
  it("is over with a round that takes no longer than an election timeout", async () => {
    const { catchUp, outcome } = lab();
    catchUp.check(statusOf(12, 9), 50);
    expect(await outcome()).toBe("waits");
    catchUp.check(statusOf(12, 10), 100);
    expect(await outcome()).toBe("caught up");
    expect(catchUp.count).toBe(0);
  });

  it("begins another round, of what was appended meanwhile, after one that took longer", async () => {
    const { catchUp, outcome } = lab();
    catchUp.check(statusOf(40, 10), 101);
    expect(await outcome()).toBe("waits");
    catchUp.check(statusOf(50, 39), 150);
    expect(await outcome()).toBe("waits");
    catchUp.check(statusOf(60, 40), 201);
    expect(await outcome()).toBe("caught up");
  });

  it("fails when no round was short enough", async () => {
    const { catchUp, outcome } = lab(3);
    catchUp.check(statusOf(20, 10), 200);
    catchUp.check(statusOf(30, 20), 400);
    expect(await outcome()).toBe("waits");
    catchUp.check(statusOf(40, 30), 600);
    expect(await outcome()).toMatchObject({
      code: "OCTOPII_RAFT_CATCH_UP_FAILED",
      outcome: "failed",
    });
    expect(catchUp.count).toBe(0);
  });

  it("takes as long as it must where the caller has set no deadline, until the learner stands still", async () => {
    const { catchUp, outcome } = lab(100, 1_000);
    for (let at = 1; at < 9; at++) {
      catchUp.check(statusOf(1_000, at), at * 900);
      catchUp.expire(at * 900 + 899);
      expect(await outcome()).toBe("waits");
    }
    // A snapshot says nothing of how far it is; whoever sends it gives it up when it stalls.
    const pendingSnapshot = 500;
    for (let now = 8_000; now < 20_000; now += 500) {
      catchUp.check(statusOf(1_000, 8, "leader", { nextIndex: 501, pendingSnapshot }), now);
      catchUp.expire(now + 499);
    }
    expect(await outcome()).toBe("waits");
    catchUp.check(statusOf(1_000, 8, "leader", { nextIndex: 501 }), 20_000);
    catchUp.expire(20_499);
    expect(await outcome()).toBe("waits");
    catchUp.expire(20_500);
    expect(await outcome()).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT", outcome: "failed" });
  });

  it("fails when no snapshot reaches the learner", async () => {
    const { catchUp, outcome } = lab(3, 1_000);
    for (let attempt = 1; attempt <= 3; attempt++) {
      expect(await outcome()).toBe("waits");
      catchUp.check(statusOf(100, 0, "leader", { nextIndex: 51, pendingSnapshot: 50 }), attempt);
      catchUp.check(statusOf(100, 0), attempt);
    }
    expect(await outcome()).toMatchObject({
      code: "OCTOPII_RAFT_CATCH_UP_FAILED",
      message: expect.stringContaining("3 attempts"),
    });
  });

  it("fails when the learner is no member any more", async () => {
    const { catchUp, outcome } = lab();
    catchUp.check(statusOf(20, null), 20);
    expect(await outcome()).toMatchObject({
      code: "OCTOPII_RAFT_CATCH_UP_FAILED",
      outcome: "failed",
    });
  });

  it("ends with leadership, and says so", async () => {
    const { catchUp, outcome } = lab();
    catchUp.check(statusOf(20, 10, "follower"), 20);
    expect(await outcome()).toMatchObject({ code: "OCTOPII_RAFT_NOT_LEADER", outcome: "failed" });
  });

  it("ends at the caller's deadline, and with the node", async () => {
    const first = lab();
    first.catchUp.expire(4_999);
    expect(await first.outcome()).toBe("waits");
    first.catchUp.expire(5_000);
    expect(await first.outcome()).toMatchObject({
      code: "OCTOPII_RAFT_TIMEOUT",
      outcome: "failed",
    });
    expect(first.catchUp.count).toBe(0);
    const second = lab();
    second.catchUp.rejectAll(stoppedError(null, "failed"));
    expect(await second.outcome()).toMatchObject({ code: "OCTOPII_RAFT_STOPPED" });
    expect(second.catchUp.count).toBe(0);
  });
});
