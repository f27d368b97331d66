import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { coordinationStore } from "../src/index.ts";

const dayMs = 86_400_000;

async function start(ttlMs: number) {
  const cluster = await startCluster(coordinationStore);
  const { run, leader } = cluster;
  const grant = async (): Promise<void> => {
    const lease = await run(leader().commands.leaseGrant(ttlMs));
    await run(leader().commands.kvPut({ key: "k", value: "v", lease }));
  };
  const isAlive = async () => (await run(leader().queries.kvGet("k"))) !== undefined;
  return { ...cluster, grant, isAlive };
}

it.each([500, 3_000])("expires a lease although a leader lasts only %d ms", async (termMs) => {
  const { world, powerCycle, grant, isAlive } = await start(4_000);
  await grant();
  let servedMs = 0;
  while (servedMs < 20_000 && (await isAlive())) {
    await world.runFor(250);
    servedMs += 250;
    if (servedMs % termMs === 0) await powerCycle([1, 2, 3], 10_000);
  }
  expect(servedMs).toBeGreaterThanOrEqual(3_750);
  expect(servedMs).toBeLessThanOrEqual(5_500);
});

it("writes few checkpoints for a long lease, and none without leases", async () => {
  const { world, leader, grant, isAlive } = await start(8_000);
  const getIndex = (): number => leader().cluster.status().commitIndex;
  await grant();
  const before = getIndex();
  await world.runFor(11_000);
  const after = getIndex();
  await world.runFor(4_000);
  expect([await isAlive(), getIndex()]).toEqual([false, after]);
  expect(after - before).toBeLessThan(8);
});

it("keeps the remaining time of a lease across a reset of the store time", async () => {
  const { world, run, leader, stepClocks, grant, isAlive } = await start(4_000);
  await stepClocks(30 * dayMs);
  await grant();
  await stepClocks(-30 * dayMs);
  await run(leader().cluster.resetTime());
  await world.runFor(2_000);
  expect(await isAlive()).toBe(true);
  await world.runFor(2_500);
  expect(await isAlive()).toBe(false);
});
