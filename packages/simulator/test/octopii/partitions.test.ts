import { describe } from "vitest";
import { testScenarios } from "./scenario.js";

describe("as Octopii's simulated clusters on a broken network", () => {
  testScenarios({
    "partitions that come and go": {
      seeds: 50,
      operations: 1_000,
      plan: { nodes: 5, faults: ["halves", "bridge", "chain", "majorityRing"] },
    },
    "leaders that are cut off": {
      seeds: 50,
      operations: 1_000,
      plan: { faults: ["isolate", "deaf", "mute"] },
    },
    "links that flap": {
      seeds: 50,
      operations: 1_000,
      plan: { faults: ["clog", "swizzleClog", "lateLeader", "resetStream", "halfOpen"] },
    },
    "all of it, with failing disks": {
      seeds: 50,
      operations: 1_000,
      plan: {
        nodes: 5,
        faults: ["halves", "isolate", "clog", "loss", "duplication", "ioError", "shortWrite"],
      },
    },
  });
});
