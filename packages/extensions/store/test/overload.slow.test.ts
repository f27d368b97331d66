import { defineService, unary } from "@octopii/rpc";
import { makeBlockable } from "@octopii/test-helpers/make-blockable";
import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { type BatchResponse, isFailure } from "../src/execution/requests/batch.ts";
import { connect, defineStore, type Store, type StoreError, table } from "../src/index.ts";
import { commandMethod } from "../src/remote/rpc/protocol.ts";

/** Simulates the time that handlers take on the leader. */
let blockLeader: (ms: number) => void = () => undefined;
const costMs = 4;
const app = defineStore({
  name: "app",
  tables: { rows: table<number>() },
  commands: {
    ping: () => undefined,
    work({ db }) {
      blockLeader(costMs);
      db.rows.set("count", (db.rows.get("count") ?? 0) + 1);
    },
  },
  queries: {
    report: () => blockLeader(costMs),
    count: ({ db }) => db.rows.get("count") ?? 0,
  },
  jobs: {
    charge: { maxAttempts: 1, run: (_: number, { complete }) => complete.work() },
    bulk: {
      maxAttempts: 1,
      run: (_: number, { complete }) => complete.work(undefined, { timeoutMs: 1_000 }),
      concurrency: 150,
    },
  },
});

async function start() {
  const cluster = await startCluster(app, { options: { tickMs: 100 } });
  const { world, run, leaderProcess } = cluster;
  const addresses = members.map(({ address }) => address);
  const open = (name: string) =>
    connect<typeof app>({ addresses }, getSystem(world.process(name, { identity: asClient() })));
  const [client, other] = [open("client"), open("other")];
  // The clients find the leader.
  await run(Promise.all([client.queries.count(), other.queries.count()]));
  await world.runFor(200);
  blockLeader = makeBlockable(world, leaderProcess().name);
  return { ...cluster, open, client, other };
}

const calls = {
  "command work": (store: Store<typeof app>) => store.commands.work(),
  "query report": (store: Store<typeof app>) => store.queries.report(),
};

describe("three times the calls that the leader can run", () => {
  it.each(Object.entries(calls))(
    "refuses only the excess of that caller: %s",
    async (handler, call) => {
      const { world, run, client, other, leader } = await start();
      const { term } = leader().cluster.status();
      const served: number[] = [];
      const otherMs: Promise<number>[] = [];
      const refused: [code: string, outcome: string, isPrompt: boolean][] = [];
      for (let ms = 0; ms < 12_000; ms += 20) {
        const startedAt = world.now();
        for (let i = 0; i < (3 * 20) / costMs; i++)
          call(client).then(
            () => served.push(world.now() - startedAt),
            ({ code, outcome }: StoreError) =>
              refused.push([code, outcome, world.now() - startedAt < 1_000]),
          );
        if (ms % 500 === 0) otherMs.push(call(other).then(() => world.now() - startedAt));
        await world.runFor(20);
      }
      expect(leader().cluster.status().alarms).toEqual([
        { type: "overloaded", message: expect.stringContaining(handler) },
      ]);
      await world.runFor(7_000);
      expect(Math.max(...(await Promise.all(otherMs)))).toBeLessThan(500);
      expect(served.length + refused.length).toBe((3 * 12_000) / costMs);
      expect(new Set(refused.map(String))).toEqual(new Set(["OCTOPII_BUSY,failed,true"]));
      expect(served.length * costMs).toBeGreaterThan(0.8 * 12_000);
      const startedAt = world.now();
      await run(call(client));
      expect(world.now() - startedAt).toBeLessThan(100);
      if (handler === "command work")
        expect(await run(client.queries.count())).toBe(served.length + otherMs.length + 1);
      await world.runFor(3_000);
      expect(leader().cluster.status()).toMatchObject({ term, alarms: [] });
    },
  );
});

it("serves a burst that takes several seconds", async () => {
  const { run, client } = await start();
  await run(Promise.all(Array.from({ length: 1_250 }, () => client.commands.work())));
  expect(await run(client.queries.count())).toBe(1_250);
});

it.each(Object.entries(calls))(
  "serves a pool whose long batches precede short ones: %s",
  { timeout: 60_000 },
  async (_handler, call) => {
    const { world, run, sleep, client } = await start();
    const endAt = world.now() + 7_000;
    let slowestMs = 0;
    const work = async (_: unknown, index: number): Promise<void> => {
      for (let startedAt = world.now(); startedAt < endAt; startedAt = world.now()) {
        await call(client);
        slowestMs = Math.max(slowestMs, world.now() - startedAt);
        await sleep(index % 50);
      }
    };
    await run(Promise.all(Array.from({ length: 750 }, work)));
    expect(slowestMs).toBeLessThan(1.5 * 750 * costMs);
  },
);

it("shares the leader among the flows behind one follower", async () => {
  const { world, run, follower, client } = await start();
  const flood = [true, false].flatMap((reserved) =>
    Array.from({ length: 1_500 }, () => follower().commands.work(undefined, { reserved })),
  );
  const settled = Promise.allSettled(flood);
  await world.runFor(1_000);
  const startedAt = world.now();
  await run(client.commands.work(undefined, { reserved: true }));
  await run(follower().jobs.wait(await run(client.jobs.enqueue("charge", 1))));
  expect(world.now() - startedAt).toBeLessThan(2_000);
  const results = await run(settled);
  const errors = results.flatMap((one) => (one.status === "rejected" ? [one.reason] : []));
  expect(new Set(errors.map(({ code, outcome }) => `${code} ${outcome}`))).toEqual(
    new Set(["OCTOPII_BUSY failed"]),
  );
  expect(await run(client.queries.count())).toBe(3_002 - errors.length);
});

it("joins a hedge to its original, and records the refusal of any other retry", async () => {
  const { world, run, client, leader, follower, leaderProcess } = await start();
  const time = Math.round(leaderProcess().clock.wallTime());
  const send = (id: string, length: number, timeoutMs: number, isSuspect = false) => {
    const calls = Array.from({ length }, () => ["work", null] as const);
    const batch = { id, time, calls, caller: "a", isSuspect };
    const { request, response } = commandMethod;
    const store = defineService("octopii-store.v1", { command: unary({ request, response }) });
    const reply = follower()
      .cluster.service(store, leader().cluster.id)
      .command(batch, { timeoutMs });
    return reply as Promise<BatchResponse>;
  };
  const first = send("first", 250, 10_000);
  await world.runFor(100);
  // Without joining, it would get the results that the first attempt has recorded so far.
  const hedge = send("first", 250, 10_000, true);
  const refused = await run(send("late", 1, 1_000, true));
  expect(refused.results?.map(isFailure)).toEqual([true]);
  expect((await run(hedge)).results).toHaveLength(250);
  expect(await run(first)).toEqual(await hedge);
  expect((await run(send("late", 1, 10_000))).results).toEqual(refused.results);
  expect(await run(client.queries.count())).toBe(250);
});

it("retries a refused `complete` without using an attempt", async () => {
  const { run, client } = await start();
  const ids = await run(
    Promise.all(Array.from({ length: 450 }, (_, i) => client.jobs.enqueue("bulk", i))),
  );
  for (const id of ids) await run(client.jobs.wait(id));
  expect(await run(client.queries.count())).toBe(450);
});

it("runs each call once if the leader changes within a batch", async () => {
  const { world, run, client, leader, follower } = await start();
  const done = Promise.all(Array.from({ length: 500 }, () => client.commands.work()));
  await world.runFor(300);
  await run(leader().cluster.transferLeadership(follower().cluster.id));
  await run(done);
  expect(await run(client.queries.count())).toBe(500);
});

it("stops running the commands whose callers have timed out", async () => {
  const { world, run, client } = await start();
  // Each timeout makes a batch of its own.
  const send = (_: unknown, i: number) =>
    client.commands.work(undefined, { timeoutMs: 500 + i / 9 });
  await run(Promise.allSettled(Array.from({ length: 500 }, send)));
  await world.runFor(3_000);
  expect(await run(client.queries.count())).toBeLessThan(600 / costMs);
});

it("builds an index while every node's turns take 500 ms", async () => {
  const users = table<{ team: number }, number>();
  const define = (indexed: typeof users | ReturnType<typeof index>) =>
    defineStore({
      name: "app",
      tables: { users: indexed as ReturnType<typeof index> },
      commands: {
        fill({ db }, from: number) {
          for (let key = from; key < from + 1_000; key++) db.users.set(key, { team: 1 });
        },
      },
      queries: { first: ({ db }) => db.users.by.team.range({ limit: 1 }).length },
    });
  const index = () => users.index("team", ["team"]);
  const cluster = await startCluster(define(users), { options: { tickMs: 100 } });
  const { world, run, leader, getProcess, powerCycle } = cluster;
  for (let from = 0; from < 15_000; from += 1_000) await run(leader().commands.fill(from));
  await powerCycle([1, 2, 3], 0, define(index()));
  const stops = members.map(({ id }) => getProcess(id).slowDown(500));
  // One step for each commit would take 30 commits of about three seconds.
  await world.runFor(35_000);
  for (const stop of stops) stop();
  expect(
    await run(leader().queries.first(undefined, { consistency: "stale", timeoutMs: 1_000 })),
  ).toBe(1);
});

it("serves a light caller before 50 others that have a backlog", async () => {
  const { world, run, open, other } = await start();
  const clients = Array.from({ length: 50 }, (_, index) => open(`busy${index}`));
  await run(Promise.all(clients.map((client) => client.queries.count())));
  const backlog = clients.flatMap(({ commands }) =>
    Array.from({ length: 30 }, () => commands.work()),
  );
  await world.runFor(2_500);
  let slowestMs = 0;
  for (let i = 0; i < 10; i++) {
    const startedAt = world.now();
    await run(other.commands.ping());
    slowestMs = Math.max(slowestMs, world.now() - startedAt);
  }
  expect(slowestMs).toBeLessThan(300);
  await run(Promise.all(backlog));
});
