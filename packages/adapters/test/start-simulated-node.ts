import { createStoreNode, defineStore } from "@octopii/store";
import { createSimulation } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { adapters } from "../src/index.js";

const application = defineStore({
  name: "application",
  include: [adapters()],
  queries: { countRows: ({ db }) => db.adapterRows.count() },
});

/** Starts one node in a simulated world, whose clock is years away from the real one. */
export async function startSimulatedNode(limits: { maxDataBytes?: number } = {}) {
  await prepareWalrus();
  const world = createSimulation({ seed: 1, startWallTime: Date.UTC(2050, 0, 1) });
  const identity = { name: "n1", cluster: "test", nodeId: 1 };
  const { clock, scheduler, random, fileSystem, transport } = world.process("n1", { identity });
  const members = [{ id: 1, address: "n1:7000" }];
  const node = createStoreNode(
    application,
    { id: 1, cluster: "test", directory: "/data", members, ...limits },
    { clock, scheduler, random, fileSystem, transport },
  );
  const run = <T>(promise: Promise<T>): Promise<T> =>
    world.runUntilSettled(promise, { withinMs: 60_000 });
  await run(node.start());
  await world.runUntil(() => node.isExecuting);
  return { world, node, run };
}
