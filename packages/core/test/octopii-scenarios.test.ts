/**
 * What Octopii's tests do to a cluster, at their numbers and above: simple_smoke, openraft_*,
 * raft_cluster, read_index, wal_persistence and others.
 */
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { type Counter, counter, counterClient, keyValueClient, type Node } from "../src/index.js";
import { start, text } from "./support/cluster.js";
import { RestlessCluster } from "./support/restless-cluster.js";

beforeAll(() => prepareWalrus());

/** Every member that runs holds what was acknowledged, and nothing else. */
async function expectEverythingEverywhere(cluster: RestlessCluster): Promise<void> {
  await cluster.settle();
  for (const { id } of cluster.nodes) expect(cluster.contents(id)).toEqual(cluster.acknowledged);
}

describe("a cluster, as Octopii tests it", () => {
  it.each([1, 2, 3, 4, 5, 7])(
    "of %i: elects, replicates, and answers on every member",
    async (size) => {
      const cluster = await RestlessCluster.open(200 + size, size);
      await cluster.write(20);
      await expectEverythingEverywhere(cluster);
      for (const node of cluster.nodes)
        expect(text(await cluster.run(keyValueClient(node).get("key 7")))).toBe("value of key 7");
    },
  );

  it("reads its own writes, 20 times, on a member that did not take them", async () => {
    const cluster = await RestlessCluster.open(210, 3);
    const [first, second] = cluster.nodes as [Node, Node];
    for (let i = 0; i < 20; i++) {
      await cluster.run(keyValueClient(first).put("k", new Uint8Array([i])));
      expect(await cluster.run(keyValueClient(second).get("k"))).toEqual(new Uint8Array([i]));
    }
  });

  it("takes 200 writes at once, every one of them, and ten of 200 kB", async () => {
    const cluster = await RestlessCluster.open(211, 3);
    await cluster.writeAtOnce(200);
    await cluster.writeAtOnce(10, (key) => key.padEnd(200_000, "."));
    expect(cluster.acknowledged.size).toBe(210);
    await expectEverythingEverywhere(cluster);
  });

  it("brings a learner up under load: 200 writes before it, 200 while it catches up, 20 when it votes", async () => {
    const cluster = await RestlessCluster.open(212, 3);
    await cluster.write(200);
    const leader = await cluster.leader();
    const address = await cluster.join(4);
    const added = leader.addLearner(4, address);
    await cluster.write(200);
    await cluster.run(added);
    await cluster.run(leader.promote(4));
    await cluster.write(20);
    await expectEverythingEverywhere(cluster);
    expect(cluster.contents(4).size).toBe(420);
    expect(leader.membership().find(({ id }) => id === 4)).toMatchObject({ membership: "voter" });
  });

  it("sends a snapshot to a member that was away for 400 writes, and all of its values are right", async () => {
    const cluster = await RestlessCluster.open(213, 3, {
      snapshotThreshold: 50,
      trailingEntries: 10,
    });
    const leader = await cluster.leader();
    const away = cluster.nodes.find((node) => node !== leader) as Node;
    cluster.crash(away.id);
    await cluster.write(400);
    expect(leader.status().compactedIndex).toBeGreaterThan(300);
    await cluster.restart(away.id);
    await expectEverythingEverywhere(cluster);
    // What it holds came by a snapshot: the log before it was gone.
    expect(cluster.node(away.id).status().compactedIndex).toBeGreaterThan(300);
  });

  it("goes on without its leader, which comes back: 100 writes before the crash, 20 after it", async () => {
    const cluster = await RestlessCluster.open(214, 3);
    await cluster.write(100);
    const lost = (await cluster.leader()).id;
    cluster.crash(lost);
    await cluster.write(20);
    expect((await cluster.leader()).id).not.toBe(lost);
    await cluster.restart(lost);
    await expectEverythingEverywhere(cluster);
    expect(cluster.contents(lost).size).toBe(120);
  });

  it("loses several members at once: a minority is not missed, a majority stops it, and nothing is lost", async () => {
    const cluster = await RestlessCluster.open(215, 5);
    await cluster.write(50);
    cluster.crash(1, 2);
    await cluster.write(50);
    cluster.crash(3);
    const [survivor] = cluster.nodes as [Node];
    const refused = keyValueClient(survivor).put("nobody agrees", new Uint8Array(1), {
      timeoutMs: 3_000,
    });
    await expect(cluster.run(refused)).rejects.toMatchObject({
      code: expect.stringMatching(/^OCTOPII_CORE_(TIMEOUT|UNAVAILABLE)$/),
    });
    cluster.crash(4, 5);
    await cluster.restart(1, 2, 3, 4, 5);
    await cluster.write(10);
    await cluster.settle();
    for (const { id } of cluster.nodes) {
      const contents = new Map(cluster.contents(id));
      // Its outcome was unknown, so it may be there.
      contents.delete("nobody agrees");
      expect(contents).toEqual(cluster.acknowledged);
    }
  });

  it("hands leadership to each member in turn, from the first election on, with 50 writes under each", async () => {
    const cluster = await RestlessCluster.open(216, 3);
    for (const id of [1, 2, 3, 1]) {
      const leader = await cluster.leader();
      if (leader.id !== id) await cluster.run(leader.transferLeadership(id));
      expect((await cluster.leader()).id).toBe(id);
      await cluster.write(50);
    }
    await expectEverythingEverywhere(cluster);
  });

  it("settles on one leader when all campaign at once, ten times over", async () => {
    const cluster = await RestlessCluster.open(217, 3);
    let term = 0;
    for (let round = 0; round < 10; round++) {
      for (const node of cluster.nodes) node.campaign();
      await cluster.write(5);
      const leader = await cluster.leader();
      expect(leader.status().term).toBeGreaterThanOrEqual(term);
      term = leader.status().term;
    }
    expect(term).toBeGreaterThan(2);
    await expectEverythingEverywhere(cluster);
  });

  it("lets two of five go, one after the other, and works on with the rest", async () => {
    const cluster = await RestlessCluster.open(218, 5);
    await cluster.write(20);
    for (let i = 0; i < 2; i++) {
      const leader = await cluster.leader();
      const gone = cluster.nodes.find((node) => node !== leader) as Node;
      await cluster.run(leader.remove(gone.id));
      expect(leader.membership().map(({ id }) => id)).not.toContain(gone.id);
      cluster.crash(gone.id);
    }
    await cluster.write(20);
    await expectEverythingEverywhere(cluster);
  });

  it("keeps 40 and then 10 keys over power cuts, alone", async () => {
    const cluster = await RestlessCluster.open(219, 1);
    for (const count of [2, 38, 10]) {
      await cluster.write(count);
      cluster.crash(1);
      await cluster.restart(1);
      await expectEverythingEverywhere(cluster);
    }
    expect(cluster.acknowledged.size).toBe(50);
  });
});

it("a counter has counted all of 8 tasks × 50, on every member", async () => {
  const counters: Counter[] = [];
  const { world, nodes } = await start(220, () => {
    const made = counter();
    counters.push(made);
    return made;
  });
  const count = async (task: number): Promise<void> => {
    const client = counterClient(nodes[task % 3] as Node);
    for (let i = 0; i < 50; i++) await client.add(1);
  };
  await world.runUntilSettled(Promise.all(Array.from({ length: 8 }, (_, task) => count(task))));
  expect(await world.runUntilSettled(counterClient(nodes[0] as Node).value())).toBe(400);
  await world.runUntil(() => counters.every(({ value }) => value === 400));
});
