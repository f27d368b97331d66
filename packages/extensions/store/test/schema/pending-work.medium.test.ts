import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { connect, defineStore, type JobDefinition, type StoreDefinition } from "../../src/index.ts";

const strict = z.object({ currency: z.string() });

/** `done` collects the timers and jobs that ran. The schema is that of the timer's command. */
function createReleases() {
  const done: unknown[] = [];
  const record = (value: unknown) => void done.push(value);
  const define = (input: z.ZodType<object, object>, jobs: Record<string, JobDefinition>) =>
    defineStore({
      name: "tasks",
      commands: {
        fire: { input, run: (_, value) => record(value) },
        later: ({ schedule }) =>
          schedule({ key: "timer", afterMs: 3_000 }, "fire", { currency: "EUR" }),
      },
      queries: {
        dead: ({ jobs }) =>
          jobs.status().flatMap(({ name }) => jobs.list({ name, state: "failed" }).jobs),
      },
      jobs: { charge: record, ...jobs } as Record<"charge" | "survey", typeof record>,
    });
  return { done, record, define };
}

describe("work that a release cannot run", () => {
  it("waits while a member declares it, and is then a dead letter that can be retried", async () => {
    const { done, record, define } = createReleases();
    const old = define(z.object({}), { survey: { input: z.object({}), run: record } });
    const next = { ...define(strict, { survey: { input: strict, run: record } }), release: 1 };
    const { world, run, restart, leader, crash, elect, startNode } = await startCluster(old);
    const canary = await restart(1, next);
    await run(canary.commands.later());
    await run(canary.jobs.enqueue("survey", { currency: "USD" }, { delayMs: 3_000 }));
    crash(1);
    await elect();
    await world.runFor(8_000);
    expect([done, await run(leader().queries.dead())]).toEqual([[], []]);
    await startNode(1);
    await world.runFor(11_000);
    const dead = await run(leader().queries.dead());
    const error = { code: "OCTOPII_INVALID_INPUT" };
    expect(dead).toMatchObject(["survey", "timer:fire"].map((name) => ({ name, error })));
    for (const id of [1, 2, 3]) await restart(id, next);
    for (const { id } of dead) await run((await elect()).jobs.retry(id));
    await world.runUntil(() => done.length === 2);
  });

  it("frees its group once no member has its type", async () => {
    const { done, record, define } = createReleases();
    const cluster = await startCluster(define(strict, { survey: record }));
    const { world, run, restart, leader } = cluster;
    for (const delayMs of [60_000, 0])
      await run(leader().jobs.enqueue("survey", "survey", { group: "ada", delayMs }));
    await run(leader().jobs.enqueue("charge", "charge", { group: "ada" }));
    for (const id of [1, 2]) await restart(id, define(strict, {}));
    await world.runFor(1_000);
    expect([done, await run(leader().queries.dead())]).toEqual([[], []]);
    await restart(3, define(strict, {}));
    await world.runUntil(() => done.length > 0);
    const dead = { error: { message: expect.stringContaining("No member declares") } };
    expect([done, await run(leader().queries.dead())]).toMatchObject([["charge"], [dead, dead]]);
    // A retry does not run the delayed job early.
    const { jobs } = await restart(1, define(strict, { survey: record }));
    await world.runFor(1_000);
    for (const { id } of await run(leader().queries.dead())) await run(jobs.retry(id));
    await world.runFor(2_000);
    expect((await run(jobs.list({ name: "survey", state: "delayed" }))).jobs).toHaveLength(1);
  });

  it.each([0, 2])(
    "runs on the old members while a canary of release %i lacks it",
    async (release) => {
      const { done, record, define } = createReleases();
      const { world, run, restart, leader } = await startCluster(
        define(strict, { survey: record }),
      );
      await run(leader().jobs.enqueue("survey", "survey", { delayMs: 3_000 }));
      const canary = await restart(1, { ...define(strict, {}), release });
      await world.runUntil(() => done.length > 0);
      if (release > 0) expect(leader()).toBe(canary);
    },
  );
});

describe("workers", () => {
  it.each([0, 2])("keep claiming while a canary of release %i has none", async (release) => {
    const { done, define } = createReleases();
    const { world, run, node, startNode } = await startCluster(define(strict, {}));
    await run(node(1).close());
    const application = { ...define(z.object({}), {}), release };
    const canary = await startNode(1, { application, options: { worker: false } });
    await run(canary.jobs.enqueue("charge"));
    await world.runUntil(() => done.length > 0);
  });

  it.each<[string, Partial<StoreDefinition>, Partial<StoreDefinition>]>([
    [
      "a migration",
      {},
      { version: 2, minCallerVersion: 2, migrations: { 2: { from: {}, rows: {} } } },
    ],
    ["a rollback", { release: 2 }, { release: 1 }],
  ])("finish their jobs once across %s, and claim no more", async (_, before, after) => {
    let [started, isDeployed] = [0, false];
    const { define } = createReleases();
    const survey = async () => {
      started++;
      while (!isDeployed) await cluster.sleep(100);
    };
    const first = { ...define(strict, { survey }), ...before } as ReturnType<typeof define>;
    const cluster = await startCluster(first, { options: { worker: false } });
    const { world, run, restart, leader } = cluster;
    const addresses = members.map(({ address }) => address);
    const host = getSystem(world.process("worker", { identity: asClient() }));
    connect({ addresses, release: first.release }, host).jobs.startWorker(first);
    const id = await run(leader().jobs.enqueue("survey"));
    await world.runUntil(() => started === 1);
    for (const member of [1, 2, 3]) await restart(member, { ...first, ...after });
    await world.runFor(7_000);
    await run(leader().jobs.enqueue("survey"));
    isDeployed = true;
    await run(leader().jobs.wait(id));
    await world.runFor(3_000);
    expect([started, await run(leader().jobs.get(id))]).toMatchObject([1, { attempts: 1 }]);
  });
});
