import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import type { NodeOptions, StateMachine } from "../../src/index.ts";
import { bytes } from "../support/nodes.ts";
import { getOutcome } from "../support/promises.ts";

/** Starts three voters. The returned sets name the nodes on which each fault occurs. */
async function start(options: Partial<NodeOptions> = {}) {
  const [halting, failing, slow] = [new Set<number>(), new Set<number>(), new Set<number>()];
  const create = (id: number): StateMachine => ({
    apply() {
      if (halting.delete(id)) throw new Error("SQLITE_FULL");
      return bytes("ok");
    },
    query: () => bytes("ok"),
    async snapshot() {
      if (failing.has(id)) throw new Error("ENOSPC");
      if (slow.has(id)) await cluster.sleep(15_000);
      return [bytes("state")];
    },
    async restore(chunks) {
      for await (const _ of chunks);
    },
  });
  const cluster = createCluster(() => create(0), {
    options,
    dependencies: (id) => ({ stateMachine: create(id) }),
  });
  await cluster.start();
  const leader = await cluster.elect();
  const nodes = [1, 2, 3].map((id) => cluster.node(id));
  const write = () => cluster.run(getOutcome(leader.propose(bytes("add"))));
  const listAlarms = () => leader.status().alarms.map(({ type }) => type);
  await write();
  await cluster.world.runFor(500);
  return { ...cluster, leader, nodes, halting, failing, slow, write, listAlarms };
}

it("hands over if only the leader halts, and the others keep serving", async () => {
  const { leader, nodes, halting, write, listAlarms, world, run } = await start();
  halting.add(leader.id);
  await write();
  await world.runFor(2_000);
  expect([leader.isLeader, listAlarms()]).toEqual([false, ["halted"]]);
  for (const node of nodes) if (node !== leader) await run(node.propose(bytes("add")));
});

it("keeps leading if every voter halts, until the entry is skipped", async () => {
  const { leader, halting, write, listAlarms, world, run } = await start();
  const { term } = leader.status();
  for (const id of [1, 2, 3]) halting.add(id);
  await write();
  await world.runFor(10_000);
  expect(leader.status()).toMatchObject({ role: "leader", term });
  await run(leader.skipEntry(leader.status().halted?.index ?? 0));
  expect(listAlarms()).toEqual([]);
});

it("hands over during a slow capture, which finishes", async () => {
  const { leader, slow, listAlarms, world } = await start();
  slow.add(leader.id);
  void getOutcome(leader.snapshot());
  await world.runFor(1_500);
  expect([leader.isLeader, listAlarms()]).toEqual([false, ["snapshotSlow"]]);
  await world.runFor(15_000);
  expect(leader.status().snapshotIndex).toBeGreaterThan(1);
  expect(listAlarms()).toEqual([]);
});

it("hands over after a failed snapshot only to a voter whose snapshots work", async () => {
  const { leader, nodes, failing, listAlarms, world, run } = await start();
  const { term } = leader.status();
  for (const id of [1, 2, 3]) failing.add(id);
  const followers = nodes.filter((node) => node !== leader);
  for (const node of [...followers, leader]) await run(getOutcome(node.snapshot()));
  await world.runFor(40_000);
  expect([leader.status().term, listAlarms()]).toEqual([term, ["snapshotFailed"]]);
  failing.delete(followers[0]?.id ?? 0);
  await world.runFor(30_000);
  expect(followers[0]?.status()).toMatchObject({ role: "leader", term: term + 1, alarms: [] });
});

it("takes the voters' snapshots at different entries", async () => {
  const { nodes, write, world } = await start({ snapshotThreshold: 30 });
  for (let count = 0; count < 50; count++) await write();
  await world.runFor(500);
  expect(nodes.map((node) => Math.round(node.status().snapshotIndex / 10))).toEqual([3, 4, 5]);
});

it("gives up a capture after snapshotSyncMs, and applies commands again", async () => {
  const { leader, slow, write, world } = await start({ tuning: { snapshotSyncMs: 2_000 } });
  slow.add(leader.id);
  void getOutcome(leader.snapshot());
  await world.runFor(2_500);
  const { appliedIndex, alarms } = leader.status();
  expect(alarms).toEqual([
    { type: "snapshotFailed", message: expect.stringContaining("snapshotSyncMs") },
  ]);
  await write();
  expect(leader.status().appliedIndex).toBeGreaterThan(appliedIndex);
});

it("replaces a deleted snapshot folder", async () => {
  const { leader, write, getProcess, run } = await start();
  const { fileSystem } = getProcess(leader.id);
  await run(leader.snapshot());
  await run(fileSystem.rename("/data/snapshots", "/deleted"));
  await write();
  await run(leader.snapshot());
  expect(await run(fileSystem.readDirectory("/data/snapshots"))).toHaveLength(1);
});

/** Starts a follower that needs entries which the leader cannot read. */
async function startWithUnreadableLog() {
  const cluster = await start({ tuning: { maxCacheBytes: 1 } });
  const [behind, current] = [1, 2, 3].filter((id) => id !== cluster.leader.id) as [number, number];
  cluster.crash(behind);
  await cluster.run(cluster.leader.propose(bytes("rotten")));
  for (let count = 0; count < 5; count++) await cluster.write();
  const { disk } = cluster.getProcess(cluster.leader.id);
  for (const [path, content] of disk.durableImage()) {
    const offset = Buffer.from(content).indexOf("rotten");
    if (offset >= 0) disk.flipByte(path, offset);
  }
  return { ...cluster, behind, current };
}

it("raises an alarm for an unreadable entry, and the follower still catches up", async () => {
  const { leader, behind, startNode, listAlarms, world } = await startWithUnreadableLog();
  const { appliedIndex } = leader.status();
  const follower = await startNode(behind);
  await world.runFor(3_000);
  expect([leader.status().role, listAlarms()]).toEqual(["follower", ["logUnreadable"]]);
  expect(follower.status().appliedIndex).toBeGreaterThanOrEqual(appliedIndex);
  await world.runFor(30_000);
  expect(listAlarms()).toEqual([]);
});

it("keeps serving, and does not hand over to a voter that it cannot bring up to date", async () => {
  const cluster = await startWithUnreadableLog();
  const { leader, failing, current, world, run } = cluster;
  failing.add(leader.id).add(current);
  await run(getOutcome(cluster.node(current).snapshot()));
  await cluster.startNode(cluster.behind);
  await world.runFor(5_000);
  expect(cluster.listAlarms()).toContain("logUnreadable");
  expect(cluster.logs.filter((line) => line.includes("handover failed"))).toEqual([]);
  await run(leader.propose(bytes("add")));
});
