import { asNode, getSystem } from "@octopii/test-helpers/simulated-cluster";
import { createSimulation } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, expect, it } from "vitest";
import { createStoreNode, memoryEngine, startNode } from "../src/index.ts";
import { defineCounter } from "./remote/support.ts";

beforeAll(() => prepareWalrus());

/** Returns the time from `startNode` to the first write, on a new node and after two restarts. */
async function measureStarts(host: string, cluster: string, port = 7000): Promise<number[]> {
  const world = createSimulation({ seed: 1 });
  let process = world.process(host, { identity: { ...asNode(1), cluster } });
  const members = [{ id: 1, address: `${host}:7000` }];
  const options = { id: 1, cluster, directory: "/data", members, listenAddress: `${host}:${port}` };
  const times: number[] = [];
  for (const count of [1, 2, 3]) {
    const startedAt = world.now();
    const dependencies = { ...getSystem(process), fileSystem: process.fileSystem };
    const node = await world.runUntilSettled(startNode(defineCounter(), options, dependencies));
    expect(await world.runUntilSettled(node.commands.add({ by: 1 }))).toBe(count);
    times.push(world.now() - startedAt);
    if (count === 1) await world.runUntilSettled(node.close());
    process.crash();
    process = process.restart();
  }
  return times;
}

it("accepts the first write of a single node before the first tick", async () => {
  for (const ms of await measureStarts("localhost", "development")) expect(ms).toBeLessThan(100);
  for (const ms of await measureStarts("localhost", "test", 0)) expect(ms).toBeLessThan(100);
});

it("listens for other members only at the first start of a node that they could know", async () => {
  const times = await measureStarts("n1", "test");
  expect(times.map((ms) => Math.floor(ms / 200) * 200)).toEqual([3_000, 0, 0]);
});

it.each(["startNode", "createStoreNode"])("%s never shares an engine in memory", async (call) => {
  const world = createSimulation({ seed: 1 });
  const engine = memoryEngine();
  const start = (host: string) => {
    const process = world.process(host, { identity: asNode(1) });
    const members = [{ id: 1, address: `${host}:7000` }];
    const options = { id: 1, cluster: "test", directory: "/data", members, engine };
    const dependencies = { ...getSystem(process), fileSystem: process.fileSystem };
    if (call === "startNode")
      return world.runUntilSettled(startNode(defineCounter(), options, dependencies));
    const node = createStoreNode(defineCounter(), options, dependencies);
    return world.runUntilSettled(node.start().then(() => node));
  };
  const first = await start("first");
  await world.runUntilSettled(first.commands.add({ by: 1 }));
  await expect(start("second")).rejects.toThrow("node uses options.engine");
  expect(await world.runUntilSettled(first.commands.add({ by: 1 }))).toBe(2);
  await world.runUntilSettled(first.close());
  const third = await start("third");
  expect(await world.runUntilSettled(third.commands.add({ by: 1 }))).toBe(1);
});
