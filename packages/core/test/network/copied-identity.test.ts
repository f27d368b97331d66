import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { expect, it } from "vitest";
import { keyValueClient, keyValueStore } from "../../src/index.ts";
import { bytes, createIdentity, createTestNode } from "../support/nodes.ts";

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

it("keeps the place of a stopped member, and the leader reports why", async () => {
  const { cluster, copy, leader, real } = await startCopy({ reachesAll: true });
  expect(copy.status().isRecovering).toBe(true);
  expect(cluster.node(leader).status().members[real - 1]?.pendingVote?.message).toContain(
    "second process",
  );
  await cluster.start(real);
  await cluster.write(1);
  await cluster.expectAllWrites(real);
});
