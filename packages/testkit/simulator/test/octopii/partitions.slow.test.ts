import { describe } from "vitest";
import { testScenarios } from "./scenario.ts";

describe("Octopii scenarios: network faults", () => {
  testScenarios({
    "partitions that come and go": {
      seeds: 50,
      operations: 1_000,
      plan: { nodes: 5, faults: ["halves", "bridge", "chain", "majorityRing"] },
    },
    "isolated leaders": {
      seeds: 50,
      operations: 1_000,
      plan: { faults: ["isolate", "dropInbound", "dropOutbound"] },
    },
    "links that flap": {
      seeds: 50,
      operations: 1_000,
      plan: {
        faults: ["clog", "swizzleClog", "lateLeader", "resetStream", "halfOpen", "refuseDials"],
      },
    },
    "combined with disk faults": {
      seeds: 50,
      operations: 1_000,
      plan: {
        nodes: 5,
        faults: ["halves", "isolate", "clog", "loss", "duplication", "ioError", "shortWrite"],
      },
    },
  });
});
