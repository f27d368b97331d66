import { createSimulation } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { keyValueClient, keyValueStore, type Node, type NodeEvent } from "../src/index.js";
import {
  bytes,
  identityOf,
  joining,
  listening,
  members,
  nodeIn,
  start,
  text,
} from "./support/cluster.js";

beforeAll(() => prepareWalrus());

describe("a voter that comes without its data directory", () => {
  it.each(["a founder", "a member that had joined"])(
    "stops and says what to do, and no acknowledged write is lost by its vote: %s",
    async (who) => {
      const cluster = await start(301);
      const { world } = cluster;
      const join = { join: "n1:7000", members: [{ id: 4, address: "n4:7000" }] };
      if (who !== "a founder") {
        const { node } = joining(cluster, 4, join);
        await world.runUntilSettled(node.start());
        await world.runUntilSettled(node.promote(4));
        // Three voters again.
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
      const forgetful =
        who === "a founder" ? (voters().find((node) => node !== leader) as Node).id : 4;
      const behind = (voters().find(({ id }) => id !== leader.id && id !== forgetful) as Node).id;
      world.process(`n${behind}`).crash();
      await world.runUntilSettled(keyValueClient(leader).put("k", bytes("acknowledged")));
      const process = world.process(`n${forgetful}`);
      process.crash();
      process.disk.restore(new Map());
      const events: NodeEvent[] = [];
      const again = nodeIn(
        process.restart(),
        forgetful,
        keyValueStore(),
        events,
        forgetful === 4 ? join : {},
      );
      await world.runUntilSettled(again.start());
      const restart = async (id: number): Promise<Node> => {
        const node = nodeIn(world.process(`n${id}`).restart(), id, keyValueStore());
        await world.runUntilSettled(node.start());
        return node;
      };
      // Whoever lacks the write would lead with the other's vote.
      world.process(`n${leader.id}`).crash();
      const lagging = await restart(behind);
      await world.runFor(5_000);
      expect([lagging.leader, again.leader]).toEqual([null, null]);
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

  it("may come again once it was removed, under its old id", async () => {
    const cluster = await start(302);
    const { world, leader, follower } = cluster;
    const { id } = follower();
    const process = world.process(`n${id}`);
    process.crash();
    process.disk.restore(new Map());
    await world.runUntilSettled(keyValueClient(leader()).put("k", bytes("v")));
    await world.runUntilSettled(leader().remove(id));
    const address = `n${id}:7000`;
    const node = nodeIn(process.restart(), id, keyValueStore(), [], {
      join: `n${leader().id}:7000`,
      members: [{ id, address }],
    });
    await world.runUntilSettled(node.start());
    await world.runUntilSettled(leader().addVoter(id, address));
    expect(text(await world.runUntilSettled(keyValueClient(node).get("k")))).toBe("v");
  });
});

describe("a member that was removed, and came again under its id with a new disk", () => {
  it("is known again by one that was away all the while, though it has a vote by then", async () => {
    const cluster = await start(305);
    const { world, leader, nodes } = cluster;
    const [away, again] = nodes.filter((node) => node !== leader()).map(({ id }) => id) as [
      number,
      number,
    ];
    await world.runUntilSettled(joining(cluster, 4).node.start());
    await world.runUntilSettled(leader().addVoter(4, "n4:7000"));
    world.process(`n${away}`).crash();
    const address = `n${again}:7000`;
    await world.runUntilSettled(leader().remove(again));
    const process = world.process(`n${again}`);
    process.crash();
    process.disk.restore(new Map());
    const events: NodeEvent[] = [];
    const join = { join: `n${leader().id}:7000`, members: [{ id: again, address }] };
    const node = nodeIn(process.restart(), again, keyValueStore(), events, join);
    await world.runUntilSettled(node.start());
    await world.runUntilSettled(leader().addVoter(again, address));
    const back = nodeIn(world.process(`n${away}`).restart(), away, keyValueStore());
    await world.runUntilSettled(back.start());
    await world.runFor(3_000);
    expect(events.filter(({ type }) => type === "stopped")).toEqual([]);
    world.process(`n${leader().id}`).crash();
    await world.runUntil(() => node.isLeader || back.isLeader);
  });
});

it("whoever kept its directory has nothing to do with members that have begun anew without theirs, and says so", async () => {
  const heard = listening();
  const cluster = await start(306, keyValueStore, {}, () => ({ logger: heard.logger }));
  const { world, nodes } = cluster;
  await world.runUntilSettled(keyValueClient(cluster.leader()).put("old", bytes("1")));
  await world.runFor(1_000);
  for (const { id } of nodes) world.process(`n${id}`).crash();
  for (const id of [2, 3]) world.process(`n${id}`).disk.restore(new Map());
  const again = [1, 2, 3].map((id) =>
    nodeIn(
      world.process(`n${id}`).restart(),
      id,
      keyValueStore(),
      [],
      {},
      { logger: heard.logger },
    ),
  );
  await world.runUntilSettled(Promise.all(again.map((node) => node.start())));
  const [survivor, ...others] = again as [Node, Node, Node];
  await world.runUntil(() => others.some((node) => node.isLeader));
  await world.runUntilSettled(keyValueClient(others[0] as Node).put("new", bytes("2")));
  await world.runFor(10_000);
  expect(survivor.leader).toBeNull();
  expect(
    await world.runUntilSettled(keyValueClient(survivor).get("new", { consistency: "stale" })),
  ).toBeNull();
  expect(await world.runUntilSettled(keyValueClient(others[0] as Node).get("old"))).toBeNull();
  expect(heard.warnings.join("\n")).toMatch(/some were bootstrapped again/);
});

describe("a node that was set up as a cluster of its own", () => {
  it("is not taken for a member of another cluster of that name: it hears nothing of it, and both say why", async () => {
    const heard = listening();
    const cluster = await start(303, keyValueStore, {}, () => ({ logger: heard.logger }));
    const { world, leader } = cluster;
    const own = { id: 4, address: "n4:7000" };
    const { node, store } = joining(cluster, 4, { join: false });
    await world.runUntilSettled(node.start());
    await world.runUntil(() => node.isLeader);
    await world.runUntilSettled(keyValueClient(node).put("whose", bytes("mine")));
    await world.runUntilSettled(leader().addLearner(4, own.address));
    await world.runUntilSettled(keyValueClient(leader()).put("whose", bytes("ours")));
    await world.runFor(5_000);
    expect(node.status()).toMatchObject({ role: "leader", members: [{ id: 4 }] });
    expect(text(store.entries()[0]?.[1] ?? null)).toBe("mine");
    expect(heard.warnings.join("\n")).toMatch(/cluster ID mismatch.* needs the join option/);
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

it("a learner that comes without its data directory is refused as well: its leader would send it nothing", async () => {
  const cluster = await start(307);
  const { world, leader } = cluster;
  await world.runUntilSettled(joining(cluster, 4).node.start());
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
  const again = nodeIn(process.restart(), 4, keyValueStore(), events, {
    join: true,
    members: [{ id: 4, address: "n4:7000" }],
  });
  await world.runUntilSettled(again.start());
  await world.runUntil(() => events.some(({ type }) => type === "stopped"));
});

it("a founder whose members were wrong at its first start is one of the others once they are right, with the directory that it has", async () => {
  const world = createSimulation({ seed: 308 });
  const alone = nodeIn(world.process("n1", identityOf(1)), 1, keyValueStore(), [], {
    members: members.slice(0, 2),
  });
  await world.runUntilSettled(alone.start());
  await world.runFor(1_000);
  await world.runUntilSettled(alone.close());
  world.process("n1").kill();
  const processes = [
    world.process("n1").restart(),
    ...[2, 3].map((id) => world.process(`n${id}`, identityOf(id))),
  ];
  const nodes = processes.map((process, at) => nodeIn(process, at + 1, keyValueStore()));
  await world.runUntilSettled(Promise.all(nodes.map((node) => node.start())));
  await world.runUntilSettled(keyValueClient(nodes[0] as Node).put("k", bytes("v")));
});

it("founders are known by their ids, wherever they live by now", async () => {
  const cluster = await start(304);
  const { world, follower } = cluster;
  const { id } = follower();
  await world.runUntilSettled(follower().close());
  const process = world.process(`n${id}`);
  process.kill();
  const reordered = [...members].reverse();
  const node = nodeIn(process.restart(), id, keyValueStore(), [], { members: reordered });
  await world.runUntilSettled(node.start());
  await world.runUntilSettled(keyValueClient(node).put("k", bytes("v")));
});
