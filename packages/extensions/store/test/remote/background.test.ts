import { expect, it } from "vitest";
import { makeBlockable } from "../../../../../tools/suite/make-blockable.js";
import { startCluster } from "../../../../../tools/suite/simulated-store-cluster.js";
import { defineStore } from "../../src/index.js";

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
    const ids = Array.from({ length: 250 }, (_, id) => id);
    const backlog = ids.map((id) => work(id, { background }));
    await run(Promise.all([...backlog, work(-1, { background: !background })]));
    expect(order.indexOf(-1)).toBeLessThan(100);
    expect(order.filter((id) => id >= 0)).toEqual(ids);
  },
);

it("refuses a command that is both reserved and in the background", async () => {
  const { leader } = await start();
  const call = leader().commands.work(0, { background: true, reserved: true });
  await expect(call).rejects.toThrow("set either reserved or background");
});
