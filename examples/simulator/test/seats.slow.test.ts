import { type ClusterRunResult, simulate } from "@octopii/simulator";
import { expect, it } from "vitest";
import { FaultySeats, Seats } from "../src/seats.ts";
import { workload } from "../src/workload.ts";

/** Frequent faults and snapshots, so that a few seeds are enough. */
const plan = { meanMsBetweenFaults: 200, tuning: { snapshotThreshold: 3 } };

const run = (seed: number, Machine: typeof Seats): Promise<ClusterRunResult> =>
  simulate({ seed, nodes: 3, operations: 60, plan, stateMachine: () => new Machine(), workload });

it("sells no seat twice under faults", async () => {
  let rejections = 0;
  for (let seed = 1; seed <= 3; seed++) {
    const { failure, reached } = await run(seed, Seats);
    expect(failure, `seed ${seed}`).toBeNull();
    rejections += reached["seat already taken"] ?? 0;
  }
  expect(rejections).toBeGreaterThan(0);
});

it("finds the planted bug and reproduces it from the seed", async () => {
  let result = await run(1, FaultySeats);
  while (result.failure === null && result.seed < 30)
    result = await run(result.seed + 1, FaultySeats);
  expect(["equal results", "linearizability"]).toContain(result.failure?.oracle);
  expect(await run(result.seed, FaultySeats)).toEqual(result);
});
