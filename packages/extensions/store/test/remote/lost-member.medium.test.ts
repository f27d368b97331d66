import { asClient, getSystem } from "@octopii/test-helpers/simulated-cluster";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { connect } from "../../src/index.ts";
import { type Counter, startCounter } from "./support.ts";

beforeAll(() => prepareWalrus());

/** Connects a client that starts with node `first` and never detects a dead connection. */
function connectTo({ createHost }: Awaited<ReturnType<typeof startCounter>>, first: number) {
  const host = createHost(asClient());
  const ids = [first, ...[1, 2, 3].filter((id) => id !== first)];
  return connect<Counter>(
    { addresses: ids.map((id) => `n${id}:7000`) },
    {
      ...getSystem(host),
      transport: host.createTransport({ idleTimeoutMs: 30_000 }),
      random: { uint32: () => 0, bytes: (n) => host.random.bytes(n), fork: () => host.random },
    },
  );
}

it("uses another member after 2 s on a silent link, also after a pause of the client", async () => {
  const cluster = await startCounter();
  const { world, leader, run } = cluster;
  const { commands, queries, process, host } = cluster.connect();
  const callBoth = () => Promise.all([commands.add({ by: 1 }), queries.count()]);
  await run(callBoth());
  await world.runFor(200);
  cluster.hooks.onAdd = () => {
    delete cluster.hooks.onAdd;
    process.pause();
  };
  const slow = callBoth();
  await world.runFor(4_000);
  process.resume();
  await run(slow);
  await world.runFor(3_000);
  // The leader responds once more after these calls were sent, so the channel stays with it.
  const last = commands.add({ by: 1 }, { timeoutMs: 9_000 });
  let calls: Promise<unknown> | undefined;
  cluster.hooks.onAdd = () => {
    delete cluster.hooks.onAdd;
    world.network.cut(host, leader.process.name);
    queueMicrotask(() => {
      calls = callBoth();
    });
  };
  const startedAt = world.now();
  await run(last);
  expect(await run(calls as Promise<unknown>)).toEqual([4, expect.any(Number)]);
  expect(world.now() - startedAt).toBeLessThan(2_300);
});

describe.each(["kill", "pause"] as const)("after %s() of a member", (fault) => {
  it("applies a pending command once, right after the election", async () => {
    const cluster = await startCounter({ options: { tickMs: 40 } });
    const { world, nodes, leader, run } = cluster;
    const client = connectTo(cluster, leader.id);
    await run(client.commands.add({ by: 1 }));
    await world.runFor(50);
    leader.process[fault]();
    const call = client.commands.add({ by: 1 });
    await world.runUntil(() => nodes.some((node) => node !== leader.node && node.cluster.isLeader));
    const electedAt = world.now();
    expect(await run(call)).toBe(2);
    // Allows for the retry delays of the batcher and the channel.
    expect(world.now() - electedAt).toBeLessThan(250);
  });

  it("leaves a follower without an election", async () => {
    const cluster = await startCounter({ seed: 2 });
    const { world, follower, run } = cluster;
    const client = connectTo(cluster, follower.id);
    cluster.hooks.onAdd = () => {
      delete cluster.hooks.onAdd;
      follower.process[fault]();
    };
    const startedAt = world.now();
    expect(await run(client.commands.add({ by: 1 }))).toBe(1);
    expect(world.now() - startedAt).toBeLessThan(800);
  });

  it("moves an idle watch soon after the election", async () => {
    const cluster = await startCounter({ seed: 3, options: { tickMs: 40 } });
    const { world, nodes, leader, follower, run } = cluster;
    const change = connectTo(cluster, leader.id).watch("counts").next();
    await world.runFor(1_500);
    leader.process[fault]();
    await world.runUntil(() => nodes.some((node) => node !== leader.node && node.cluster.isLeader));
    const electedAt = world.now();
    await run(follower.node.commands.add({ by: 7 }));
    expect(await run(change)).toMatchObject({ value: { key: "n", value: 7 } });
    expect(world.now() - electedAt).toBeLessThan(400);
  });
});
