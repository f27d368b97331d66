import type { BackedUpNode } from "@octopii/core/internal";
import { expect, it } from "vitest";
import { AppliedMoments } from "../src/applied-moments.ts";

it("names no later revision for an entry of a state machine without revisions", () => {
  const moments = new AppliedMoments({ now: () => 0, wallTime: () => 0 });
  moments.record({ index: 18, time: 500, revision: null });
  expect(moments.describe(17)).toEqual({ index: 17, time: 500, revision: 17 });
});

it.each([
  ["waits for newer reports while the cluster's time lags", 300, 10_000],
  ["adds a lag that lasts", Infinity, 10_500],
])("%s", (_name, lagEndsAt, expected) => {
  let now = 0;
  const moments = new AppliedMoments({ now: () => now, wallTime: () => 0 });
  const node = {
    isApplying: true,
    status: () => ({ appliedIndex: 1 }),
    dependencies: { stateMachine: {} },
    getClusterTime: () => 10_000 + now - (now < lagEndsAt ? 4_000 : 0),
    getClusterTimeLag: () => (now < lagEndsAt ? 4_500 : 0),
  } as unknown as BackedUpNode;
  for (; now <= 2_000; now += 100) moments.recordApplied(node);
  expect(moments.describe(1).time).toBe(expected);
});

it("keeps the oldest barrier for the entries whose moments it forgets", () => {
  const moments = new AppliedMoments({ now: () => 0, wallTime: () => 0 });
  for (const index of [1, 2, 3, 4])
    moments.record({ index, time: index * 9_000, completeAt: index * 9_000 - 500, revision: null });
  moments.dropBefore(4);
  expect(moments.find(1)).toMatchObject({ time: 27_000, completeAt: 8_500 });
});
