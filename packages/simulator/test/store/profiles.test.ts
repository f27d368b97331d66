import { expect, it } from "vitest";
import { runCluster } from "../../src/index.js";

const plan = { operations: 60, meanMsBetweenFaults: 200 };

it.each([
  ["store", 5, ["timer fired", "effect retried", "engine reopened", "migration step"]],
  ["store-leaders", 1, ["timer fired", "effect retried"]],
  ["store-locks", 2, ["lock granted", "coordinator got a lock", "cron job ran"]],
])(
  "passes the checks of the profile %s (seed %i)",
  { timeout: 120_000 },
  async (profile, seed, marks) => {
    const { failure, reached, faults } = await runCluster({ profile, seed, plan });
    expect(failure).toBeNull();
    expect(faults).not.toEqual({});
    expect(Object.keys(reached)).toEqual(expect.arrayContaining(marks));
  },
);
