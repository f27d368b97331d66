import { defineStore, table } from "@octopii/store";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { type CronRun, coordinationStore, withCron } from "../src/index.ts";
import { connectCoordinator } from "./connect-coordinator.ts";

it("renews and expires leases at the quota, and the expiry makes room", async () => {
  const cluster = await startCluster(coordinationStore, { options: { maxDataBytes: 5_000 } });
  const { run, world } = cluster;
  const { commands, queries } = connectCoordinator(cluster.world, "a").store;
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
    const { run, world } = await startCluster(coordinationStore, {
      options: { maxDataBytes: 5_000 },
    });
    const [a, b] = [connectCoordinator(world, "a"), connectCoordinator(world, "b")];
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

it("runs a cron job that only deletes at the quota, and keeps the schedule of one that cannot run", async () => {
  const epoch = Date.UTC(2030, 0, 1);
  const app = defineStore({
    name: "app",
    tables: { rows: table<string>(), runs: table<true, number>() },
    commands: {
      fill: ({ db }) => db.rows.set("big", "x".repeat(10_000)),
      prune: ({ db, now }) => now > epoch + 20_000 && db.rows.delete("big"),
      record: ({ db }, { scheduledAt }: CronRun) =>
        db.runs.set((scheduledAt - epoch) / 1_000, true),
    },
    queries: { runs: ({ db }) => db.runs.range().map(({ key }) => key) },
  });
  const schedule = "* * * * * *";
  const { run, world, leader, powerCycle } = await startCluster(
    withCron(app, { prune: { schedule }, record: { schedule, missed: "all" } }),
    { options: { maxDataBytes: 5_000 }, simulation: { startWallTime: epoch } },
  );
  await world.runUntil(2_500);
  await run(leader().commands.fill());
  const getDataBytes = () => leader().cluster.status().disk?.dataBytes;
  await world.runFor(1_100);
  const fullBytes = getDataBytes();
  // The jobs also miss some times.
  await powerCycle([1, 2, 3], 4_000);
  await world.runUntil(19_500);
  expect(getDataBytes()).toBe(fullBytes);
  expect(Math.max(...(await run(leader().queries.runs())))).toBe(2);
  await world.runUntil(22_000);
  expect(getDataBytes()).toBeLessThan(5_000);
  await world.runUntil(30_500);
  const runs = await run(leader().queries.runs());
  expect(runs.filter((second) => second > 1)).toEqual(Array.from({ length: 29 }, (_, i) => i + 2));
});

it("refuses a new lease or lock at the quota", async () => {
  const { run, world } = await startCluster(coordinationStore, {
    options: { maxDataBytes: 5_000 },
  });
  const a = connectCoordinator(world, "a");
  await run(a.kv.put("big", "x".repeat(10_000)));
  const noSpace = { code: "OCTOPII_NO_SPACE" };
  await expect(run(a.grantLease())).rejects.toMatchObject(noSpace);
  await expect(run(a.lock("x", { timeoutMs: 2_000 }))).rejects.toMatchObject(noSpace);
});
