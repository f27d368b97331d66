import { expect, it } from "vitest";
import { SingleCluster } from "../../src/oracles/single-cluster.ts";

it("fails at the first campaign in a second cluster", () => {
  const oracle = new SingleCluster();
  oracle.campaigned(3, 0);
  oracle.campaigned(1, 7);
  oracle.campaigned(2, 7);
  expect(() => oracle.campaigned(1, 8)).toThrow(
    "single cluster: node 1 campaigned in cluster 8, but node 1 did in cluster 7",
  );
});
