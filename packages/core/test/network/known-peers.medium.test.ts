import {
  createCluster,
  listForJoin,
  members,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { createSimulation } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { keyValueClient, keyValueStore, type Node, type NodeEvent } from "../../src/index.ts";
import {
  bytes,
  createIdentity,
  createJoiningNode,
  createRecordingLogger,
  createTestNode,
  text,
} from "../support/nodes.ts";

describe("a voter that restarts without its data directory", () => {
  it("rejoins under its old ID after it was removed", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 302 });
    const { world, leader, follower } = cluster;
    const { id } = follower();
    const process = world.process(`n${id}`);
    process.crash();
    process.disk.restore(new Map());
    await world.runUntilSettled(keyValueClient(leader()).put("k", bytes("v")));
    await world.runUntilSettled(leader().remove(id));
    const address = `n${id}:7000`;
    const node = createTestNode(process.restart(), id, keyValueStore(), [], {
      join: `n${leader().id}:7000`,
      members: listForJoin(id, address),
    });
    await world.runUntilSettled(node.start());
    await world.runUntilSettled(leader().addVoter(id, address));
    expect(text(await world.runUntilSettled(keyValueClient(node).get("k")))).toBe("v");
  });
});

describe("a removed member that rejoined under its old ID with a new disk", () => {
  it("is accepted as a voter by a member that was down the whole time", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 305 });
    const { world, leader, nodes } = cluster;
    const [away, rejoined] = nodes.filter((node) => node !== leader()).map(({ id }) => id) as [
      number,
      number,
    ];
    await world.runUntilSettled(createJoiningNode(cluster, 4).node.start());
    await world.runUntilSettled(leader().addVoter(4, "n4:7000"));
    world.process(`n${away}`).crash();
    const address = `n${rejoined}:7000`;
    await world.runUntilSettled(leader().remove(rejoined));
    const process = world.process(`n${rejoined}`);
    process.crash();
    process.disk.restore(new Map());
    const events: NodeEvent[] = [];
    const join = { join: `n${leader().id}:7000`, members: listForJoin(rejoined, address) };
    const node = createTestNode(process.restart(), rejoined, keyValueStore(), events, join);
    await world.runUntilSettled(node.start());
    await world.runUntilSettled(leader().addVoter(rejoined, address));
    const back = createTestNode(world.process(`n${away}`).restart(), away, keyValueStore());
    await world.runUntilSettled(back.start());
    await world.runFor(3_000);
    expect(events.filter(({ type }) => type === "stopped")).toEqual([]);
    world.process(`n${leader().id}`).crash();
    await world.runUntil(() => node.isLeader || back.isLeader);
  });
});

it("rejects an old directory after the cluster was bootstrapped again", async () => {
  const cluster = withWrites(createCluster(keyValueStore, { seed: 306 }));
  await cluster.start(1, 2, 3);
  await cluster.write(1);
  const old = cluster.image(3);
  cluster.wipe(1, 2, 3);
  await cluster.start(1, 2, 3);
  await cluster.write(1);
  cluster.crash(3);
  cluster.world.process("n3").disk.restore(old);
  await cluster.start(3);
  await cluster.world.runFor(8_000);
  expect(cluster.node(3).leader).toBeNull();
  expect(cluster.logs.join("\n")).toMatch(/some were bootstrapped again/);
});

describe("a node that was bootstrapped as a separate cluster", () => {
  it("cannot be added to another cluster of the same name, and the mismatch is logged", async () => {
    const observed = createRecordingLogger();
    const cluster = await startCluster(keyValueStore, {
      seed: 303,
      dependencies: { logger: observed.logger },
    });
    const { world, leader } = cluster;
    const own = { id: 4, address: "n4:7000" };
    const { node, store } = createJoiningNode(cluster, 4, { join: false, members: [own] });
    await world.runUntilSettled(node.start());
    await world.runUntil(() => node.isLeader);
    await world.runUntilSettled(keyValueClient(node).put("whose", bytes("mine")));
    // In its first minute, the node would stop at the contact.
    await world.runFor(60_000);
    await world.runUntilSettled(leader().addLearner(4, own.address));
    await world.runUntilSettled(keyValueClient(leader()).put("whose", bytes("ours")));
    await world.runFor(5_000);
    expect(node.status()).toMatchObject({ role: "leader", members: [{ id: 4 }] });
    expect(text(store.entries()[0]?.[1] ?? null)).toBe("mine");
    expect(observed.warnings.join("\n")).toMatch(/cluster ID mismatch.* needs the join option/);
    const attempt = leader().promote(4, { timeoutMs: 2_000 });
    expect(
      await world.runUntilSettled(
        attempt.then(
          () => null,
          (error: unknown) => error,
        ),
      ),
    ).toBeInstanceOf(Error);
  });
});

it("repairs a learner that restarts without its data directory", async () => {
  const cluster = await startCluster(keyValueStore, { seed: 307 });
  const { world, leader } = cluster;
  await world.runUntilSettled(createJoiningNode(cluster, 4).node.start());
  await world.runUntilSettled(leader().addLearner(4, "n4:7000"));
  await world.runUntil(
    () =>
      (leader()
        .membership()
        .find(({ id }) => id === 4)?.matchIndex ?? 0) > 0,
  );
  const process = world.process("n4");
  process.crash();
  process.disk.restore(new Map());
  const events: NodeEvent[] = [];
  const rejoined = createTestNode(process.restart(), 4, keyValueStore(), events, {
    join: true,
    members: listForJoin(4),
  });
  await world.runUntilSettled(rejoined.start());
  await world.runUntil(() => events.some(({ type }) => type === "recovered"));
});

it("accepts an initial member that first started with the wrong members option", async () => {
  const world = createSimulation({ seed: 308 });
  const alone = createTestNode(world.process("n1", createIdentity(1)), 1, keyValueStore(), [], {
    members: members.slice(0, 2),
  });
  await world.runUntilSettled(alone.start());
  await world.runFor(1_000);
  await world.runUntilSettled(alone.close());
  world.process("n1").kill();
  const processes = [
    world.process("n1").restart(),
    ...[2, 3].map((id) => world.process(`n${id}`, createIdentity(id))),
  ];
  const nodes = processes.map((process, at) => createTestNode(process, at + 1, keyValueStore()));
  await world.runUntilSettled(Promise.all(nodes.map((node) => node.start())));
  await world.runUntilSettled(keyValueClient(nodes[0] as Node).put("k", bytes("v")));
});

it("identifies initial members by their IDs, regardless of their order", async () => {
  const cluster = await startCluster(keyValueStore, { seed: 304 });
  const { world, follower } = cluster;
  const { id } = follower();
  await world.runUntilSettled(follower().close());
  const process = world.process(`n${id}`);
  process.kill();
  const reordered = [...members].reverse();
  const node = createTestNode(process.restart(), id, keyValueStore(), [], { members: reordered });
  await world.runUntilSettled(node.start());
  await world.runUntilSettled(keyValueClient(node).put("k", bytes("v")));
});
