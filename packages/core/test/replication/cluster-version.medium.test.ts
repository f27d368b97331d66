import {
  createCluster,
  getAddress,
  getSystem,
  listForJoin,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createClient, Rejection, restoreBackup, type StateMachine } from "../../src/index.ts";
import type { EmbeddedNode } from "../../src/internal.ts";
import { encodeOpen } from "../../src/protocol/envelope.ts";
import { proposeMethod } from "../../src/protocol/methods.ts";
import { encodeSessionCommand } from "../support/session-command.ts";

// Versions 1 and 2 apply a rejection differently, so a total shows which one a replica has used.
const older = { maxClusterVersion: 1 };
const newer = { maxClusterVersion: 2 };
const previous = { maxClusterVersion: 3 };
const latest = { maxClusterVersion: 4 };
const accepted = Uint8Array.of(1, 0);
const rejected = Uint8Array.of(10, 1);
const poison = Uint8Array.of(100, 2);

/** Adds the first byte of a command to a total, and only then looks at the second. */
function createTotal(batch: object = {}): StateMachine {
  let total = 0;
  let committed = 0;
  let marked = 0;
  const load = (value = 0): void => {
    total = committed = value;
  };
  return {
    apply([amount = 0, kind]) {
      total += amount;
      if (kind === 1) throw new Rejection("No such account.");
      if (kind === 2) throw new Error("poisoned");
      return Uint8Array.of(total);
    },
    query: () => Uint8Array.of(total),
    batch: {
      begin: () => undefined,
      commit: () => (committed = total),
      rollback: () => (total = committed),
      savepoint: async () => (marked = total),
      rollbackToSavepoint: () => (total = marked),
      releaseSavepoint: () => undefined,
      ...batch,
    },
    snapshot: () => [Uint8Array.of(total)],
    async restore(chunks) {
      for await (const [value] of chunks) load(value);
    },
    reset: load,
  };
}

const listVersions = ({ nodes }: TestCluster) => nodes.map((node) => node.status().clusterVersion);

const waitForVersion = (cluster: TestCluster, expected = 2) =>
  cluster.world.runUntil(() => listVersions(cluster).every((version) => version === expected));

async function readTotals({ run, nodes }: TestCluster) {
  const results = await run(Promise.all(nodes.map((node) => node.query(new Uint8Array()))));
  return results.map(([total]) => total);
}

/** Uses no session, whose commands need version 2. */
async function propose(cluster: TestCluster, ...commands: Uint8Array[]) {
  const leader = (await cluster.agreeOnLeader()) as EmbeddedNode;
  await cluster.world.runUntil(() => leader.status().clusterVersion !== undefined);
  await cluster.run(Promise.allSettled(commands.map((one) => leader.proposeAsLeader(one))));
}

async function upgrade(cluster: TestCluster, ...ids: number[]) {
  for (const id of ids) await cluster.startNode(id, { dependencies: newer });
}

it("creates a cluster at the newest version, whose first rejection keeps nothing", async () => {
  const cluster = await startCluster(createTotal);
  await propose(cluster, rejected, accepted, rejected, accepted);
  expect(await readTotals(cluster)).toEqual([2, 2, 2]);
  expect(listVersions(cluster)).toEqual([4, 4, 4]);
  await cluster.world.runFor(2_000);
  expect(cluster.leader().status().lastIndex).toBe(5);
});

it.each([1, 3])("creates a cluster at version 1 if node %i is older", async (old) => {
  const cluster = await startCluster(createTotal, {
    dependencies: (id) => (id === old ? older : newer),
  });
  await cluster.world.runFor(2_000);
  expect(listVersions(cluster)).toEqual([1, 1, 1]);
  await upgrade(cluster, old);
  await waitForVersion(cluster);
});

it("waits for a member that is down, which may return with the older release", async () => {
  const cluster = await startCluster(createTotal, { dependencies: older });
  await upgrade(cluster, 3, 1);
  await cluster.world.runFor(2_000);
  cluster.crash(3);
  await upgrade(cluster, 2);
  await cluster.world.runFor(5_000);
  expect(listVersions(cluster)).toEqual([1, 1]);

  await cluster.start(3);
  await propose(cluster, rejected);
  expect(await readTotals(cluster)).toEqual([10, 10, 10]);
  expect(listVersions(cluster)).toEqual([1, 1, 1]);

  cluster.crash(3);
  await cluster.run((await cluster.elect()).remove(3));
  await waitForVersion(cluster);
});

it("refuses an older release on its own directory, on an empty one, and as a new member", async () => {
  const cluster = await startCluster(createTotal, { dependencies: older });
  await upgrade(cluster, 1, 2, 3);
  await waitForVersion(cluster);
  await expect(cluster.startNode(3)).rejects.toThrow(
    "belongs to a cluster of version 2, but this release supports version 1",
  );

  cluster.wipe(3);
  await cluster.start(3);
  await cluster.startNode(4, { options: { join: getAddress(1), members: listForJoin(4) } });
  await cluster.world.runFor(5_000);
  expect([3, 4].map((id) => cluster.node(id).status().lastIndex)).toEqual([0, 0]);
  for (const id of [1, 3, 4])
    expect(cluster.logs).toContainEqual(
      expect.stringMatching(`^${id} warn .*too old for the cluster`),
    );

  await upgrade(cluster, 3, 4);
  await waitForVersion(cluster);
});

it("replays each entry under its own version, in a restart, a skip and a refill", async () => {
  const cluster = await startCluster(createTotal, { dependencies: older });
  await propose(cluster, accepted, rejected);
  await upgrade(cluster, 1, 2, 3);
  await waitForVersion(cluster);
  await propose(cluster, rejected, accepted);
  expect(await readTotals(cluster)).toEqual([12, 12, 12]);

  cluster.wipe(3);
  await upgrade(cluster, 1, 2, 3);
  await propose(cluster, poison);
  const leader = cluster.leader();
  await cluster.run(leader.skipEntry(leader.status().halted?.index ?? 0));
  await cluster.world.runFor(1_000);
  expect(await readTotals(cluster)).toEqual([12, 12, 12]);

  for (const node of cluster.nodes) await cluster.run(node.snapshot());
  await propose(cluster, rejected);
  await upgrade(cluster, 1, 2, 3);
  expect(await readTotals(cluster)).toEqual([12, 12, 12]);
  expect(listVersions(cluster)).toEqual([2, 2, 2]);
});

it("restores the backup of an older cluster at the newest version", async () => {
  const source = await startCluster(createTotal, { size: 1, dependencies: older });
  await propose(source, rejected);
  await source.run(source.leader().backup("/backup"));
  const { fileSystem, clock, scheduler, random } = source.getProcess(1);
  const options = { ...source.getOptions(1), directory: "/restored" };
  await source.run(restoreBackup("/backup", options, { fileSystem, clock, scheduler, random }));

  const node = await source.startNode(1, { options, dependencies: latest });
  expect(node.status().clusterVersion).toBe(4);
  await propose(source, rejected);
  expect(await readTotals(source)).toEqual([10]);
});

it.each(Array.from({ length: 12 }, (_, at) => at + 1))(
  "keeps the replicas equal through crashes and rollbacks during the upgrade: seed %i",
  async (seed) => {
    const cluster = await startCluster(createTotal, { seed, dependencies: older });
    const random = cluster.world.random.fork("upgrade");
    for (let step = 0; step < 20; step++) {
      const id = random.between(1, 3);
      const dependencies = random.chance(1, 4) ? older : newer;
      await cluster.startNode(id, { dependencies }).catch(async (error) => {
        expect(error.message).toContain("Run the release that wrote it");
        await upgrade(cluster, id);
      });
      await cluster.world.runFor(random.between(0, 900));
      const leader = cluster.nodes.find((node) => node.isLeader) as EmbeddedNode | undefined;
      leader?.proposeAsLeader(rejected).catch(() => undefined);
    }
    await upgrade(cluster, 1, 2, 3);
    await waitForVersion(cluster);
    const totals = await readTotals(cluster);
    await propose(cluster, rejected);
    expect(await readTotals(cluster)).toEqual(totals.map(() => totals[0]));
  },
);

it("reaches version 4 with the last member, and then refuses the release before", async () => {
  const cluster = await startCluster(createTotal, { dependencies: previous });
  for (const id of [1, 2, 3]) {
    await cluster.world.runFor(2_000);
    expect(listVersions(cluster)).toEqual([3, 3, 3]);
    await cluster.startNode(id, { dependencies: latest });
  }
  await waitForVersion(cluster, 4);
  await expect(cluster.startNode(3)).rejects.toThrow("cluster of version 4");
});

it("refuses the peers of two releases before, and leaves its directory to them", async () => {
  const cluster = await startCluster(createTotal, { dependencies: newer });
  await propose(cluster, accepted);
  await cluster.startNode(3, { dependencies: latest });
  await cluster.world.runFor(5_000);
  expect(cluster.node(3).status().leaderId).toBe(0);
  for (const id of [1, 3])
    expect(cluster.logs).toContainEqual(expect.stringMatching(`^${id} warn .*too old`));
  await cluster.startNode(3, { dependencies: newer });
  await propose(cluster, accepted);
  expect(await readTotals(cluster)).toEqual([2, 2, 2]);
});

it("holds commands back at version 1, until all members have been upgraded together", async () => {
  const cluster = await startCluster(createTotal, { dependencies: older });
  const { run, world } = cluster;
  await propose(cluster, rejected);
  for (const id of [1, 2, 3]) cluster.crash(id);
  for (const id of [1, 2]) await cluster.startNode(id, { dependencies: latest });
  await world.runFor(5_000);
  const client = createClient({ addresses: [getAddress(1)] }, getSystem(world.process("client")));
  const callers = [client, cluster.node(1), cluster.node(2)];
  for (const caller of callers)
    await expect(run(caller.propose(accepted, { timeoutMs: 500 }))).rejects.toMatchObject({
      outcome: "failed",
      message: expect.stringContaining("older release of Octopii: 3."),
    });
  const waiting = Promise.all(callers.map((caller) => caller.propose(accepted)));
  await cluster.startNode(3, { dependencies: latest });
  await run(waiting);
  expect(await readTotals(cluster)).toEqual([13, 13, 13]);
  expect(listVersions(cluster)).toEqual([4, 4, 4]);
});

it("refuses the commands of a client of version 2 or earlier", async () => {
  const cluster = await startCluster(createTotal, { size: 1 });
  const { run, world } = cluster;
  const client = createClient({ addresses: [getAddress(1)] }, getSystem(world.process("client")));
  const learning = { metadata: { clusterVersion: "1" }, retry: false };
  const opened = await run(client.call(proposeMethod, encodeOpen(), learning));
  const session = Number(new TextDecoder().decode(opened));
  const header = { session, sequence: 1, lowestPendingSequence: 1 };
  const unordered = encodeSessionCommand({ ...header, command: accepted });
  for (const request of [unordered, accepted])
    await expect(run(client.call(proposeMethod, request, learning))).rejects.toMatchObject({
      outcome: "failed",
      message: expect.stringContaining("Upgrade Octopii on the client"),
    });
  expect(await readTotals(cluster)).toEqual([0]);
});

it("refuses a batch without savepoints", () => {
  const cluster = createCluster(() => createTotal({ savepoint: undefined }));
  expect(() => cluster.create(1)).toThrow("stateMachine.batch needs savepoint()");
});

it.each(["savepoint", "rollbackToSavepoint", "releaseSavepoint"])(
  "stops the node, and does not halt at the command, if %s() fails",
  async (method) => {
    const fail = () => Promise.reject(new Error("disk failed"));
    const cluster = await startCluster(() => createTotal({ [method]: fail }), { size: 1 });
    await propose(cluster, rejected);
    expect(cluster.node(1).status()).toMatchObject({ role: "stopped", halted: null });
  },
);
