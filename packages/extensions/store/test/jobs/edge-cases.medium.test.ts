import { noopLogger } from "@octopii/common";
import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, test, vi } from "vitest";
import { connect, defineStore, type StoreNodeDependencies } from "../../src/index.ts";

/** The input of `work` is its duration in milliseconds. The nodes have no workers. */
async function start(dependencies: StoreNodeDependencies = {}, leaseMs = 5_000) {
  const started: string[] = [];
  const definition = defineStore({
    name: "edge-cases",
    release: 2,
    jobs: {
      work: {
        leaseMs,
        run(durationMs: number, { id }): Promise<void> {
          started.push(id);
          return new Promise((done) => void scheduler.setTimer(durationMs, done));
        },
      },
    },
  });
  const cluster = await startCluster(definition, {
    options: { worker: false },
    dependencies: () => dependencies,
  });
  const { scheduler } = cluster.world.process("handlers");
  const createClient = (host: string, logger = noopLogger) =>
    connect<typeof definition>(
      { addresses: members.map(({ address }) => address) },
      { ...getSystem(cluster.world.process(host, { identity: asClient() })), logger },
    );
  return { ...cluster, definition, started, createClient, jobs: cluster.leader().jobs };
}

test("cancelling an active job frees its deduplication key at once", async () => {
  const { run, world, jobs, definition, started } = await start();
  const enqueue = (ms: number) =>
    run(jobs.enqueue("work", ms, { deduplicationKey: "key", deduplicateUntil: "finished" }));
  jobs.startWorker(definition);
  const first = await enqueue(1_000);
  await world.runUntil(() => started.length === 1);
  await run(jobs.cancel(first));
  const second = await enqueue(5_000);
  await world.runFor(2_000);
  expect(started).toEqual([first, second]);
  expect(await enqueue(0)).toBe(second);
});

test("a node that closes finishes its short jobs, and hands back the long ones", async () => {
  const { run, world, jobs, definition, started, follower } = await start();
  const node = follower();
  node.jobs.startWorker(definition);
  const ids = await run(Promise.all([3_000, 20_000].map((ms) => jobs.enqueue("work", ms))));
  await world.runUntil(() => started.length === 2);
  await run(node.close());
  expect(await run(Promise.all(ids.map((id) => jobs.get(id))))).toMatchObject([
    { state: "completed", attempts: 1 },
    { state: "waiting", attempts: 0 },
  ]);
});

test("a node without a quorum closes while it runs a job", async () => {
  const { run, world, jobs, definition, started, follower } = await start();
  const node = follower();
  node.jobs.startWorker(definition, { closeTimeoutMs: 1_000 });
  await run(jobs.enqueue("work", 20_000));
  await world.runUntil(() => started.length === 1);
  world.network.isolate(`n${node.cluster.id}`);
  const { clock } = world.process("handlers");
  const before = clock.now();
  await run(node.close());
  expect(clock.now() - before).toBeLessThan(4_000);
});

test("the leader refuses reports that are too many, too large or undecodable", async () => {
  const { run, createClient } = await start();
  const commands = createClient("hostile").commands as Record<string, (input: unknown) => never>;
  const sync = (reports: object[], claims: unknown[] = []) =>
    run(commands["$jobs.sync"]?.({ release: { version: 1 }, reports, claims }) as never);
  const report = { id: "id", token: 1, outcome: "failed", error: { message: "Failed." } };
  expect(await sync([report])).toEqual({ states: [null], claims: [] });
  for (const change of [
    { error: { message: "x".repeat(1_001) } },
    { error: { message: "", extra: "x" } },
    { stack: "é".repeat(1_025) },
    { stack: 1 },
    { progress: Uint8Array.of(0x82) },
    { result: Uint8Array.of(0x82) },
  ])
    await expect(sync([{ ...report, ...change }])).rejects.toThrow("a worker's request");
  await expect(sync(Array(257).fill(report))).rejects.toThrow("a worker's request");
  await expect(sync([], Array(5_000).fill(["work", 1]))).rejects.toThrow("a worker's request");
});

test("a claim whose response arrives after its lease has ended starts no job", async () => {
  const { run, world, jobs, definition, started, leader, createClient } = await start();
  const ids = await run(Promise.all([0, 0].map((ms) => jobs.enqueue("work", ms, { group: "g" }))));
  await world.runFor(100);
  const { lastIndex } = leader().cluster.status();
  createClient("worker").jobs.startWorker(definition);
  await world.runUntil(() => leader().cluster.status().lastIndex > lastIndex);
  world.network.isolate("worker");
  jobs.startWorker(definition);
  await world.runFor(6_000);
  expect(started).toEqual(ids);
  world.network.heal();
  await world.runFor(4_000);
  expect(started).toEqual(ids);
  expect(await run(jobs.get(ids[0] as string))).toMatchObject({ attempts: 2 });
});

test("a claim whose response arrives just before its lease ends is renewed at once", async () => {
  const { run, world, jobs, definition, started, leader, createClient } = await start({}, 1_000);
  const id = await run(jobs.enqueue("work", 1_000));
  await world.runFor(100);
  const { lastIndex } = leader().cluster.status();
  createClient("worker").jobs.startWorker(definition);
  await world.runUntil(() => leader().cluster.status().lastIndex > lastIndex);
  world.process("worker").pause();
  await world.runFor(850);
  world.process("worker").resume();
  await run(jobs.wait(id));
  expect(started).toEqual([id]);
});

test("a worker with older code warns although its queue keeps changing", async () => {
  const { run, world, jobs, definition, started, createClient } = await start();
  const warn = vi.fn();
  createClient("old", { ...noopLogger, warn }).jobs.startWorker({
    ...definition,
    release: 1,
  } as never);
  for (let second = 0; second < 20; second++) {
    await run(jobs.enqueue("work", 0));
    await world.runFor(1_000);
  }
  expect(started).toEqual([]);
  expect(warn.mock.calls).toMatchObject([
    [{ err: { message: expect.stringContaining("older") } }, expect.any(String)],
  ]);
});

test("workers and waits are not under the time limit of live queries, which a pause exceeds", async () => {
  const runContained = vi.fn((work: () => unknown) => work());
  const { run, jobs, definition } = await start({ runContained });
  jobs.startWorker(definition);
  await run(jobs.wait(await run(jobs.enqueue("work", 100))));
  expect(runContained).not.toHaveBeenCalled();
});
