import { defineService, unary } from "@octopii/rpc";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createNetworkFaults, keyValueClient, keyValueStore } from "../../src/index.ts";

const app = defineService("app", { echo: unary<string, string>() });

it("keeps heartbeats and calls flowing to a member that receives a large snapshot", async () => {
  const faults = [1, 2, 3].map(() => createNetworkFaults());
  const received: { to: number; type: string; at: number }[] = [];
  let now = (): number => 0;
  // A quarter of this budget is less than a snapshot's window, which must not count against it.
  const options = { trailingEntries: 0, maxRpcMemoryBytes: 1024 * 1024 };
  const cluster = await startCluster(keyValueStore, {
    options,
    dependencies: (id) => ({
      faults: faults[id - 1] ?? createNetworkFaults(),
      onMessage: (direction, { to, type }) => {
        if (direction === "received") received.push({ to, type, at: now() });
      },
    }),
  });
  const { world } = cluster;
  for (const node of cluster.nodes) node.serve(app, { echo: (text) => text });
  now = () => world.now();
  const [leader, follower] = [cluster.leader(), cluster.follower()];
  const { term } = leader.status();
  faults[follower.id - 1]?.partition();
  for (let i = 0; i < 32; i++)
    await world.runUntilSettled(keyValueClient(leader).put(`${i}`, new Uint8Array(500_000)));
  const index = await world.runUntilSettled(leader.snapshot());
  await world.runFor(1_000);

  world.network.configure({ bytesPerSecond: 4_000_000, minDelayMs: 1 });
  faults[follower.id - 1]?.clear();
  const getTimes = (type: string): number[] =>
    received.filter((one) => one.to === follower.id && one.type === type).map(({ at }) => at);
  await world.runUntil(() => getTimes("InstallSnapshot").length > 0);
  const startedAt = world.now();
  let slowestCallMs = 0;
  while (follower.status().appliedIndex < index) {
    const before = world.now();
    await world.runUntilSettled(
      Promise.all([
        leader.service(app, follower.id).echo("a"),
        follower.service(app, leader.id).echo("b"),
      ]),
    );
    slowestCallMs = Math.max(slowestCallMs, world.now() - before);
  }

  expect(world.now() - startedAt).toBeGreaterThan(3_500);
  expect(getTimes("InstallSnapshot")).toHaveLength(1);
  const times = [startedAt, ...getTimes("Heartbeat").filter((at) => at > startedAt), world.now()];
  const gapsMs = times.slice(1).map((at, i) => at - (times[i] as number));
  // The election timeout is 200 ms.
  expect(Math.max(...gapsMs)).toBeLessThan(100);
  expect(slowestCallMs).toBeLessThan(100);
  expect(cluster.nodes.map((node) => node.status().term)).toEqual([term, term, term]);
});
