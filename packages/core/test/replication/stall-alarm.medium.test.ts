import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";

const createMachine = () => ({ apply: () => new Uint8Array(), query: () => new Uint8Array() });

it.each(["leader", "follower"] as const)(
  "lasts as long as the disk of a %s hangs",
  async (role) => {
    const cluster = await startCluster(createMachine);
    const listAlarms = () =>
      cluster.nodes.flatMap((node) => node.status().alarms.map(({ type }) => type));
    for (const stallMs of [60_000, 10_000]) {
      const node = cluster[role]();
      cluster.getProcess(node.id).disk.stall(stallMs);
      const write = Promise.allSettled([cluster.leader().propose(Uint8Array.of(1))]);
      for (const waitMs of [5_000, stallMs - 5_100]) {
        await cluster.world.runFor(waitMs);
        expect(node.status().alarms).toEqual([
          { type: "stalled", message: expect.stringContaining("The disk") },
        ]);
        expect(listAlarms()).toEqual(["stalled"]);
      }
      await cluster.world.runFor(300);
      expect(listAlarms()).toEqual([]);
      await cluster.run(write);
    }
  },
);

it("is not raised by a follower that lags but makes progress", async () => {
  const { leader, follower, getProcess, run, world, events } = await startCluster(createMachine);
  const slow = follower();
  for (let round = 0; round < 20; round++) {
    getProcess(slow.id).disk.stall(500);
    await run(leader().propose(Uint8Array.of(1)));
    expect(slow.status().appliedIndex).toBeLessThan(leader().status().commitIndex);
    await world.runFor(520);
  }
  expect(JSON.stringify(events)).not.toContain("stalled");
});
