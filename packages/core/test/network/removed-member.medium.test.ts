import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { expect, it, vi } from "vitest";
import { keyValueStore } from "../../src/index.ts";

async function start() {
  const cluster = withWrites(createCluster(keyValueStore));
  await cluster.start(1, 2, 3);
  await cluster.write(1);
  const leader = await cluster.elect();
  const [removed = 0, follower = 0] = [1, 2, 3].filter((id) => id !== leader.id);
  return { cluster, world: cluster.world, leader, removed, follower };
}

it("stops dialing a removed node, also after a restart", async () => {
  const { cluster, world, leader, removed, follower } = await start();
  cluster.crash(removed);
  await world.runUntilSettled(leader.remove(removed));
  await cluster.start(follower);
  await cluster.write(1);
  // A dial in progress continues until its timeout.
  await world.runFor(10_000);
  const spies = [leader.id, follower].map((id) =>
    vi.spyOn(world.process(`n${id}`).transport, "connect"),
  );
  await world.runFor(10_000);
  const dialed = spies.flatMap((spy) => spy.mock.calls.map(([address]) => address));
  expect(dialed).not.toContain(`n${removed}:7000`);
});

it("informs a running node of its removal, and reaches it when it is added again", async () => {
  const { cluster, world, leader, removed } = await start();
  await world.runUntilSettled(leader.remove(removed));
  await world.runUntil(() => cluster.node(removed).membership().length === 2);
  cluster.crash(removed);
  await world.runFor(10_000);
  await cluster.start(removed);
  await world.runUntilSettled(leader.addVoter(removed, `n${removed}:7000`));
  await cluster.write(1);
  await cluster.expectAllWrites(removed);
});

it.each(["voter", "learner"])(
  "informs a %s that was partitioned during its removal",
  async (role) => {
    const { cluster, world, leader, removed, follower } = await start();
    const node = cluster.node(removed);
    if (role === "learner") await world.runUntilSettled(leader.demote(removed));
    world.network.partition([`n${removed}`], [`n${leader.id}`, `n${follower}`]);
    await world.runUntilSettled(leader.remove(removed));
    await world.runFor(5_000);
    expect(node.membership()).toHaveLength(3);
    world.network.heal();
    await world.runFor(8_000);
    expect(node.membership().map(({ id }) => id)).not.toContain(removed);
    expect(cluster.logs.filter((line) => line.includes("this node was removed"))).toHaveLength(1);
    for (const call of [() => node.propose(Uint8Array.of(1)), () => node.query(Uint8Array.of(1))])
      await expect(world.runUntilSettled(call())).rejects.toMatchObject({
        code: "OCTOPII_NOT_MEMBER",
      });
    await world.runUntilSettled(leader.addVoter(removed, `n${removed}:7000`));
    await cluster.expectAllWrites(removed);
    expect(node.membership()).toHaveLength(3);
  },
);
