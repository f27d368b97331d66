import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { keyValueClient, keyValueStore, type NodeEvent } from "../../src/index.ts";
import { bytes, text } from "../support/nodes.ts";

/**
 * Starts three nodes. The leader and `damaged` commit `count` keys while `lagging` is down. Then
 * the disk of `damaged` reverts to before those writes, and the node restarts.
 */
async function loseCommittedWrites(seed: number, count: number) {
  const options = { snapshotThreshold: 20, trailingEntries: 2 };
  const cluster = await startCluster(keyValueStore, { seed, options });
  const { world } = cluster;
  const members = cluster.nodes.map(({ id }) => ({
    events: cluster.events[id - 1] as NodeEvent[],
    get process() {
      return cluster.getProcess(id);
    },
    get node() {
      return cluster.node(id);
    },
    restart: () => cluster.start(id),
  }));
  await world.runUntil(() => members.every(({ node }) => node.status().appliedIndex > 0));
  const leader = members.find(({ node }) => node.isLeader) ?? expect.fail("no leader");
  const [damaged, lagging] = members.filter((member) => member !== leader);
  if (damaged === undefined || lagging === undefined) throw new Error("too few followers");
  await world.runFor(100);
  const backup = damaged.process.disk.durableImage();
  lagging.process.crash();
  const keys = Array.from({ length: count }, (_, i) => `key ${i}`);
  for (const key of keys)
    await world.runUntilSettled(keyValueClient(leader.node).put(key, bytes(key)));
  await world.runFor(50);
  damaged.process.crash();
  damaged.process.disk.restore(backup);
  await damaged.restart();
  return { world, members, leader, damaged, lagging, keys };
}

describe("a follower whose disk lost committed entries", () => {
  // With 40 keys the leader has compacted its log, so the repair needs a snapshot.
  it.each([1, 2, 3, 4, 5, 6].map((seed) => [seed, seed % 2 === 0 ? 40 : 5]))(
    "loses no write when the leader restarts (seed %i, %i keys)",
    async (seed, count) => {
      const { world, members, leader, damaged, lagging, keys } = await loseCommittedWrites(
        seed,
        count,
      );
      await world.runUntil(() => damaged.node.status().isRecovering);
      await world.runFor(20);
      leader.process.crash();
      damaged.process.crash();
      await damaged.restart();
      await lagging.restart();
      await world.runFor(5_000);
      expect([damaged.node.leader, lagging.node.leader]).toEqual([null, null]);
      const stale = keyValueClient(damaged.node).get("key 0", {
        consistency: "stale",
        timeoutMs: 100,
      });
      await expect(world.runUntilSettled(stale)).rejects.toThrow("recovering from data loss");

      await leader.restart();
      await world.runUntil(() => damaged.events.some(({ type }) => type === "recovered"));
      for (const { node } of members)
        for (const key of keys)
          expect(text(await world.runUntilSettled(keyValueClient(node).get(key)))).toBe(key);

      leader.process.crash();
      await world.runUntil(() => damaged.node.isLeader || lagging.node.isLeader);
      await world.runUntilSettled(keyValueClient(damaged.node).put("after", bytes("after")));
    },
  );
});

describe("a node whose committed log contradicts the leader's", () => {
  it("raises an alarm and serves nothing, also after a restart", async () => {
    const { world, leader: old, damaged, lagging } = await loseCommittedWrites(1, 5);
    // The loss goes unnoticed, because the only node that knows of it is down.
    old.process.crash();
    await lagging.restart();
    await world.runUntil(() => damaged.node.isLeader || lagging.node.isLeader);
    await world.runUntilSettled(keyValueClient(damaged.node).put("other", bytes("other")));
    await old.restart();
    await world.runUntil(() => old.events.some(({ type }) => type === "alarm"));
    await world.runFor(100);
    for (const _ of ["before the restart", "after the restart"]) {
      expect(old.node.status().alarms).toMatchObject([{ type: "logDiverged" }]);
      const client = keyValueClient(old.node);
      for (const call of [
        () => client.get("key 0", { consistency: "stale", timeoutMs: 100 }),
        () => client.get("key 0", { timeoutMs: 100 }),
        () => client.put("key 0", bytes("new"), { timeoutMs: 100 }),
      ])
        await expect(world.runUntilSettled<unknown>(call())).rejects.toThrow("replace the node");
      old.process.crash();
      await old.restart();
    }
  });
});
