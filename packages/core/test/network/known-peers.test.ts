import { createSimulation } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { keyValueClient, keyValueStore, type Node, type NodeEvent } from "../../src/index.js";
import {
  bytes,
  createIdentity,
  createJoiningNode,
  createRecordingLogger,
  createTestNode,
  members,
  startCluster,
  text,
} from "../support/cluster.js";

beforeAll(() => prepareWalrus());

describe("a voter that restarts without its data directory", () => {
  it.each(["an initial member", "a member that joined later"])(
    "stops with LOG_MISSING, and no acknowledged write is lost: %s",
    async (kind) => {
      const cluster = await startCluster(301);
      const { world } = cluster;
      const join = { join: "n1:7000", members: [{ id: 4, address: "n4:7000" }] };
      if (kind !== "an initial member") {
        const { node } = createJoiningNode(cluster, 4, join);
        await world.runUntilSettled(node.start());
        await world.runUntilSettled(node.promote(4));
        // Remove a follower to get back to three voters.
        const gone = cluster.follower().id;
        await world.runUntilSettled(cluster.leader().remove(gone));
        world.process(`n${gone}`).crash();
      }
      const voters = (): Node[] =>
        cluster.nodes.filter(({ id }) =>
          cluster
            .leader()
            .membership()
            .some((member) => member.id === id),
        );
      const leader = cluster.leader();
      const wipedId =
        kind === "an initial member" ? (voters().find((node) => node !== leader) as Node).id : 4;
      const laggingId = (voters().find(({ id }) => id !== leader.id && id !== wipedId) as Node).id;
      world.process(`n${laggingId}`).crash();
      await world.runUntilSettled(keyValueClient(leader).put("k", bytes("acknowledged")));
      const process = world.process(`n${wipedId}`);
      process.crash();
      process.disk.restore(new Map());
      const events: NodeEvent[] = [];
      const rejoined = createTestNode(
        process.restart(),
        wipedId,
        keyValueStore(),
        events,
        wipedId === 4 ? join : {},
      );
      await world.runUntilSettled(rejoined.start());
      const restart = async (id: number): Promise<Node> => {
        const node = createTestNode(world.process(`n${id}`).restart(), id, keyValueStore());
        await world.runUntilSettled(node.start());
        return node;
      };
      // The lagging node lacks the write. It would win an election if the wiped node could vote.
      world.process(`n${leader.id}`).crash();
      const lagging = await restart(laggingId);
      await world.runFor(5_000);
      expect([lagging.leader, rejoined.leader]).toEqual([null, null]);
      await restart(leader.id);
      expect(text(await world.runUntilSettled(keyValueClient(lagging).get("k")))).toBe(
        "acknowledged",
      );
      await world.runUntil(() => events.some(({ type }) => type === "stopped"));
      const stopped = events.find(({ type }) => type === "stopped");
      expect(stopped).toMatchObject({
        error: {
          code: "OCTOPII_CORE_LOG_MISSING",
          message: expect.stringContaining("let it join again"),
        },
      });
    },
  );

  it("rejoins under its old ID after it was removed", async () => {
    const cluster = await startCluster(302);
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
      members: [{ id, address }],
    });
    await world.runUntilSettled(node.start());
    await world.runUntilSettled(leader().addVoter(id, address));
    expect(text(await world.runUntilSettled(keyValueClient(node).get("k")))).toBe("v");
  });
});

describe("a removed member that rejoined under its old ID with a new disk", () => {
  it("is accepted as a voter by a member that was down the whole time", async () => {
    const cluster = await startCluster(305);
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
    const join = { join: `n${leader().id}:7000`, members: [{ id: rejoined, address }] };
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

it("rejects members that were wiped and bootstrapped again, and logs a warning", async () => {
  const observed = createRecordingLogger();
  const cluster = await startCluster(306, keyValueStore, {}, () => ({ logger: observed.logger }));
  const { world, nodes } = cluster;
  await world.runUntilSettled(keyValueClient(cluster.leader()).put("old", bytes("1")));
  await world.runFor(1_000);
  for (const { id } of nodes) world.process(`n${id}`).crash();
  for (const id of [2, 3]) world.process(`n${id}`).disk.restore(new Map());
  const rejoined = [1, 2, 3].map((id) =>
    createTestNode(
      world.process(`n${id}`).restart(),
      id,
      keyValueStore(),
      [],
      {},
      { logger: observed.logger },
    ),
  );
  await world.runUntilSettled(Promise.all(rejoined.map((node) => node.start())));
  const [survivor, ...others] = rejoined as [Node, Node, Node];
  await world.runUntil(() => others.some((node) => node.isLeader));
  await world.runUntilSettled(keyValueClient(others[0] as Node).put("new", bytes("2")));
  await world.runFor(10_000);
  expect(survivor.leader).toBeNull();
  expect(
    await world.runUntilSettled(keyValueClient(survivor).get("new", { consistency: "stale" })),
  ).toBeNull();
  expect(await world.runUntilSettled(keyValueClient(others[0] as Node).get("old"))).toBeNull();
  expect(observed.warnings.join("\n")).toMatch(/some were bootstrapped again/);
});

describe("a node that was bootstrapped as a separate cluster", () => {
  it("cannot be added to another cluster of the same name, and the mismatch is logged", async () => {
    const observed = createRecordingLogger();
    const cluster = await startCluster(303, keyValueStore, {}, () => ({ logger: observed.logger }));
    const { world, leader } = cluster;
    const own = { id: 4, address: "n4:7000" };
    const { node, store } = createJoiningNode(cluster, 4, { join: false });
    await world.runUntilSettled(node.start());
    await world.runUntil(() => node.isLeader);
    await world.runUntilSettled(keyValueClient(node).put("whose", bytes("mine")));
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

it("stops a learner that restarts without its data directory", async () => {
  const cluster = await startCluster(307);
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
    members: [{ id: 4, address: "n4:7000" }],
  });
  await world.runUntilSettled(rejoined.start());
  await world.runUntil(() => events.some(({ type }) => type === "stopped"));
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
  const cluster = await startCluster(304);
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
