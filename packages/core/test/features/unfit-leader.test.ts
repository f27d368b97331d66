import { expect, it } from "vitest";
import { createCluster } from "../../../../tools/suite/simulated-cluster.js";
import type { NodeOptions, StateMachine } from "../../src/index.js";
import { bytes } from "../support/nodes.js";
import { getOutcome } from "../support/promises.js";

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
  expect(leader.status().snapshotIndex).toBeGreaterThan(0);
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
