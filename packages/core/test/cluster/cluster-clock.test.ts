import { describe, expect, it } from "vitest";
import { ClusterClock } from "../../src/cluster/time/cluster-clock.ts";

const dayMs = 86_400_000;

/** Creates members whose clocks the test sets. Member 1 leads. */
function createMembers(count: number, voters = [1, 2, 3].slice(0, count)) {
  const world = { time: 1_000 * dayMs };
  const members = Array.from({ length: count }, (_, index) => {
    const errors = { wallMs: 0, monotonicMs: -world.time + index * 777 };
    const create = (): ClusterClock => {
      const clock = new ClusterClock(index + 1, {
        now: () => world.time + errors.monotonicMs,
        wallTime: () => world.time + errors.wallMs,
      });
      clock.setGroup({ voters, leaderId: 1 });
      return clock;
    };
    return { id: index + 1, errors, create, clock: create() };
  });
  const get = (id: number) => members[id - 1] as (typeof members)[number];
  /** Lets `count` seconds pass, with the reports between the given members. */
  const runRounds = (count: number, ids = members.map(({ id }) => id)): void => {
    for (let round = 0; round < count; round++) {
      world.time += 1_000;
      for (const from of ids)
        for (const to of ids)
          if (from !== to) get(to).clock.receive(from, get(from).clock.createReport(to));
      for (const id of ids) get(id).clock.now();
    }
  };
  const getError = (id: number): number => (get(id).clock.now() ?? Number.NaN) - world.time;
  return { world, get, runRounds, getError };
}

describe.each([30 * dayMs, -30 * dayMs])("with a step of %d ms", (stepMs) => {
  it.each([
    ["three voters", 3, [1, 2, 3]],
    ["three voters of which one is down", 3, [1, 2]],
    ["two voters", 2, [1, 2]],
  ])("ignores one wrong clock among %s", (_, count, up) => {
    for (const wrong of up) {
      const { get, runRounds, getError } = createMembers(count);
      runRounds(2);
      get(wrong).errors.wallMs = stepMs;
      expect(getError(wrong)).toBe(0);
      runRounds(10, up);
      for (const id of up) {
        expect(getError(id)).toBe(0);
        expect(get(id).clock.measureSkew()).toBe(id === wrong ? stepMs : 0);
      }
    }
  });

  it("follows a majority, and a single voter at once", () => {
    const { get, runRounds, getError } = createMembers(3);
    runRounds(2);
    for (const id of [2, 3]) get(id).errors.wallMs = stepMs;
    runRounds(2);
    expect([1, 2, 3].map(getError)).toEqual([stepMs, stepMs, stepMs]);
    const single = createMembers(1);
    single.get(1).errors.wallMs = stepMs;
    expect(single.getError(1)).toBe(stepMs);
  });

  it("counts a learner's clock only after its promotion", () => {
    const { get, runRounds, getError } = createMembers(3, [1]);
    for (const id of [2, 3]) get(id).errors.wallMs = stepMs;
    runRounds(3);
    expect([1, 2, 3].map(getError)).toEqual([0, 0, 0]);
    get(1).clock.setGroup({ voters: [1, 2, 3], leaderId: 1 });
    expect(getError(1)).toBe(stepMs);
  });

  it("continues another voter's estimate after a restart with a wrong clock", () => {
    const { get, runRounds, getError } = createMembers(3);
    runRounds(2);
    get(1).errors.wallMs = stepMs;
    get(1).clock = get(1).create();
    expect(get(1).clock.now()).toBeNull();
    const request = get(1).clock.createReport(2);
    get(2).clock.receive(1, request);
    get(1).clock.receive(2, get(2).clock.createReport(1));
    expect(getError(1)).toBe(0);
  });

  it("continues a voter's estimate that was not current at its restart", () => {
    const { get, runRounds, getError } = createMembers(3);
    runRounds(2);
    runRounds(5, [2]);
    // In a node, the round of each second expires the old readings.
    get(2).clock.setGroup({ voters: [1, 2, 3], leaderId: 1 });
    get(1).errors.wallMs = stepMs;
    get(1).clock = get(1).create();
    get(1).clock.receive(2, get(2).clock.createReport(1));
    for (const id of [1, 2]) get(id).clock.setGroup({ voters: [1, 2, 3], leaderId: 0 });
    runRounds(1, [1, 2]);
    for (const id of [1, 2]) get(id).clock.setGroup({ voters: [1, 2, 3], leaderId: 1 });
    runRounds(2, [1, 2]);
    expect([1, 2].map(getError)).toEqual([0, 0]);
  });
});

it("takes the earlier of two clocks that disagree at a start, until a third reports", () => {
  const { get, runRounds, getError } = createMembers(3);
  get(1).errors.wallMs = dayMs;
  runRounds(2, [1, 2]);
  expect([getError(1), get(1).clock.isSettled]).toEqual([0, false]);
  runRounds(1);
  expect([getError(1), get(1).clock.isSettled]).toEqual([0, true]);
});

it("does not go back for reports that were delayed", () => {
  const { world, get, runRounds, getError } = createMembers(3);
  runRounds(2);
  const late = [2, 3].map((id) => [id, get(id).clock.createReport(1)] as const);
  for (let second = 0; second < 60; second++) {
    world.time += 1_000;
    get(1).clock.now();
  }
  for (const [id, report] of late) get(1).clock.receive(id, report);
  expect([getError(1), get(1).clock.measureSkew()]).toEqual([0, 0]);
});

it.each([
  ["both clocks of a machine jump", { wallMs: dayMs, monotonicMs: dayMs }],
  ["a machine was suspended", { wallMs: 0, monotonicMs: -60_000 }],
])("discards its readings when %s", (_, { wallMs, monotonicMs }) => {
  const { world, get, runRounds, getError } = createMembers(3);
  runRounds(2);
  world.time += Math.max(0, -monotonicMs);
  get(1).errors.wallMs += wallMs;
  get(1).errors.monotonicMs += monotonicMs;
  expect(get(1).clock.isCurrent).toBe(false);
  expect(getError(1)).toBeLessThanOrEqual(1_000);
  runRounds(3);
  expect([1, 2, 3].map(getError)).toEqual([0, 0, 0]);
});

it("does not accumulate the error of a fast clock", () => {
  const { get, runRounds, getError } = createMembers(3);
  for (let round = 0; round < 100; round++) {
    get(1).errors.wallMs += 500;
    get(1).errors.monotonicMs += 500;
    runRounds(1);
    if (round > 1) expect(Math.abs(getError(1))).toBeLessThanOrEqual(500);
  }
});

it("does not trust its own clock under a configuration that it only replays", () => {
  const clock = new ClusterClock(1, { now: () => 0, wallTime: () => dayMs });
  clock.setGroup({ voters: [1], leaderId: 0 });
  expect(clock.now()).toBeNull();
});
