import { getAddress, listForJoin, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { describe, expect, it } from "vitest";
import { keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import { type Counter, counter, counterClient } from "../support/counter.ts";
import { text } from "../support/nodes.ts";

/** Expects every running member to hold exactly the acknowledged writes. */
async function expectConverged(cluster: ReturnType<typeof withWrites>): Promise<void> {
  await cluster.waitForApplied();
  for (const { id } of cluster.nodes) expect(cluster.contents(id)).toEqual(cluster.acknowledged);
}

describe("Octopii's cluster scenarios", () => {
  it.each([1, 2, 3, 4, 5, 7])(
    "elects a leader, replicates and serves reads in a cluster of %i",
    async (size) => {
      const cluster = withWrites(await startCluster(keyValueStore, { seed: 200 + size, size }));
      await cluster.writeWithRetries(20);
      await expectConverged(cluster);
      for (const node of cluster.nodes)
        expect(text(await cluster.run(keyValueClient(node).get("key 7")))).toBe("value of key 7");
    },
  );

  it("reads each of 20 writes back on another member", async () => {
    const cluster = withWrites(await startCluster(keyValueStore, { seed: 210 }));
    const [first, second] = cluster.nodes as [Node, Node];
    for (let i = 0; i < 20; i++) {
      await cluster.run(keyValueClient(first).put("k", new Uint8Array([i])));
      expect(await cluster.run(keyValueClient(second).get("k"))).toEqual(new Uint8Array([i]));
    }
  });

  it("accepts 200 concurrent writes and ten of 200 kB", async () => {
    const cluster = withWrites(await startCluster(keyValueStore, { seed: 211 }));
    await cluster.writeConcurrently(200);
    await cluster.writeConcurrently(10, (key) => key.padEnd(200_000, "."));
    expect(cluster.acknowledged.size).toBe(210);
    await expectConverged(cluster);
  });

  it("adds and promotes a learner under write load", async () => {
    const cluster = withWrites(await startCluster(keyValueStore, { seed: 212 }));
    await cluster.writeWithRetries(200);
    const leader = await cluster.agreeOnLeader();
    const address = getAddress(4);
    await cluster.startNode(4, { options: { join: true, members: listForJoin(4, address) } });
    const added = leader.addLearner(4, address);
    await cluster.writeWithRetries(200);
    await cluster.run(added);
    await cluster.run(leader.promote(4));
    await cluster.writeWithRetries(20);
    await expectConverged(cluster);
    expect(cluster.contents(4).size).toBe(420);
    expect(leader.membership().find(({ id }) => id === 4)).toMatchObject({ membership: "voter" });
  });

  it("sends a snapshot to a member that missed 400 writes", async () => {
    const cluster = withWrites(
      await startCluster(keyValueStore, {
        seed: 213,
        options: { snapshotThreshold: 50, trailingEntries: 10 },
      }),
    );
    const leader = await cluster.agreeOnLeader();
    const away = cluster.nodes.find((node) => node !== leader) as Node;
    cluster.crash(away.id);
    await cluster.writeWithRetries(400);
    expect(leader.status().compactedIndex).toBeGreaterThan(300);
    await cluster.start(away.id);
    await expectConverged(cluster);
    // The node must have received a snapshot, because the earlier entries were compacted.
    expect(cluster.node(away.id).status().compactedIndex).toBeGreaterThan(300);
  });

  it("continues after a leader crash, and the old leader catches up", async () => {
    const cluster = withWrites(await startCluster(keyValueStore, { seed: 214 }));
    await cluster.writeWithRetries(100);
    const lost = (await cluster.agreeOnLeader()).id;
    cluster.crash(lost);
    await cluster.writeWithRetries(20);
    expect((await cluster.agreeOnLeader()).id).not.toBe(lost);
    await cluster.start(lost);
    await expectConverged(cluster);
    expect(cluster.contents(lost).size).toBe(120);
  });

  it("tolerates losing a minority, stops without a majority, and loses no write", async () => {
    const cluster = withWrites(await startCluster(keyValueStore, { seed: 215, size: 5 }));
    await cluster.writeWithRetries(50);
    cluster.crash(1, 2);
    await cluster.writeWithRetries(50);
    cluster.crash(3);
    const [survivor] = cluster.nodes as [Node];
    const rejected = keyValueClient(survivor).put("no quorum", new Uint8Array(1), {
      timeoutMs: 3_000,
    });
    await expect(cluster.run(rejected)).rejects.toMatchObject({
      code: expect.stringMatching(/^OCTOPII_(TIMEOUT|UNAVAILABLE)$/),
    });
    cluster.crash(4, 5);
    await cluster.start(1, 2, 3, 4, 5);
    await cluster.writeWithRetries(10);
    await cluster.waitForApplied();
    for (const { id } of cluster.nodes) {
      const contents = new Map(cluster.contents(id));
      // This write had an unknown outcome, so it may be present.
      contents.delete("no quorum");
      expect(contents).toEqual(cluster.acknowledged);
    }
  });

  it("transfers leadership to each member in turn, with 50 writes per leader", async () => {
    const cluster = withWrites(await startCluster(keyValueStore, { seed: 216 }));
    for (const id of [1, 2, 3, 1]) {
      const leader = await cluster.agreeOnLeader();
      if (leader.id !== id) await cluster.run(leader.transferLeadership(id));
      expect((await cluster.agreeOnLeader()).id).toBe(id);
      await cluster.writeWithRetries(50);
    }
    await expectConverged(cluster);
  });

  it("elects one leader in each of ten rounds of simultaneous campaigns", async () => {
    const cluster = withWrites(await startCluster(keyValueStore, { seed: 217 }));
    let term = 0;
    for (let round = 0; round < 10; round++) {
      for (const node of cluster.nodes) node.campaign();
      await cluster.writeWithRetries(5);
      const leader = await cluster.agreeOnLeader();
      expect(leader.status().term).toBeGreaterThanOrEqual(term);
      term = leader.status().term;
    }
    expect(term).toBeGreaterThan(2);
    await expectConverged(cluster);
  });

  it("removes two of five members one after the other and continues", async () => {
    const cluster = withWrites(await startCluster(keyValueStore, { seed: 218, size: 5 }));
    await cluster.writeWithRetries(20);
    for (let i = 0; i < 2; i++) {
      const leader = await cluster.agreeOnLeader();
      const gone = cluster.nodes.find((node) => node !== leader) as Node;
      await cluster.run(leader.remove(gone.id));
      expect(leader.membership().map(({ id }) => id)).not.toContain(gone.id);
      cluster.crash(gone.id);
    }
    await cluster.writeWithRetries(20);
    await expectConverged(cluster);
  });

  it("keeps 50 keys across power failures on a single node", async () => {
    const cluster = withWrites(await startCluster(keyValueStore, { seed: 219, size: 1 }));
    for (const count of [2, 38, 10]) {
      await cluster.writeWithRetries(count);
      cluster.crash(1);
      await cluster.start(1);
      await expectConverged(cluster);
    }
    expect(cluster.acknowledged.size).toBe(50);
  });
});

it("counts 50 increments from each of 8 concurrent tasks on every member", async () => {
  const counters: Counter[] = [];
  const { world, nodes } = await startCluster(
    () => {
      const made = counter();
      counters.push(made);
      return made;
    },
    { seed: 220 },
  );
  const count = async (task: number): Promise<void> => {
    const client = counterClient(nodes[task % 3] as Node);
    for (let i = 0; i < 50; i++) await client.add(1);
  };
  await world.runUntilSettled(Promise.all(Array.from({ length: 8 }, (_, task) => count(task))));
  expect(await world.runUntilSettled(counterClient(nodes[0] as Node).value())).toBe(400);
  await world.runUntil(() => counters.every(({ value }) => value === 400));
});
