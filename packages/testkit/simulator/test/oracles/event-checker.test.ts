import { EventEmitter } from "node:events";
import type { NodeEvents } from "@octopii/core";
import { expect, it } from "vitest";
import type { SimulatedStatus } from "../../src/cluster/simulated-node.ts";
import { EventChecker } from "../../src/oracles/event-checker.ts";

/** Returns a follower of node 2 in term 1, whose events have reported all of that. */
function createFollower() {
  const status: SimulatedStatus = {
    ...{ role: "follower", term: 1, leaderId: 2, isRecovering: false, members: [] },
    ...{ lastIndex: 1, commitIndex: 1, appliedIndex: 1 },
  };
  const events: NodeEvents = new EventEmitter();
  const turns: (() => void)[] = [];
  const problems: string[] = [];
  const checker = new EventChecker(
    1,
    { events, status: () => status },
    { nextTurn: (callback) => void turns.push(callback) },
    ({ problem }) => problems.push(problem),
  );
  const settle = (): string[] => {
    while (turns.length > 0) turns.shift()?.();
    return problems;
  };
  const enterTerm = (term: number): void => {
    Object.assign(status, { term });
    checker.observe({ type: "role", role: "follower", term, leaderId: 2 });
    checker.observe({ type: "leader", term, leaderId: 2 });
    events.emit("role:changed", { role: "follower", term });
  };
  enterTerm(1);
  checker.observe({ type: "commit", index: 1, term: 1 });
  turns.push(() => events.emit("leader:changed", { leaderId: 2, term: 1 }));
  expect(settle()).toEqual([]);
  return { checker, status, settle, enterTerm };
}

it.each([
  [{ role: "candidate" }, "role follower, but its status has candidate"],
  [{ term: 2 }, "term 1, but its status has 2"],
  [{ leaderId: 3 }, "leaderId 2, but its status has 3"],
  [{ commitIndex: 2 }, "commitIndex 1, but its status has 2"],
  [{ members: [{ id: 4, membership: "learner" }] }, "learners [], but its status has [4]"],
  [{ alarms: [{ type: "diskLow" }] }, "alarms [], but its status has [diskLow]"],
])("fails if the status changes to %j without an event", (change, problem) => {
  const { checker, status, settle } = createFollower();
  Object.assign(status, change);
  for (let i = 0; i < 64; i++) checker.countMessage();
  expect(settle()).toEqual([`onEvent of node 1 reported ${problem}`]);
});

it("fails if core omits an event of Raft", () => {
  const { settle, enterTerm } = createFollower();
  enterTerm(2);
  expect(settle()).toEqual([
    "node.events of node 1 reported the leader's term 1, but its status has 2",
  ]);
});
