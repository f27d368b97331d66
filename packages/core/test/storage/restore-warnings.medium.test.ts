import { concatBytes } from "@octopii/common";
import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createNode, keyValueStore, type Node, restoreBackup } from "../../src/index.ts";
import { createIdentity, createRecordingLogger } from "../support/nodes.ts";

const members = [5, 4, 3, 2, 1].map((id) => ({ id, address: `r${id}:7000` }));

/** Restores five nodes, and starts the coordinator last. */
async function restoreCluster(seed: number) {
  const cluster = createCluster(keyValueStore, { seed });
  const { world, run } = cluster;
  await cluster.start(1, 2, 3);
  const leader = await cluster.elect();
  const chunks: Uint8Array[] = [];
  await run(leader.backup(new WritableStream({ write: (chunk) => void chunks.push(chunk) })));
  cluster.crash(1, 2, 3);
  const { logger, warnings } = createRecordingLogger();
  const restore = async (id: number) => {
    const old = world.process(`r${id}`);
    old.crash();
    old.disk.restore(new Map([["/in.backup", concatBytes(chunks)]]));
    const host = old.restart();
    const options = { id, cluster: "test", directory: "/data", members, bootstrap: false };
    await run(restoreBackup("/in.backup", options, host));
    const { transport, clock, scheduler, random, fileSystem } = host;
    const system = { transport, clock, scheduler, random, fileSystem, logger };
    const node = createNode(options, { ...system, stateMachine: keyValueStore() });
    await run(node.start());
    await world.runFor(410);
    return node;
  };
  const nodes: Node[] = [];
  for (const { id } of members) world.process(`r${id}`, createIdentity(id));
  for (const { id } of members) nodes.push(await restore(id));
  await world.runUntil(() => nodes.every((node) => node.leader !== null));
  return { world, warnings, restore };
}

it.each([1, 2, 3])("logs no cluster ID mismatch in a correct restore (seed %i)", async (seed) => {
  const { world, warnings } = await restoreCluster(seed);
  await world.runFor(7_000);
  expect(warnings.join()).not.toContain("cluster ID mismatch");
});

it("logs the mismatch of a node that is restored again while the coordinator is down", async () => {
  const { world, warnings, restore } = await restoreCluster(1);
  world.process("r1").crash();
  await restore(5);
  await world.runFor(7_000);
  expect(warnings.join()).toMatch(/identity of node 5 at \S+ cluster ID mismatch/);
});
