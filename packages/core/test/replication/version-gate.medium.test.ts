import {
  getAddress,
  getSystem,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createClient, defineStateMachine } from "../../src/index.ts";

const base = {
  name: "counter",
  commands: { add: (state: { count: number }) => ++state.count },
  queries: { read: (state: { count: number }) => state.count },
};
const counter = defineStateMachine({ ...base, state: { count: 0 } });
const previous = { maxClusterVersion: 3 };
const latest = { maxClusterVersion: 4 };
const refusal = {
  outcome: "failed",
  message: expect.stringMatching(/cluster version 3.*Octopii: 3\..*octopii members remove/),
};

/** Starts a cluster of version 2 with a count and a file, whose last member has been lost. */
async function startWithLostMember(size = 3) {
  const dependencies = { maxClusterVersion: 2, allowFileClients: true };
  const cluster = await startCluster(counter.create, { size, dependencies });
  await cluster.run(counter.client(cluster.leader()).add());
  await cluster.run(cluster.leader().files.put("old", Buffer.from("a")));
  cluster.crash(3);
  return cluster;
}

const listVersions = ({ nodes }: TestCluster) => nodes.map((node) => node.status().clusterVersion);

it("refuses commands and puts, and recovers when the lost member is removed", async () => {
  const cluster = await startWithLostMember();
  const { run, world, node } = cluster;
  for (const id of [1, 2]) await cluster.startNode(id, { dependencies: latest });
  const leader = await cluster.elect();
  await world.runFor(3_000);
  const client = createClient({ addresses: [getAddress(1)] }, getSystem(world.process("client")));
  const { lastIndex } = leader.status();
  const options = { timeoutMs: 500 };
  for (const caller of [node(1), node(2), client]) {
    await expect(run(caller.files.put("new", Buffer.from("b"), options))).rejects.toMatchObject(
      refusal,
    );
    expect(leader.status().lastIndex).toBe(lastIndex);
  }
  for (const caller of [node(1), node(2), client]) {
    await expect(run(counter.client(caller).add(undefined, options))).rejects.toMatchObject(
      refusal,
    );
    expect(await run(counter.client(caller).read())).toBe(1);
  }
  for (const id of [1, 2]) {
    expect(cluster.logs).toContainEqual(expect.stringMatching(`^${id} warn .*cluster is too old`));
    expect(node(id).status().versionProblem).toMatch(/has version 2.*Octopii: 3\./);
  }
  await run(leader.backup("/backup"));
  await run(client.files.delete("old"));
  expect(listVersions(cluster)).toEqual([2, 2]);

  const waiting = counter.client(client).add();
  await run(leader.remove(3));
  expect(await run(waiting)).toBe(2);
  await world.runUntil(() => listVersions(cluster).join() === "4,4");
  expect(leader.status()).not.toHaveProperty("versionProblem");
});

it("runs no migration, and logs no new field, until the cluster has the version", async () => {
  const cluster = await startWithLostMember();
  const next = defineStateMachine({ ...base, state: { count: 0, at: new Temporal.Instant(0n) } });
  const dependencies = () => ({ ...latest, stateMachine: next.create() });
  for (const id of [1, 2]) await cluster.startNode(id, { dependencies: dependencies() });
  const leader = await cluster.elect();
  await cluster.world.runFor(100);
  const { lastIndex } = leader.status();
  await cluster.world.runFor(5_000);
  expect(leader.status().lastIndex).toBe(lastIndex);
  await cluster.startNode(3, { dependencies: dependencies() });
  expect(await cluster.run(next.client(leader).add())).toBe(2);
});

it("leaves the leadership with the previous release, which still accepts commands", async () => {
  const cluster = await startWithLostMember(5);
  const { run, world, node } = cluster;
  for (const id of [1, 2, 4, 5]) await cluster.startNode(id, { dependencies: previous });
  await cluster.elect();
  const canary = defineStateMachine({ ...base, release: 1, state: { count: 0 } });
  await cluster.startNode(1, { dependencies: { ...latest, stateMachine: canary.create() } });
  const { id } = await cluster.elect();
  await world.runFor(3_000);
  const { term } = cluster.leader().status();
  await world.runFor(10_000);
  expect(cluster.leader().status().term).toBe(term);
  expect(cluster.leader().id).not.toBe(1);

  // The upgraded node may also win an election.
  await run(node(id).transferLeadership(1));
  await world.runFor(3_000);
  expect(cluster.leader().id).not.toBe(1);
  expect(await run(counter.client(node(2)).add())).toBe(2);
});
