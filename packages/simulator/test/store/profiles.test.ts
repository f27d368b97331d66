import { expect, it } from "vitest";
import { runCluster } from "../../src/index.js";

const plan = { operations: 60, meanMsBetweenFaults: 200 };

it.each([
  ["store", 1],
  ["store", 2],
  ["store-leaders", 1],
])(
  "passes every check of the profile %s (seed %i)",
  { timeout: 120_000 },
  async (profile, seed) => {
    const { failure, reached, faults } = await runCluster({ profile, seed, plan });
    expect(failure).toBeNull();
    expect(faults).not.toEqual({});
    expect(Object.keys(reached)).toEqual(expect.arrayContaining(["timer fired", "effect retried"]));
  },
);
