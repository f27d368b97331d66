import { getAddress, members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { keyValueStore, type NodeOptions, readEnvironment } from "../../src/index.ts";

const listFourth = (address = getAddress(4)) => [...members, { id: 4, address }];

/** Restarts three members with `own` options, and lets a fourth node join as a learner. */
async function grow(own: Partial<NodeOptions> = {}, seed = 1, joiner: Partial<NodeOptions> = {}) {
  const cluster = await startCluster(keyValueStore, { seed });
  const options = { autoPromote: true, members: listFourth(), trailingEntries: 0 };
  await cluster.world.runFor(200);
  for (const { id } of members) await cluster.startNode(id, { options: { ...options, ...own } });
  await cluster.agreeOnLeader();
  await cluster.startNode(4, { options: { ...options, join: getAddress(1), ...joiner } });
  const getMembership = () =>
    cluster
      .leader()
      .membership()
      .find(({ id }) => id === 4)?.membership;
  if (joiner.join !== true) await cluster.world.runUntil(() => getMembership() === "learner");
  const settle = async () => {
    await cluster.agreeOnLeader();
    await cluster.world.runFor(1_000);
    return getMembership();
  };
  return { ...cluster, settle };
}

it.each([
  ["true", "voter"],
  ["false", "learner"],
])("with OCTOPII_AUTO_PROMOTE=%s, a listed node becomes a %s", async (value, membership) => {
  const { settle } = await grow(readEnvironment({ variables: { OCTOPII_AUTO_PROMOTE: value } }));
  expect(await settle()).toBe(membership);
});

it.each([
  ["does not list", members],
  ["lists at another address", listFourth("n5:7000")],
])("warns once about a learner that the leader %s", async (_, listed) => {
  const { settle, logs } = await grow({ members: listed });
  expect(await settle()).toBe("learner");
  expect(logs.filter((line) => line.includes("Learner not promoted"))).toHaveLength(1);
});

it("does not promote a node that does not respond at the listed address", async () => {
  const { settle, world, logs } = await grow({}, 1, { listenAddress: "n4:7001" });
  await world.runFor(4_000);
  expect(await settle()).toBe("learner");
  expect(logs.join()).toContain("Failed to promote");
});

it("keeps a demotion across joins, leaders, restarts and snapshots, until a removal", async () => {
  const cluster = await grow();
  const { run, leader, settle } = cluster;
  expect(await settle()).toBe("voter");
  await run(leader().demote(4));
  await run(leader().addLearner(4, getAddress(4)));
  expect(await settle()).toBe("learner");
  await cluster.crashLeader();
  expect(await settle()).toBe("learner");
  await cluster.powerCycle([1, 2, 3, 4]);
  expect(await settle()).toBe("learner");
  for (const node of cluster.nodes) await run(node.snapshot());
  await cluster.powerCycle([1, 2, 3, 4]);
  expect(await settle()).toBe("learner");
  await run(leader().remove(4));
  await run(leader().addLearner(4, getAddress(4)));
  await cluster.world.runFor(2_000);
  expect(await settle()).toBe("voter");
});

it.each([100, 200, 300, 400, 500, 600])(
  "keeps a demotion that arrives %i ms after the join of a distant node",
  async (delayMs) => {
    const { run, world, leader, settle } = await grow({}, delayMs);
    world.network.configureLink("n4", `n${leader().id}`, { minDelayMs: 60 });
    await world.runFor(delayMs);
    await run(leader().demote(4));
    expect(await settle()).toBe("learner");
  },
);

it("replaces a voter with a listed node", async () => {
  const { run, world, leader, follower, settle } = await grow({}, 1, { join: true });
  world.network.configureLink("n4", `n${leader().id}`, { minDelayMs: 60 });
  await run(leader().replaceMember(follower().id, 4, getAddress(4)));
  expect(await settle()).toBe("voter");
  expect(leader().membership()).toHaveLength(3);
});
