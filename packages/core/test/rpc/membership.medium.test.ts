import {
  createCluster,
  members,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import {
  bytes,
  createIdentity,
  createJoiningNode,
  createTestNode,
  text,
} from "../support/nodes.ts";

const snapshots = { snapshotThreshold: 5, trailingEntries: 2 };

async function fill({ world, leader }: TestCluster, from: number, to: number): Promise<void> {
  for (let i = from; i < to; i++)
    await world.runUntilSettled(keyValueClient(leader()).put(`k${i}`, bytes(`v${i}`)));
}

const listRoles = (node: Node): string[] =>
  node.status().members.map(({ id, membership }) => `${id} ${membership}`);

describe("membership", () => {
  it("adds a voter from a snapshot, makes it leader and removes an initial member", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 40, options: snapshots });
    const { world, nodes, leader } = cluster;
    await fill(cluster, 0, 20);
    expect(leader().status()).toMatchObject({ compactedIndex: expect.any(Number) });
    expect(leader().status().compactedIndex).toBeGreaterThan(5);
    const { node: joiningNode, store } = createJoiningNode(cluster, 4, snapshots);
    await world.runUntilSettled(joiningNode.start());
    expect(joiningNode.status().members).toEqual([]);
    await world.runUntilSettled(leader().addVoter(4, "n4:7000"));
    expect(listRoles(leader())).toEqual(["1 voter", "2 voter", "3 voter", "4 voter"]);
    await world.runUntil(() => store.size === 20 && listRoles(joiningNode).includes("4 voter"));
    // The new member has learned the addresses of the initial members, so it can lead.
    await world.runUntilSettled(leader().transferLeadership(4));
    expect(joiningNode.status().role).toBe("leader");
    await world.runUntilSettled(joiningNode.remove(1));
    expect(listRoles(joiningNode)).toEqual(["2 voter", "3 voter", "4 voter"]);
    await world.runUntilSettled(keyValueClient(joiningNode).put("after", bytes("1")));
    const stays = nodes.find(({ id }) => id === 2) as Node;
    expect(text(await world.runUntilSettled(keyValueClient(stays).get("after")))).toBe("1");
  });

  it("replaces a dead member in one call", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 41, options: snapshots });
    const { world, leader } = cluster;
    await fill(cluster, 0, 8);
    const dead = members.find(({ id }) => id !== leader().id)?.id ?? 0;
    world.process(`n${dead}`).crash();
    const { node: joiningNode } = createJoiningNode(cluster, 5, snapshots);
    await world.runUntilSettled(joiningNode.start());
    await world.runUntilSettled(leader().replaceMember(dead, 5, "n5:7000"));
    expect(
      leader()
        .status()
        .members.map(({ id }) => id),
    ).toEqual([1, 2, 3, 5].filter((id) => id !== dead));
    await world.runUntilSettled(keyValueClient(leader()).put("k", bytes("v")));
  });

  it("fails proposals on a removed member with NOT_MEMBER", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 43, options: snapshots });
    const { world, nodes, leader } = cluster;
    const removed = nodes.find((node) => node !== leader()) as Node;
    // Wait until all members are in contact, or the removal could be rejected as unsafe.
    await world.runFor(500);
    await world.runUntilSettled(leader().remove(removed.id));
    // Before the pause the node is unaware of its removal. Afterwards it knows, and has no leader.
    for (const pauseMs of [0, 1_000]) {
      await world.runFor(pauseMs);
      const late = keyValueClient(removed).put("late", bytes("1"), { timeoutMs: 3_000 });
      await expect(world.runUntilSettled(late)).rejects.toMatchObject({
        code: "OCTOPII_NOT_MEMBER",
        outcome: "failed",
      });
    }
    expect(await world.runUntilSettled(keyValueClient(leader()).get("late"))).toBeNull();
  });

  it("rejects a change that would leave no quorum", async () => {
    const { world, leader } = await startCluster(keyValueStore, { seed: 42, options: snapshots });
    const gone = members.find(({ id }) => id !== leader().id)?.id ?? 0;
    const stays = members.find(({ id }) => id !== leader().id && id !== gone)?.id ?? 0;
    world.process(`n${gone}`).crash();
    await world.runFor(5_000);
    // Two voters would remain, and one of them is down.
    const change = leader().remove(stays);
    await expect(world.runUntilSettled(change)).rejects.toMatchObject({
      code: "OCTOPII_CORE_CHANGE_REJECTED",
      outcome: "failed",
    });
  });
});

describe("a change just after a crash", () => {
  it.each(["remove", "demote"] as const)("is rejected and writes continue: %s", async (method) => {
    const { world, leader } = await startCluster(keyValueStore, { seed: 45, options: snapshots });
    const [dead = 0, healthy = 0] = [1, 2, 3].filter((id) => id !== leader().id);
    await world.runFor(500);
    const roles = listRoles(leader());
    world.process(`n${dead}`).crash();
    await expect(world.runUntilSettled(leader()[method](healthy))).rejects.toMatchObject({
      code: "OCTOPII_CORE_CHANGE_REJECTED",
      outcome: "failed",
    });
    expect(listRoles(leader())).toEqual(roles);
    await world.runUntilSettled(keyValueClient(leader()).put("k", bytes("v")));
  });
});

describe("a wiped node", () => {
  it("does not blame a leader that joined after the bootstrap", async () => {
    const cluster = createCluster(keyValueStore);
    const { world } = cluster;
    await cluster.start(1, 2, 3);
    await cluster.join(4);
    await world.runUntilSettled((await cluster.elect()).transferLeadership(4));
    cluster.wipe(3);
    await cluster.start(3);
    const peer = createIdentity(4).identity;
    expect(() => cluster.node(3).checkPermission(peer, "internal")).toThrow("has not caught up");
    await world.runUntil(() => cluster.node(3).membership().length === 4);
    await world.runFor(3_000);
    cluster.node(3).checkPermission(peer, "internal");
    expect(cluster.logs.filter((line) => /handler failed|members add/.test(line))).toEqual([]);
  });
});

describe("snapshots", () => {
  it("restores a member that missed compacted entries, and again after a restart", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 43, options: snapshots });
    const { world, leader, nodes } = cluster;
    const away = nodes.find(({ id }) => id !== leader().id) as Node;
    const process = world.process(`n${away.id}`);
    process.crash();
    await fill(cluster, 0, 30);
    const store = keyValueStore();
    const back = createTestNode(process.restart(), away.id, store, [], snapshots);
    await world.runUntilSettled(back.start());
    await world.runUntil(() => store.size === 30);
    await world.runUntil(() => back.status().snapshotIndex > 21);
    expect(back.status().compactedIndex).toBeGreaterThanOrEqual(10);
    // Restart it, so that it restores from its own snapshot and log.
    await world.runUntilSettled(back.close());
    world.process(`n${away.id}`).kill();
    const again = keyValueStore();
    const restarted = createTestNode(
      world.process(`n${away.id}`).restart(),
      away.id,
      again,
      [],
      snapshots,
    );
    await world.runUntilSettled(restarted.start());
    expect(again.size).toBeGreaterThan(20);
    await world.runUntil(() => again.size === 30);
  });

  it("takes a snapshot on demand", async () => {
    const cluster = await startCluster(keyValueStore, {
      seed: 44,
      options: { snapshotThreshold: 0, snapshotBytes: 0, trailingEntries: 0 },
    });
    const { world, leader } = cluster;
    await fill(cluster, 0, 10);
    expect(leader().status().snapshotIndex).toBe(1);
    const index = await world.runUntilSettled(leader().snapshot());
    expect(index).toBe(leader().status().appliedIndex);
    await world.runUntil(() => leader().status().compactedIndex === index);
  });
});
