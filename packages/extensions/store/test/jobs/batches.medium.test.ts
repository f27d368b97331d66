import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { type CommandContext, defineStore, type JobState } from "../../src/index.ts";

async function start(options: { maxEntryBytes?: number } = {}) {
  const started: number[] = [];
  const kept: CommandContext[] = [];
  const definition = defineStore({
    name: "batches",
    tables: {},
    commands: {
      add: ({ enqueue }, [count, delayMs]: [number, number?]) =>
        Array.from({ length: count }, (_, index) => enqueue("work", index, { delayMs })),
      addAndRead({ enqueue, jobs }) {
        const id = enqueue("work", 0, { deduplicationKey: "k", deduplicateUntil: "finished" });
        const isSame =
          enqueue("work", 1, { deduplicationKey: "k", deduplicateUntil: "finished" }) === id;
        const other = enqueue("work", 2);
        return [isSame, jobs.get(other)?.state, jobs.cancel(enqueue("work", 3))];
      },
      keep: (context) => void kept.push(context as never),
      useKept: () => kept[0]?.enqueue("work", 0),
      overfill({ enqueue }) {
        const ids: string[] = [];
        try {
          for (;;) ids.push(enqueue("work", 0));
        } catch {
          return ids.length;
        }
      },
    },
    jobs: { work: { concurrency: 7, run: (index: number) => void started.push(index) } },
  });
  const cluster = await startCluster(definition, { options: { ...options, worker: false } });
  const node = cluster.leader();
  // Several workers would start their shares at the same time.
  node.jobs.startWorker(definition);
  await cluster.run(node.jobs.pause("work"));
  const list = (state: JobState, limit: number, cursor?: string) =>
    cluster.run(node.jobs.page({ name: "work", state, limit, cursor }));
  return { ...cluster, node, started, list };
}

describe("the jobs of one command", () => {
  it("start in order after their delay, and leave no row behind", async () => {
    const { run, world, node, started, list } = await start();
    const ids = await run(node.commands.add([100, 500]));
    for (const index of [0, 31, 32, 99]) await run(node.jobs.cancel(ids[index] as string));
    await run(node.jobs.resume("work"));
    await world.runFor(3_000);
    expect(started).toEqual([...ids.keys()].filter((index) => ![0, 31, 32, 99].includes(index)));
    for (const state of ["delayed", "waiting", "active"] as const)
      expect((await list(state, 1)).jobs).toEqual([]);
    expect((await list("completed", 1_000)).jobs).toHaveLength(96);
  });

  it("are each listed once while the listed ones are cancelled", async () => {
    const { run, node, list } = await start();
    const ids = await run(node.commands.add([70]));
    const listed: string[] = [];
    let cursor: string | undefined;
    do {
      const page = await list("waiting", 5, cursor);
      listed.push(...page.jobs.map(({ id }) => id));
      for (const { id } of page.jobs.slice(1)) await run(node.jobs.cancel(id));
      cursor = page.cursor;
    } while (cursor !== undefined);
    expect(listed).toEqual(ids);
  });

  it("are visible to that command", async () => {
    const { run, node } = await start();
    expect(await run(node.commands.addAndRead())).toEqual([true, "waiting", true]);
  });

  it("cannot be enqueued by a later command of the same call", async () => {
    const { run, node } = await start();
    const calls = [node.commands.keep(), node.commands.useKept()];
    await expect(run(Promise.all(calls))).rejects.toThrow(/used after its handler returned/);
  });

  it("are not lost if the handler ignores that its transaction is full", async () => {
    const { run, node, list } = await start({ maxEntryBytes: 16_384 });
    await expect(run(node.commands.overfill())).rejects.toMatchObject({
      code: "OCTOPII_TOO_LARGE",
    });
    expect((await list("waiting", 1)).jobs).toEqual([]);
  });

  it("all run although the entries are small", async () => {
    const { run, world, node, started } = await start({ maxEntryBytes: 16_384 });
    for (let i = 0; i < 5; i++) await run(node.commands.add([40, 100]));
    await run(node.jobs.resume("work"));
    await world.runFor(5_000);
    expect(started).toHaveLength(200);
  });
});
