import { afterAll, describe, expect, it } from "vitest";
import { runCluster } from "../../../../../tools/sim/run-cluster.ts";
import type { ClusterRunResult } from "../../src/index.ts";
import type { ClusterPlan } from "../../src/plan/plan.ts";

/** Long mode uses as many seeds and operations as the simulation tests of Octopii in Rust. */
const isLong = process.env.OCTOPII_TEST_LONG === "1";
/** `pnpm test:full` runs one seed of each scenario, with at most this many operations. */
const shortOperations = 80;

/** A scenario ported from Octopii in Rust. */
export interface Scenario {
  readonly seeds: number;
  readonly operations: number;
  readonly plan: Partial<ClusterPlan>;
  /** Counts the situation under test. Its sum over all seeds must be positive. */
  readonly reached?: (result: ClusterRunResult) => number;
}

/** The base plan: fixed membership, no faults, and enough keys to check thousands of operations. */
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

/** Counts the faults and membership changes that took effect. */
function events({ faults, reached }: ClusterRunResult): number {
  return Object.values(faults).reduce((sum, count) => sum + count, reached.configurations ?? 0);
}

/**
 * Declares one test per scenario and seed. All checks must pass, all operations must run, and the
 * faults must take effect. To split a long run, filter by seed: `-t "seed [1-9]$"`.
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
      // A short run may miss the situation under test. Then try seeds that long mode does not use.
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
