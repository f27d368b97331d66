import { expect, it } from "vitest";
import { coordinationStore } from "../src/index.js";
import { startCluster } from "./support/cluster.js";

it("renews and expires leases at the quota, and the expiry makes room", async () => {
  const cluster = await startCluster(coordinationStore, undefined, { maxDataBytes: 5_000 });
  const { run, world } = cluster;
  const { commands, queries } = cluster.connect("a").store;
  const lease = await run(commands.leaseGrant(2_000));
  await run(commands.kvPut({ key: "big", value: "x".repeat(5_000), lease }));
  const noSpace = { code: "OCTOPII_NO_SPACE", outcome: "failed" };
  await expect(run(commands.kvPut({ key: "a", value: "" }))).rejects.toMatchObject(noSpace);
  for (let i = 0; i < 30; i++) {
    await world.runFor(200);
    await run(commands.leaseKeepAlive(lease));
  }
  await run(commands.kvPut({ key: "big", value: "y".repeat(5_000), lease }));
  await world.runFor(2_500);
  expect(await run(queries.kvGet("big"))).toBeUndefined();
  await run(commands.kvPut({ key: "a", value: "" }));
});
