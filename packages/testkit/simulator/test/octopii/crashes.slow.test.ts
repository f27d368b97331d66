import { describe } from "vitest";
import { createPlan } from "../../../../../tools/sim/run-cluster.ts";
import type { ClusterPlan } from "../../src/plan/plan.ts";
import { testScenarios } from "./scenario.ts";

const { tuning } = createPlan({ seed: 1 });
/** Snapshots every 10 entries with no trailing log, so a lagging node needs a snapshot. */
const snapshots: Partial<ClusterPlan> = {
  tuning: { ...tuning, snapshotThreshold: 10, trailingEntries: 0, snapshotBytesPerSecond: 0 },
};

describe("Octopii scenarios: crashes", () => {
  testScenarios({
    "one at a time": { seeds: 50, operations: 1_000, plan: { faults: ["power", "kill"] } },
    "several at once": {
      seeds: 50,
      operations: 1_000,
      plan: { nodes: 5, faults: ["blackout", "powerAtElection", "powerAtCommit"] },
    },
    // With more frequent faults, three nodes lack a quorum too long to finish all operations.
    "again during recovery": {
      seeds: 50,
      operations: 1_000,
      plan: { faults: ["crashLoop"], meanMsBetweenFaults: 1_000 },
    },
    "with catch-up by snapshot": {
      seeds: 50,
      operations: 1_000,
      plan: { faults: ["power", "isolate"], meanMsBetweenFaults: 1_000, ...snapshots },
      reached: ({ reached }) => reached["snapshots restored"] ?? 0,
    },
    "combined with network and disk faults": {
      seeds: 10,
      operations: 500,
      plan: {
        nodes: 5,
        faults: [
          "power",
          "kill",
          "blackout",
          "crashLoop",
          "halves",
          "isolate",
          "loss",
          "ioError",
          "shortWrite",
        ],
        ...snapshots,
      },
    },
  });
});
