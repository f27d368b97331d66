import { createCluster, getAddress } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { keyValueClient, keyValueStore } from "../../src/index.ts";

const members = [1, 2, 3].map((id) => ({ id, address: getAddress(id) }));

it("advises join to nodes that were only listed in members, and that advice works", async () => {
  const cluster = createCluster(keyValueStore, { size: 1 });
  const { run, world, logs } = cluster;
  await run(keyValueClient(await cluster.startNode(1)).put("k", Uint8Array.of(7)));
  await cluster.startNode(1, { options: { members } });
  await cluster.elect();
  for (const id of [2, 3]) await cluster.startNode(id, { options: { members } });
  await world.runFor(6_000);
  for (const id of [2, 3]) {
    const stale = keyValueClient(cluster.node(id)).get("k", { consistency: "stale" });
    await expect(run(stale)).rejects.toThrow("set join");
    expect(logs).toContainEqual(expect.stringMatching(`^${id} .*set join`));
  }
  expect(logs).toContainEqual(expect.stringMatching(/^1 .*listed in members is not a member/));
  expect(logs.join()).not.toMatch(/recover/);

  for (const id of [2, 3]) await cluster.join(id);
  await world.runFor(2_000);
  cluster.crash(1);
  expect(await run(keyValueClient(await cluster.elect()).get("k"))).toEqual(Uint8Array.of(7));
});

it("advises new nodes to start over if a node of an earlier cluster has reached them", async () => {
  const cluster = createCluster(keyValueStore, { size: 4 });
  const { world, logs } = cluster;
  for (const id of [1, 2, 3, 4]) await cluster.startNode(id);
  await cluster.elect();
  const install = async (directory: string) => {
    for (const { id } of members) cluster.crash(id);
    for (const { id } of members) {
      await cluster.startNode(id, { options: { members, directory } });
      await world.runFor(10_000);
    }
  };
  await install("/second");
  expect(logs).toContainEqual(expect.stringMatching(/is not a member: .*"Start over"/));

  cluster.crash(4);
  await install("/third");
  expect((await cluster.elect()).membership()).toHaveLength(3);
});
