import { makeBlockable } from "@octopii/test-helpers/make-blockable";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { defineStore } from "../../src/index.ts";

async function start() {
  const order: number[] = [];
  const app = defineStore({
    name: "app",
    commands: {
      work(_, id: number): void {
        block(1);
        order.push(id);
      },
    },
  });
  const cluster = await startCluster(app, { options: { tickMs: 100 } });
  const block = makeBlockable(cluster.world, cluster.leaderProcess().name);
  return { ...cluster, order };
}

it.each([
  ["leader", true],
  ["follower", true],
  ["follower", false],
] as const)(
  "serves the other queue of a %s during a backlog (background: %s)",
  async (role, background) => {
    const { run, order, ...cluster } = await start();
    const { work } = cluster[role]().commands;
    // Only background commands keep their order across batches.
    const ids = Array.from({ length: background ? 600 : 250 }, (_, id) => id);
    const backlog = ids.map((id) => work(id, { background }));
    await run(Promise.all([...backlog, work(-1, { background: !background })]));
    expect(order.indexOf(-1)).toBeLessThan(100);
    expect(order.filter((id) => id >= 0)).toEqual(ids);
  },
);

it("runs a backlog that outlasts its timeouts, in order", async () => {
  const { run, order, follower } = await start();
  const { work } = follower().commands;
  const ids = Array.from({ length: 1_500 }, (_, id) => id);
  const getTimeoutMs = (id: number) => (id === 5 ? 900 : 1_000);
  await run(
    Promise.all(ids.map((id) => work(id, { background: true, timeoutMs: getTimeoutMs(id) }))),
  );
  expect(order).toEqual(ids);
});

it("times out the whole backlog once it makes no progress", async () => {
  const { run, world, follower } = await start();
  const node = follower();
  const options = { background: true, timeoutMs: 1_000 };
  const calls = Array.from({ length: 2_000 }, (_, id) => node.commands.work(id, options));
  let last: unknown;
  void Promise.allSettled(calls).then((results) => {
    last = results.at(-1);
  });
  await run(calls[0] as Promise<void>);
  world.network.isolate(`n${node.cluster.id}`);
  await world.runFor(1_500);
  expect(last).toMatchObject({ reason: { code: "OCTOPII_TIMEOUT", outcome: "failed" } });
});

it("refuses a command that is both reserved and in the background", async () => {
  const { leader } = await start();
  const call = leader().commands.work(0, { background: true, reserved: true });
  await expect(call).rejects.toThrow("set either reserved or background");
});
