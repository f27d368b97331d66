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

it.each(["resigns", "crashes"])(
  "hands an election over at the quota if the leader %s",
  async (how) => {
    const { run, world, connect } = await startCluster(coordinationStore, undefined, {
      maxDataBytes: 5_000,
    });
    const [a, b] = [connect("a"), connect("b")];
    const first = await run(a.campaign("x", "a", { ttlMs: 1_000 }));
    const value = "b".repeat(2_000);
    const second = b.campaign("x", value);
    await world.runFor(100);
    await run(b.kv.put("big", "x".repeat(10_000)));
    if (how === "resigns") await run(first.resign());
    else a.process.crash();
    await world.runUntilSettled(second, { withinMs: 1_500 });
    expect(await run(b.store.queries.lockHolder("election/x"))).toMatchObject({ claim: { value } });
  },
);
