import { listForJoin, members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { getJoinState } from "../../src/cluster/membership/join-cluster.ts";
import { createNetworkFaults, keyValueClient, keyValueStore } from "../../src/index.ts";
import type { NetworkFaults } from "../../src/network/network-faults.ts";
import {
  bytes,
  createIdentity,
  createJoiningNode,
  createRecordingLogger,
  createTestNode,
  text,
} from "../support/nodes.ts";

const address = (id: number): string => `n${id}:7000`;

describe("a joining node with a seed address", () => {
  it("joins as a learner through a follower and learns the member addresses", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 95 });
    const { world, leader, follower } = cluster;
    await world.runUntilSettled(keyValueClient(leader()).put("k", bytes("v")));
    const { node } = createJoiningNode(cluster, 4, { join: address(follower().id) });
    await world.runUntilSettled(node.start());
    expect(text(await world.runUntilSettled(keyValueClient(node).get("k")))).toBe("v");
    expect(
      node.membership().map(({ id, address: where, membership }) => [id, where, membership]),
    ).toEqual([
      [1, "n1:7000", "voter"],
      [2, "n2:7000", "voter"],
      [3, "n3:7000", "voter"],
      [4, "n4:7000", "learner"],
    ]);
    await world.runUntilSettled(leader().promote(4));
    const lost = leader().id;
    world.process(`n${lost}`).crash();
    await world.runUntil(() => node.leader !== null && node.leader !== lost);
    await world.runUntilSettled(keyValueClient(node).put("k", bytes("w")));
  });

  it("stays a voter after a restart with the same options", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 96 });
    const { world, leader } = cluster;
    const options = { join: address(1) };
    const { node } = createJoiningNode(cluster, 4, options);
    await world.runUntilSettled(node.start());
    await world.runUntilSettled(leader().addVoter(4, address(4)));
    await world.runUntilSettled(node.close());
    const process = world.process("n4");
    process.kill();
    const again = createTestNode(process.restart(), 4, keyValueStore(), [], {
      ...options,
      members: listForJoin(4),
    });
    await world.runUntilSettled(again.start());
    await world.runFor(3_000);
    expect(
      leader()
        .membership()
        .find(({ id }) => id === 4),
    ).toMatchObject({ membership: "voter" });
  });

  it.each([120, 160])(
    "stays a voter if promoted %i ms into a join through a slow seed",
    async (ms) => {
      const cluster = await startCluster(keyValueStore, { seed: 99, options: { tickMs: 100 } });
      const { world, leader, follower } = cluster;
      const seedNode = `n${follower().id}`;
      for (const host of ["n1", "n2", "n3", "n4"].filter((name) => name !== seedNode)) {
        world.network.configureLink(host, seedNode, { minDelayMs: 40 });
        world.network.configureLink(seedNode, host, { minDelayMs: 40 });
      }
      await world.runFor(1_000);
      const { node } = createJoiningNode(cluster, 4, { join: `${seedNode}:7000`, tickMs: 100 });
      const started = node.start();
      await world.runFor(ms);
      await world.runUntilSettled(Promise.all([started, leader().addVoter(4, address(4))]));
      await world.runFor(3_000);
      expect(leader().membership()).toContainEqual(
        expect.objectContaining({ id: 4, membership: "voter" }),
      );
    },
  );

  it("stays removed after a restart, warns once, and can be added again", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 100 });
    const { world, leader } = cluster;
    const options = { join: address(1), members: listForJoin(4) };
    const { node } = createJoiningNode(cluster, 4, options);
    await world.runUntilSettled(node.start());
    await world.runUntil(() => node.membership().length === 4);
    await world.runUntilSettled(leader().promote(4));
    await world.runUntilSettled(leader().remove(4));
    await world.runFor(1_000);
    await world.runUntilSettled(node.close());
    const process = world.process("n4");
    process.kill();
    const { logger, warnings } = createRecordingLogger();
    const again = createTestNode(process.restart(), 4, keyValueStore(), [], options, { logger });
    await world.runUntilSettled(again.start());
    await world.runFor(30_000);
    expect(leader().membership()).toHaveLength(3);
    expect(warnings.filter((warning) => warning.includes("been removed"))).toEqual([
      expect.stringContaining("octopii members add 4 n4:7000"),
    ]);
    await world.runUntilSettled(leader().addVoter(4, address(4)));
    expect(again.membership()).toHaveLength(4);
  });

  it("is not reported as removed by a seed that missed its addition", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 101 });
    const { world, leader, follower } = cluster;
    const seedNode = follower().id;
    await world.runUntil(() => follower().status().appliedIndex > 0);
    const others = members.filter(({ id }) => id !== seedNode).map(({ id }) => `n${id}`);
    const cutOff = world.network.partition([`n${seedNode}`], [...others, "n4"]);
    const { node } = createJoiningNode(cluster, 4);
    await world.runUntilSettled(node.start());
    await world.runUntilSettled(leader().addLearner(4, address(4)));
    // The node has the leader's snapshot, but not the later entry that added it.
    await world.runUntil(() => node.status().lastIndex > 0);
    const isolated = world.network.isolate("n4");
    await world.runFor(20);
    expect(node.membership().map(({ id }) => id)).toEqual([1, 2, 3]);
    const process = world.process("n4");
    process.crash();
    isolated.heal();
    cutOff.heal();
    const alone = world.network.partition([`n${seedNode}`, "n4"], others);
    const { logger, warnings } = createRecordingLogger();
    const options = { join: address(seedNode), members: listForJoin(4) };
    const again = createTestNode(process.restart(), 4, keyValueStore(), [], options, { logger });
    await world.runUntilSettled(again.start());
    // The seed still trusts its leader, and has applied all that the node has.
    const { leaderId, appliedIndex } = cluster.nodes[seedNode - 1]?.status() ?? {};
    expect(leaderId).toBe(leader().id);
    expect(again.status().lastIndex).toBe(appliedIndex);
    await world.runFor(5_000);
    alone.heal();
    await world.runUntil(() => again.membership().length === 4, { withinMs: 30_000 });
    expect(warnings.filter((warning) => warning.includes("been removed"))).toEqual([]);
  });

  it("joins after a crash between its first start and being added", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 102 });
    const { world, leader } = cluster;
    const options = { join: address(1), members: listForJoin(4) };
    const host = world.process("n1");
    host.pause();
    const { node } = createJoiningNode(cluster, 4, options);
    await world.runUntilSettled(node.start());
    const process = world.process("n4");
    process.crash();
    host.resume();
    const again = createTestNode(process.restart(), 4, keyValueStore(), [], options);
    await world.runUntilSettled(again.start());
    await world.runUntil(() => again.membership().length === 4, { withinMs: 30_000 });
    expect(leader().membership()).toHaveLength(4);
  });

  it("retries until the seed responds", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 97 });
    const { world, leader } = cluster;
    const seedNode = cluster.nodes.find((node) => !node.isLeader)?.id ?? 0;
    const process = world.process(`n${seedNode}`);
    process.crash();
    const { node } = createJoiningNode(cluster, 4, { join: address(seedNode) });
    await world.runUntilSettled(node.start());
    await world.runFor(2_000);
    expect(node.membership()).toEqual([]);
    await world.runUntilSettled(
      createTestNode(process.restart(), seedNode, keyValueStore()).start(),
    );
    await world.runUntil(() => node.membership().length === 4, { withinMs: 30_000 });
    expect(leader().membership()).toHaveLength(4);
  });

  it.each(["log", "snapshot"])(
    "does not pin the addresses of the initial members in the %s",
    async (source) => {
      const { world, leader, nodes } = await startCluster(keyValueStore, { seed: 98 });
      await world.runUntilSettled(leader().addLearner(4, address(4)));
      await world.runUntilSettled(leader().remove(4));
      await world.runUntilSettled(keyValueClient(leader()).put("k", bytes("v")));
      await world.runFor(1_000);
      if (source === "snapshot")
        for (const node of nodes) await world.runUntilSettled(node.snapshot());
      for (const node of nodes) await world.runUntilSettled(node.close());
      const moved = members.map(({ id }) => ({ id, address: `n${id}:8000` }));
      const back = moved.map(({ id }) =>
        createTestNode(world.process(`n${id}`).restart(), id, keyValueStore(), [], {
          members: moved,
        }),
      );
      await world.runUntilSettled(Promise.all(back.map((node) => node.start())));
      await world.runUntil(() => back.every((node) => node.leader !== null));
      expect(back[0]?.membership().map((member) => member.address)).toEqual(
        moved.map((member) => member.address),
      );
    },
  );
});

it("keeps polling and warns while a partitioned seed still lists the joining node", async () => {
  const faults = new Map(members.map(({ id }) => [id, createNetworkFaults()]));
  const cluster = await startCluster(keyValueStore, {
    seed: 97,
    dependencies: (id) => ({
      faults: faults.get(id) as NetworkFaults,
    }),
  });
  const { world, leader } = cluster;
  for (const id of [4, 5]) {
    await world.runUntilSettled(createJoiningNode(cluster, id).node.start());
    await world.runUntilSettled(leader().addVoter(id, address(id)));
  }
  const [seedNode, again] = cluster.nodes
    .filter((node) => node !== leader())
    .map(({ id }) => id) as [number, number];
  faults.get(seedNode)?.partition();
  const process = world.process(`n${again}`);
  process.crash();
  process.disk.restore(new Map());
  await world.runUntilSettled(leader().remove(again));
  const options = { join: address(seedNode), members: listForJoin(again) };
  const { warnings, logger } = createRecordingLogger();
  const node = createTestNode(process.restart(), again, keyValueStore(), [], options, { logger });
  await world.runUntilSettled(node.start());
  await world.runFor(40_000);
  expect(node.status().lastIndex).toBe(0);
  expect(warnings.filter((warning) => !warning.includes("from data loss"))).toEqual([
    expect.stringContaining(`${address(seedNode)} has no leader or has not applied`),
  ]);
  faults.get(seedNode)?.clear();
  await world.runUntil(() => warnings.some((warning) => warning.includes("been removed")));
  await world.runUntilSettled(leader().addLearner(again, address(again)));
  await world.runUntil(() => node.membership().some(({ id }) => id === again), {
    withinMs: 30_000,
  });
});

it("warns if the joining node is unreachable, and joins once its address is fixed", async () => {
  const cluster = await startCluster(keyValueStore, { seed: 98 });
  const { world, leader } = cluster;
  const { warnings, logger } = createRecordingLogger();
  const options = {
    join: address(1),
    listenAddress: "n4:7000",
    // A leader that the node lists would reach it over the connection that the node dials.
    members: [
      { id: cluster.follower().id, address: address(cluster.follower().id) },
      { id: 4, address: "nowhere:7000" },
    ],
  };
  const node = createTestNode(
    world.process("n4", createIdentity(4)),
    4,
    keyValueStore(),
    [],
    options,
    {
      logger,
    },
  );
  await world.runUntilSettled(node.start());
  await world.runFor(10_000);
  expect(warnings).toEqual([
    expect.stringContaining("Check that the other members can reach nowhere:7000"),
  ]);
  await world.runUntilSettled(leader().addLearner(4, "n4:7000"));
  await world.runUntil(() => node.status().lastIndex > 0, { withinMs: 30_000 });
});

it("warns once if the seed has halted, and still joins", async () => {
  const apply = (): never => {
    throw new Error("a bug");
  };
  const { world, nodes, leader } = await startCluster(() => ({ ...keyValueStore(), apply }), {
    seed: 103,
  });
  await expect(world.runUntilSettled(leader().propose(bytes("poison")))).rejects.toMatchObject({
    code: "OCTOPII_HALTED",
  });
  await world.runUntil(() => nodes.every((member) => member.status().halted !== null));
  const { warnings, logger } = createRecordingLogger();
  const options = {
    join: address(1),
    listenAddress: address(4),
    members: listForJoin(4, "nowhere:7000"),
  };
  await world.runUntilSettled(
    createTestNode(world.process("n4", createIdentity(4)), 4, keyValueStore(), [], options, {
      logger,
    }).start(),
  );
  await world.runFor(5_000);
  expect(warnings).toEqual([
    expect.stringContaining(`${address(1)} has halted at entry ${leader().status().halted?.index}`),
  ]);
  expect(leader().membership()).toHaveLength(4);
});

it("does not warn while the joining node receives a slow snapshot", async () => {
  const { world, leader } = await startCluster(keyValueStore, {
    seed: 104,
    options: { trailingEntries: 0 },
  });
  await world.runUntilSettled(keyValueClient(leader()).put("k", new Uint8Array(300_000)));
  await world.runUntilSettled(leader().snapshot());
  world.process(`n${leader().id}`).disk.configure({ readLatency: { minMs: 2_000, meanMs: 2_000 } });
  const { warnings, logger } = createRecordingLogger();
  const options = {
    join: address((leader().id % 3) + 1),
    members: listForJoin(4),
  };
  const node = createTestNode(
    world.process("n4", createIdentity(4)),
    4,
    keyValueStore(),
    [],
    options,
    {
      logger,
    },
  );
  await world.runUntilSettled(node.start());
  await world.runFor(5_000);
  expect(node.status().lastIndex).toBe(0);
  await world.runUntil(() => node.membership().length === 4, { withinMs: 30_000 });
  expect(warnings).toEqual([]);
});

it("trusts a busy seed once it has applied the commit index of the previous poll", () => {
  const busy = { members: [], leaderId: 1, appliedIndex: 990, commitIndex: 1_000 };
  const removed = { lastIndex: 500, leaderId: 0, isRemoved: true };
  expect(getJoinState(busy, null, 4, removed)).toBe("unknown");
  expect(getJoinState(busy, 980, 4, removed)).toBe("removed");
  expect(getJoinState({ ...busy, leaderId: 0 }, 980, 4, removed)).toBe("unknown");
  const added = { ...removed, isRemoved: false };
  expect(getJoinState(busy, 980, 4, added)).toBe("unknown");
  expect(getJoinState(busy, 980, 4, { ...added, lastIndex: 0 })).toBe("absent");
});
