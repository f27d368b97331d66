import { describe } from "vitest";
import type { ClusterPlan } from "../../src/index.js";
import { planOf } from "../../src/index.js";
import { testScenarios } from "./scenario.js";

const { tuning } = planOf({ seed: 1 });
/** A snapshot after every 10 entries, and no log behind it: whoever was away gets one. */
const snapshots: Partial<ClusterPlan> = {
  tuning: { ...tuning, snapshotEntries: 10, tailEntries: 0, snapshotBytesPerSecond: 0 },
};

describe("as Octopii's simulated clusters that crash", () => {
  testScenarios({
    "one at a time": { seeds: 50, operations: 1_000, plan: { faults: ["power", "kill"] } },
    "several at once": {
      seeds: 50,
      operations: 1_000,
      plan: { nodes: 5, faults: ["blackout", "powerAtElection", "powerAtCommit"] },
    },
    // Any oftener, and three nodes are without a quorum for so long that not every operation is made in time.
    "again while they recover": {
      seeds: 50,
      operations: 1_000,
      plan: { faults: ["crashLoop"], meanMsBetweenFaults: 1_000 },
    },
    "behind snapshots, which bring them up": {
      seeds: 50,
      operations: 1_000,
      plan: { faults: ["power", "isolate"], meanMsBetweenFaults: 1_000, ...snapshots },
      reached: ({ reached }) => reached["snapshots restored"] ?? 0,
    },
    "with everything else": {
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
