import { hashFnv1a } from "@octopii/common";
import { expect, it } from "vitest";
import { startCluster } from "../../../../tools/suite/simulated-cluster.js";
import { withWrites } from "../../../../tools/suite/writes.js";
import { keyValueClient, keyValueStore } from "../../src/index.js";
import { bytes, createIdentity, createTestNode } from "../support/nodes.js";

const options = { tuning: { reconnectMaxMs: 200 } };

/** Stops a follower, and starts a process with its ID and an empty directory on another host. */
async function startCopy({ reachesAll }: { readonly reachesAll: boolean }) {
  const cluster = withWrites(await startCluster(keyValueStore, { options }));
  await cluster.write(1);
  const leader = cluster.leader().id;
  const [real, other] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
  cluster.crash(real);
  const process = cluster.world.process("copy", createIdentity(real));
  if (!reachesAll) cluster.world.network.partition(["copy"], [`n${other}`]);
  const own = { ...options, listenAddress: "copy:7000" };
  const copy = createTestNode(process, real, keyValueStore(), [], own);
  await cluster.run(copy.start());
  await cluster.world.runFor(4_000);
  return { cluster, copy, leader, real, other };
}

it("does not let a member and its copy form two quorums", async () => {
  const { cluster, leader, real, other } = await startCopy({ reachesAll: false });
  cluster.world.network.partition(["copy", `n${leader}`], [`n${real}`, `n${other}`]);
  const put = keyValueClient(cluster.node(leader)).put("a", bytes("b"), { timeoutMs: 1_000 });
  const [result] = await cluster.run(Promise.allSettled([put]));
  if (result.status === "fulfilled") cluster.acknowledged.set("a", "b");
  cluster.crash(leader);
  await cluster.start(real);
  await cluster.write(1);
  await cluster.expectAllWrites(real);
});

it("keeps the place of a stopped member, and the copy reports why", async () => {
  const { cluster, copy, real } = await startCopy({ reachesAll: true });
  expect(copy.status()).toMatchObject({ lastIndex: 0, leaderId: 0 });
  await expect(cluster.run(keyValueClient(copy).get("a"))).rejects.toThrow("OCTOPII_ID");
  await cluster.start(real);
  await cluster.write(1);
  await cluster.expectAllWrites(real);
});

it("connects two members that both have a new storage ID and know the old ones", async () => {
  const cluster = withWrites(await startCluster(keyValueStore, { options }));
  await cluster.write(1);
  await cluster.world.runFor(500);
  cluster.crash(1, 2, 3);
  for (const id of [1, 2])
    cluster.tamper(id, (image) => {
      const identity = JSON.parse(new TextDecoder().decode(image.get("/data/node.json")));
      const changed = { ...identity, storageId: id, checksum: undefined };
      const checksum = hashFnv1a(JSON.stringify(changed));
      image.set("/data/node.json", bytes(JSON.stringify({ ...changed, checksum })));
    });
  await cluster.start(1, 2);
  await cluster.write(1);
  await cluster.expectAllWrites(2);
});
