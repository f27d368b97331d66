import { describe } from "vitest";
import { testScenarios } from "./scenario.ts";

describe("Octopii scenarios: membership changes", () => {
  const plan = { spares: 4, meanMsBetweenChanges: 150 } as const;
  testScenarios({
    "learners that are added and promoted": {
      seeds: 50,
      operations: 1_000,
      plan: { ...plan, learners: 2, changes: ["learner", "voter"] },
    },
    "members that are removed and replaced": {
      seeds: 50,
      operations: 1_000,
      plan: { ...plan, nodes: 5, changes: ["remove", "replace", "voter"] },
    },
    "while machines crash": {
      seeds: 50,
      operations: 1_000,
      plan: {
        ...plan,
        changes: ["learner", "voter", "remove", "transfer"],
        faults: ["power", "isolate"],
      },
    },
  });
});
