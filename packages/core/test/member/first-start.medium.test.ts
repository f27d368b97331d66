import {
  asClient,
  createCluster,
  defaultTiming,
  getAddress,
  getSystem,
} from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createClient, keyValueClient, keyValueStore } from "../../src/index.ts";
import { backupMethod } from "../../src/protocol/methods.ts";
import { createMembers, kinds } from "./either-kind.ts";

it.each(kinds)("logs no warning when %s() creates a cluster on loopback", async (kind) => {
  const { startOn, redirects, write, logs } = createMembers(kind);
  const members = [1, 2, 3].map((id) => ({ id, address: `127.0.0.1:${7000 + id}` }));
  for (const { id, address } of members) redirects.set(address, getAddress(id));
  for (const { id } of members) await startOn(id, id, members);
  expect(await write()).toEqual([1]);
  expect(logs).toEqual([]);
});

it.each([1, 2, 3, 4, 5])("reports only the creation on several hosts (seed %i)", async (seed) => {
  const cluster = createCluster(keyValueStore, { seed, options: defaultTiming });
  for (const offset of [0, 1, 2]) {
    await cluster.startNode(1 + ((seed + offset) % 3));
    await cluster.world.runFor(200 * seed);
  }
  await cluster.world.runFor(10_000);
  expect(cluster.logs).toEqual([expect.stringContaining("Created a new cluster")]);
});

it("waits for the coordinator if only another member has reported the new cluster", async () => {
  const cluster = createCluster(keyValueStore);
  const { world, logs, node } = cluster;
  await cluster.start(1, 2);
  await world.runFor(500);
  // Node 1 has counted node 2, which is cut off before it learns that.
  world.network.isolate("n2");
  await cluster.start(3);
  await world.runFor(500);
  expect(logs.join()).toContain("Created a new cluster");
  cluster.crash(1);
  world.network.heal();
  await world.runFor(8_000);
  expect(logs.join()).not.toContain("not a member");
  expect(logs.join()).toContain("Node 2 is waiting for node 1");
  await cluster.start(1);
  await cluster.agreeOnLeader();
  expect(node(2).membership()).toHaveLength(3);
});

it("says that a node is starting, and serves a waiting call once it has started", async () => {
  const cluster = createCluster(keyValueStore, { size: 1 });
  const { world, run, sleep } = cluster;
  await run(keyValueClient(await cluster.startNode(1)).put("k", Uint8Array.of(1)));
  await run(cluster.node(1).snapshot());
  const stateMachine = keyValueStore();
  const restore = stateMachine.restore.bind(stateMachine);
  stateMachine.restore = async (...call) => {
    await sleep(8_000);
    return restore(...call);
  };
  const node = cluster.create(1, { dependencies: { stateMachine } });
  const started = node.start();
  await world.runFor(100);
  const system = getSystem(world.process("app", { identity: asClient("admin") }));
  const client = createClient({ addresses: [getAddress(1)] }, system);
  const kv = keyValueClient(client);
  const options = { timeoutMs: 500 };
  const calls: (() => Promise<unknown>)[] = [
    () => kv.put("k", Uint8Array.of(2), options),
    () => kv.get("k", options),
    () => client.status(getAddress(1), options),
    () => client.promote(1, options),
  ];
  for (const call of calls)
    await expect(run(call())).rejects.toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
      outcome: "failed",
      message: expect.stringContaining("The node is starting"),
    });
  const backup = client.stream(backupMethod, [], options)[Symbol.asyncIterator]();
  await expect(run(backup.next())).rejects.toThrow("The node is starting");
  expect(await run(kv.get("k", { timeoutMs: 30_000 }))).toEqual(Uint8Array.of(1));
  await run(started);
});
