import { describe } from "vitest";
import { testScenarios } from "./scenario.ts";

describe("Octopii scenarios: fixed membership", () => {
  testScenarios({
    "without faults, 3 nodes": { seeds: 50, operations: 1_000, plan: {} },
    "without faults, 5 nodes": { seeds: 50, operations: 1_000, plan: { nodes: 5 } },
    "without faults, 7 nodes": { seeds: 50, operations: 1_000, plan: { nodes: 7 } },
    "without faults, 10,000 operations": { seeds: 1, operations: 10_000, plan: { keys: 200 } },
    "messages that overtake each other by 50 ms": {
      seeds: 50,
      operations: 250,
      plan: { meanDelayMs: 50 },
    },
    "disks that fail and tear writes": {
      seeds: 50,
      operations: 1_000,
      plan: { faults: ["ioError", "failedSync", "shortWrite"] },
    },
  });
});
