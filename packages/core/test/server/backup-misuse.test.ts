import { prepareWalrus } from "@octopii/walrus";
import { expect, it } from "vitest";
import { createClient, keyValueStore, restoreBackup } from "../../src/index.js";
import { adminIdentity, createTestNode, members } from "../support/cluster.js";
import { RestartableCluster } from "../support/restartable-cluster.js";

async function start(cluster = new RestartableCluster(1)) {
  await prepareWalrus();
  const { world } = cluster;
  const run = <T>(promise: Promise<T>): Promise<T> => world.runUntilSettled(promise);
  await cluster.start(1, 2, 3);
  await cluster.write(1);
  return { cluster, world, run };
}

const restoreOptions = { id: 1, cluster: "test", directory: "/new", members: members.slice(0, 1) };

it.each([
  [{ members }, "has the members 1,2,3"],
  [{ members: members.slice(0, 1), join: "n2:7000" }, "joins an existing cluster"],
])("does not start a restored node with other members (%#)", async (options, found) => {
  const { cluster, world, run } = await start();
  await run(cluster.node(1).backup("/a.backup"));
  await run(restoreBackup("/a.backup", restoreOptions, world.process("n1")));
  const startNode = async (changes: object) => {
    cluster.crash(1, 2, 3);
    const all = { ...restoreOptions, ...changes };
    const node = createTestNode(world.process("n1").restart(), 1, keyValueStore(), [], all);
    cluster.nodes.set(1, node);
    await run(node.start());
  };
  await expect(startNode(options)).rejects.toMatchObject({
    code: "OCTOPII_CORE_CONFIGURATION_INVALID",
    message: expect.stringContaining(`restored with the members 1, but the node ${found}`),
  });
  await startNode({});
  await cluster.expectAllWrites(1);
});

it("takes no backup from a replica that differs from the majority", async () => {
  const diverging = new RestartableCluster(1, { requestTimeoutMs: 1_000 });
  diverging.createMachine = (id) => ({ ...keyValueStore(), digest: () => String(id === 1) });
  const { cluster, world, run } = await start(diverging);
  await world.runFor(3_000);
  await expect(run(cluster.node(1).backup("/a.backup"))).rejects.toThrow("Back up another node");
  const { transport, clock, scheduler, random, fileSystem } = world.process("c", adminIdentity);
  const addresses = members.map(({ address }) => address);
  const client = createClient({ addresses }, { transport, clock, scheduler, random, fileSystem });
  const { index } = await run(client.backup("/a.backup"));
  expect(index).toBeGreaterThan(0);
  expect(cluster.node(1).status().snapshotIndex).toBe(0);
});
