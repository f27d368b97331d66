import { expect, it } from "vitest";
import { createContent, startFiles } from "./support.ts";

async function setUp(oneWayMs: number) {
  const cluster = await startFiles();
  await cluster.run(cluster.leader().files.put("f", createContent(100)));
  await cluster.settle();
  cluster.world.network.configure({ minDelayMs: oneWayMs, meanDelayMs: 0 });
  return cluster;
}

it("shares a confirmation among the reads that arrive during the one before", async () => {
  const { run, world, follower } = await setUp(1);
  const { files } = follower();
  const endTimes = new Set<number>();
  const reads: Promise<unknown>[] = [];
  for (let count = 0; count < 40; count++) {
    reads.push(files.stat("f").then(() => endTimes.add(world.now())));
    await world.runFor(0.5);
  }
  await run(Promise.all(reads));
  expect(endTimes.size).toBeLessThanOrEqual(7);
});

it("delays a read by at most 5 ms on a long link, and gives it its own confirmation", async () => {
  const { run, world, follower } = await setUp(25);
  const { files } = follower();
  const first = files.stat("f");
  await world.runFor(1);
  const startedAt = world.now();
  await run(Promise.all([first, files.stat("f")]));
  expect(world.now() - startedAt).toBeGreaterThanOrEqual(100);
  expect(world.now() - startedAt).toBeLessThan(106);
});
