import { type ClusterRunResult, simulate } from "@octopii/simulator";
import { expect, it } from "vitest";
import { FaultySeats, Seats } from "../src/seats.js";
import { workload } from "../src/workload.js";

/** Many faults and snapshots, so that few seeds are enough. */
const plan = { meanMsBetweenFaults: 200, tuning: { snapshotThreshold: 3 } };

const run = (seed: number, Machine: typeof Seats): Promise<ClusterRunResult> =>
  simulate({ seed, nodes: 3, operations: 60, plan, stateMachine: () => new Machine(), workload });

it("sells no seat twice, whatever befalls the cluster", { timeout: 90_000 }, async () => {
  let refusals = 0;
  for (let seed = 1; seed <= 3; seed++) {
    const { failure, reached } = await run(seed, Seats);
    expect(failure, `seed ${seed}`).toBeNull();
    refusals += reached["came too late"] ?? 0;
  }
  expect(refusals).toBeGreaterThan(0);
});

it("finds the planted bug, and again by its seed", { timeout: 90_000 }, async () => {
  let result = await run(1, FaultySeats);
  while (result.failure === null && result.seed < 30)
    result = await run(result.seed + 1, FaultySeats);
  expect(["equal results", "linearizability"]).toContain(result.failure?.oracle);
  expect(await run(result.seed, FaultySeats)).toEqual(result);
});
