import { expect, test } from "vitest";
import { connect, defineStore } from "../../src/index.js";
import { asClient, getSystem } from "../remote/support.js";
import { members, startCluster } from "../support/cluster.js";

/** The input of `work` is its duration in milliseconds. The nodes have no workers. */
async function start() {
  const started: string[] = [];
  const definition = defineStore({
    name: "edge-cases",
    jobs: {
      work: {
        run(durationMs: number, { id }): Promise<void> {
          started.push(id);
          return new Promise((done) => void scheduler.setTimer(durationMs, done));
        },
      },
    },
  });
  const cluster = await startCluster(definition, () => ({ worker: false }));
  const { scheduler } = cluster.world.process("handlers");
  const createClient = (host: string) =>
    connect<typeof definition>(
      { addresses: members.map(({ address }) => address) },
      getSystem(cluster.world.process(host, { identity: asClient() })),
    );
  return { ...cluster, definition, started, createClient, jobs: cluster.leader().jobs };
}

test.each(["crashes", "closes"])("a job whose worker %s runs before the backlog", async (how) => {
  const { run, world, jobs, definition, started, createClient } = await start();
  const first = await run(jobs.enqueue("work", 20_000));
  await run(Promise.all([1, 2, 3].map(() => jobs.enqueue("work", 0))));
  const options = { concurrency: 1, closeTimeoutMs: 0 };
  const worker = createClient("worker").jobs.startWorker(definition, options);
  await world.runUntil(() => started.length === 1);
  if (how === "closes") await run(worker.close());
  else world.process("worker").kill();
  await world.runFor(7_000);
  jobs.startWorker(definition, options);
  await world.runUntil(() => started.length >= 2);
  expect(started).toEqual([first, first]);
});

test("cancelling an active job frees its deduplication key at once", async () => {
  const { run, world, jobs, definition, started } = await start();
  const enqueue = (ms: number) => run(jobs.enqueue("work", ms, { deduplicationKey: "key" }));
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
    { progress: Uint8Array.of(0x82) },
    { result: Uint8Array.of(0x82) },
  ])
    await expect(sync([{ ...report, ...change }])).rejects.toThrow("a worker's request");
  await expect(sync(Array(257).fill(report))).rejects.toThrow("a worker's request");
  await expect(sync([], Array(5_000).fill(["work", 1]))).rejects.toThrow("a worker's request");
});
