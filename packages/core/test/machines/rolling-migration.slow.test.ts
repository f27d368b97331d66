import {
  asClient,
  getAddress,
  getSystem,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it, vi } from "vitest";
import { createClient, defineStateMachine, type Node } from "../../src/index.ts";

const defineTotal = (release = 0) =>
  defineStateMachine({
    name: "counter",
    release,
    state: { total: 0 },
    commands: { add: (state) => ++state.total },
    queries: { read: ({ total }) => total },
  });

const rename = ({ total }: { total: number }) => ({ count: total });
const defineCount = (
  run = rename,
  options: { version?: number; release?: number; minCallerVersion?: number } = {},
) =>
  defineStateMachine({
    name: "counter",
    version: 2,
    minCallerVersion: 1,
    migrations: { 2: { from: { total: 0 }, run } },
    state: { count: 0 },
    commands: { add: (state) => ++state.count },
    queries: { read: ({ count }) => count },
    ...options,
  });

const before = defineTotal();
const after = defineCount();
const defineFailingAt = (total: number) =>
  defineCount((state) => (state.total === total ? JSON.parse("{") : rename(state)));

const isReady = (node: Node): boolean => !node.status().cannotUseState;
const findAlarm = (node: Node) =>
  node.status().alarms.find(({ type }) => type === "deployStuck")?.message;
const waitUntil = ({ world }: TestCluster, condition: () => boolean) =>
  world.runUntil(condition, { withinMs: 15_000 });

/** Node 1 leads, and the counter is 1. */
async function startCounter(size = 3) {
  const cluster = await startCluster(before.create, { size });
  await cluster.run(before.client(cluster.node(1)).add());
  await cluster.run(cluster.node(1).transferLeadership(1));
  await waitUntil(cluster, () => cluster.nodes.every(isReady));
  return cluster;
}

/** Checks after each event of the simulation, until the node raises its alarm. */
async function expectNeverReady(cluster: TestCluster, node: Node, cause: string) {
  await waitUntil(cluster, () => isReady(node) || findAlarm(node) !== undefined);
  expect(isReady(node)).toBe(false);
  expect(findAlarm(node)).toContain(cause);
}

describe("minCallerVersion", () => {
  it.each([[[3, 2, 1]], [[1, 2, 3]], [[5, 4, 3, 2, 1]], [[1, 2, 3, 4, 5]]])(
    "fails no embedded or remote call while the nodes %j get a migration",
    async (ids) => {
      const cluster = await startCounter(ids.length);
      const { run, node, restart, sleep, world } = cluster;
      const failures: unknown[] = [];
      let added = 1;
      const startCalls = (counter: Record<"add" | "read", () => Promise<number>>) => {
        const stop = new AbortController();
        const call = async () => {
          while (!stop.signal.aborted) {
            // Shorter than each stage, so a call cannot pass by waiting for the next one.
            const deadline = world.now() + 1_000;
            const count = await counter.add();
            added++;
            expect(await counter.read()).toBeGreaterThanOrEqual(count);
            expect(world.now()).toBeLessThan(deadline);
            await sleep(50);
          }
        };
        const done = call().catch((error) => failures.push(error));
        return () => {
          stop.abort();
          return done;
        };
      };
      const system = getSystem(world.process("client", { identity: asClient() }));
      const client = createClient({ addresses: ids.map(getAddress) }, system);
      const remote = [before, after].map((code) => startCalls(code.client(client)));
      const embedded = new Map(ids.map((id) => [id, startCalls(before.client(node(id)))]));
      for (const [id, drain] of embedded) {
        await run(drain());
        await restart(id, after.create);
        await waitUntil(cluster, () => cluster.nodes.every(isReady));
        embedded.set(id, startCalls(after.client(node(id))));
        await world.runFor(1_500);
      }
      await run(Promise.all([...remote, ...embedded.values()].map((drain) => drain())));
      expect(failures).toEqual([]);
      expect(await run(after.client(client).read())).toBe(added);
      expect(cluster.nodes.filter(findAlarm)).toEqual([]);
    },
  );

  it("continues the live queries of old and new nodes across the migration", async () => {
    const { run, node, restart, world, leader } = await startCounter();
    const watches = [
      before.live(node(1), "read"),
      after.live(await restart(2, after.create), "read"),
    ];
    const expectNext = async (count: number) => {
      const results = Promise.all(watches.map((watch) => watch.next()));
      if (count > 1) await run(before.client(node(1)).add());
      expect(await run(results)).toMatchObject([{ value: count }, { value: count }]);
    };
    await expectNext(1);
    await expectNext(2);
    await restart(3, after.create);
    await world.runFor(2_000);
    expect(leader().id).not.toBe(1);
    await expectNext(3);
  });

  it("still makes a call wait for its release", async () => {
    const { run, node } = await startCounter();
    const call = defineCount(rename, { release: 1 }).client(node(1)).add();
    await expect(run(call)).rejects.toThrow("needs version 2, release 1");
  });

  it.each([0, 1.5, 3])("refuses the value %d in version 2", (minCallerVersion) => {
    expect(() => defineCount(rename, { minCallerVersion })).toThrow("minCallerVersion must be");
  });
});

describe("readiness", () => {
  it.each([1, 3])("is reached by %i new nodes that start at version 2", async (size) => {
    const cluster = await startCluster(after.create, { size });
    await waitUntil(cluster, () => cluster.nodes.every(isReady));
    expect(await cluster.run(after.client(cluster.node(1)).read())).toBe(0);
  });

  it.each([[[1]], [[1, 2, 3]]])("is reached if the nodes %j restart together", async (ids) => {
    const cluster = await startCounter(ids.length);
    await cluster.powerCycle(ids, 0, after.create);
    await waitUntil(cluster, () => cluster.nodes.every(isReady));
    expect(await cluster.run(after.client(cluster.node(1)).read())).toBe(1);
  });

  it("runs a passing trial once, whatever calls follow", async () => {
    const { run, restart, world } = await startCounter();
    const migration = vi.fn(rename);
    const counter = after.client(await restart(2, defineCount(migration).create));
    for (const count of [2, 3, 4]) {
      await run(counter.add());
      expect(await run(counter.read(undefined, { consistency: "stale" }))).toBe(count);
      await world.runFor(4_000);
    }
    expect(migration).toHaveBeenCalledOnce();
  });

  it("waits for a failed trial to pass, while the node counts for the quorum", async () => {
    const cluster = await startCounter();
    const node = await cluster.restart(2, defineFailingAt(1).create);
    await expectNeverReady(cluster, node, "migration to version 2 failed");
    cluster.crash(3);
    await cluster.run(before.client(cluster.node(1)).add());
    await waitUntil(cluster, () => isReady(node) && findAlarm(node) === undefined);
  });

  it("ends if the real migration fails after a passed trial", async () => {
    const cluster = await startCounter();
    const { run, node, restart } = cluster;
    for (const id of [2, 3]) {
      await restart(id, defineFailingAt(2).create);
      await waitUntil(cluster, () => isReady(node(id)));
    }
    expect(await run(before.client(node(1)).add())).toBe(2);
    await waitUntil(cluster, () => !cluster.nodes.every(isReady));
    expect(await run(before.client(node(1)).read())).toBe(2);
  });

  it("is reached by old code that starts before the migration, and never after it", async () => {
    const cluster = await startCounter();
    const { run, node, restart, world } = cluster;
    await restart(3, after.create);
    await restart(1);
    await waitUntil(cluster, () => isReady(node(1)));
    await restart(2, after.create);
    await world.runFor(3_000);
    expect([isReady(node(1)), findAlarm(node(1))]).toEqual([true, undefined]);
    for (const id of [1, 2]) await expectNeverReady(cluster, await restart(id), "cannot be undone");
    expect(await run(after.client(node(3)).add())).toBe(2);
  });

  it("is never reached by old code that was down during the migration", async () => {
    const cluster = await startCounter();
    cluster.crash(1);
    await cluster.powerCycle([2, 3], 0, after.create);
    await cluster.run(after.client(cluster.node(2)).add());
    await expectNeverReady(cluster, await cluster.startNode(1), "cannot be undone");
  });
});

describe("deployStuck", () => {
  it("names the voters that a migration waits for", async () => {
    const cluster = await startCounter();
    cluster.crash(1);
    await cluster.restart(2, defineCount(rename, { version: 3 }).create);
    const node = await cluster.restart(3, after.create);
    await cluster.run((await cluster.agreeOnLeader()).transferLeadership(3));
    await waitUntil(cluster, () => findAlarm(node) !== undefined);
    expect(findAlarm(node)).toContain("node 1 does not respond, and node 2 runs version 3");
  });

  it("does not count a graceful restart of a canary as a crash", async () => {
    const cluster = await startCounter();
    const canary = defineTotal(1);
    for (let starts = 0; starts < 14; starts++) {
      await cluster.run(canary.client(await cluster.restart(3, canary.create)).add());
      expect(cluster.nodes.filter(findAlarm)).toEqual([]);
    }
  });

  it("reports a canary that keeps crashing as the leader, until it is rolled back", async () => {
    const cluster = await startCounter();
    const { node, nodes, restart, powerCycle } = cluster;
    const canary = defineTotal(1).create;
    await restart(3, canary);
    for (let crashes = 0; crashes < 5; crashes++) {
      await waitUntil(cluster, () => node(3).isLeader);
      if (crashes < 2) expect(nodes.filter(findAlarm)).toEqual([]);
      await powerCycle([3], 1_500, canary);
    }
    expect(nodes.map(findAlarm).join()).toContain(
      "release 1 keeps losing the leadership, last on node 3",
    );
    await restart(3);
    await waitUntil(cluster, () => !nodes.some(findAlarm));
  });
});
