import { afterAll, describe, expect, it } from "vitest";
import { type ClusterPlan, type ClusterRunResult, runCluster } from "../../src/index.js";

/** What Octopii's simulated tests do, at their seeds and operations. */
const isLong = process.env.OCTOPII_TEST_LONG === "1";
/** `pnpm test` runs one seed of each scenario, with so many operations at most. */
const shortOperations = 80;

/** One of its scenarios. */
export interface Scenario {
  readonly seeds: number;
  readonly operations: number;
  readonly plan: Partial<ClusterPlan>;
  /** What must have come about, over all seeds together. */
  readonly reached?: (result: ClusterRunResult) => number;
}

/** Fixed members, no faults but those that a scenario names, and enough keys for the checker to judge thousands of operations. */
const quiet: Partial<ClusterPlan> = {
  nodes: 3,
  spares: 0,
  learners: 0,
  clients: 16,
  remoteClients: 1,
  keys: 40,
  faults: [],
  changes: [],
  meanMsBetweenFaults: 300,
  lossPerMillion: 0,
  duplicatePerMillion: 0,
  meanDelayMs: 0.2,
  mixed: false,
};

/** Faults that struck, and changes of membership that took effect. */
function events({ faults, reached }: ClusterRunResult): number {
  return Object.values(faults).reduce((sum, count) => sum + count, reached.configurations ?? 0);
}

/**
 * Declares a test for each seed of each: every promise of the simulator's oracles holds, every operation was made, and the faults have struck.
 * A long run is done in pieces by the seeds' names: `-t "seed [1-9]$"`.
 */
export function testScenarios(scenarios: Readonly<Record<string, Scenario>>): void {
  describe.each(Object.entries(scenarios))("%s", (_name, scenario) => {
    const plan = { ...quiet, ...scenario.plan };
    const isEventful = plan.faults?.length !== 0 || plan.changes?.length !== 0;
    const operations = isLong
      ? scenario.operations
      : Math.min(scenario.operations, shortOperations);
    const seeds = Array.from({ length: isLong ? scenario.seeds : 1 }, (_, i) => i + 1);
    let came = 0;

    it.each(seeds)("seed %i", { timeout: 600_000 }, async (seed) => {
      // A short run may end before what it is about has come about: then others follow, far from the long run's seeds.
      for (
        let next = seed;
        next === seed || (!isLong && isEventful && came === 0 && next < seed + 20_000);
        next += 1_000
      ) {
        const result = await runCluster({ seed: next, plan: { ...plan, operations } });
        expect(result).toMatchObject({ seed: next, failure: null });
        expect(result.operations).toBeGreaterThanOrEqual(operations);
        came += (scenario.reached ?? events)(result);
      }
    });

    afterAll(() => {
      expect(came > 0).toBe(isEventful);
    });
  });
}
