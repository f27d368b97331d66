import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { defineStore } from "../src/index.ts";

it("replicates files beside a store, and keeps them through a snapshot and a blackout", async () => {
  const { run, follower, leader, nodes, powerCycle } = await startCluster(
    defineStore({ name: "app", tables: {} }),
  );
  const info = await run(follower().cluster.files.put("f", new Uint8Array(100_000)));
  await run(leader().cluster.snapshot());
  await powerCycle([1, 2, 3]);
  for (const { cluster } of nodes) expect(await run(cluster.files.list())).toEqual([info]);
});
