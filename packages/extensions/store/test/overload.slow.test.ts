import { describe, expect, it } from "vitest";
import { makeBlockable } from "../../../../tools/suite/make-blockable.js";
import {
  asClient,
  getSystem,
  members,
  startCluster,
} from "../../../../tools/suite/simulated-cluster.js";
import { connect, defineStore, type Store, type StoreError, table } from "../src/index.js";

/** Simulates the time that handlers take on the leader. */
let blockLeader: (ms: number) => void = () => undefined;
const costMs = 4;
const app = defineStore({
  name: "app",
  tables: { rows: table<number>() },
  commands: {
    work({ db }) {
      blockLeader(costMs);
      db.rows.set("count", (db.rows.get("count") ?? 0) + 1);
    },
  },
  queries: {
    report: () => blockLeader(costMs),
    count: ({ db }) => db.rows.get("count") ?? 0,
  },
});

async function start() {
  const cluster = await startCluster(app, { options: { tickMs: 100 } });
  const { world, run, leaderProcess } = cluster;
  const process = world.process("client", { identity: asClient() });
  const addresses = members.map(({ address }) => address);
  const client = connect<typeof app>({ addresses }, getSystem(process));
  // The client finds the leader.
  await run(client.queries.count());
  await world.runFor(200);
  blockLeader = makeBlockable(world, leaderProcess().name);
  return { ...cluster, client };
}

const calls = {
  "command work": (store: Store<typeof app>) => store.commands.work(),
  "query report": (store: Store<typeof app>) => store.queries.report(),
};

describe("three times the calls that the leader can run", { timeout: 60_000 }, () => {
  it.each(Object.entries(calls))("refuses the excess at once: %s", async (handler, call) => {
    const { world, run, client, leader } = await start();
    const { term } = leader().cluster.status();
    const served: number[] = [];
    const refused: [code: string, outcome: string, isPrompt: boolean][] = [];
    for (let ms = 0; ms < 12_000; ms += 20) {
      const startedAt = world.now();
      for (let i = 0; i < (3 * 20) / costMs; i++)
        call(client).then(
          () => served.push(world.now() - startedAt),
          ({ code, outcome }: StoreError) =>
            refused.push([code, outcome, world.now() - startedAt < 10]),
        );
      await world.runFor(20);
      // Once the first burst has been served, the backlog stays at about a second of work.
      const pending = (3 * (ms + 20)) / costMs - served.length - refused.length;
      if (ms > 4_000) expect(pending * costMs).toBeLessThan(1_500);
    }
    expect(leader().cluster.status().alarms).toEqual([
      { type: "overloaded", message: expect.stringContaining(handler) },
    ]);
    await world.runFor(2_000);
    expect(served.length + refused.length).toBe((3 * 12_000) / costMs);
    expect(new Set(refused.map(String))).toEqual(new Set(["OCTOPII_BUSY,failed,true"]));
    expect(served.length * costMs).toBeGreaterThan(0.8 * 12_000);
    const startedAt = world.now();
    await run(call(client));
    expect(world.now() - startedAt).toBeLessThan(100);
    if (handler === "command work")
      expect(await run(client.queries.count())).toBe(served.length + 1);
    await world.runFor(3_000);
    expect(leader().cluster.status()).toMatchObject({ term, alarms: [] });
  });
});

it("serves a burst that takes several seconds", { timeout: 60_000 }, async () => {
  const { run, client } = await start();
  await run(Promise.all(Array.from({ length: 1_500 }, () => client.commands.work())));
  expect(await run(client.queries.count())).toBe(1_500);
});

it("serves a pool with a fixed concurrency, whose calls wait longer", {
  timeout: 60_000,
}, async () => {
  const { run, sleep, client } = await start();
  const work = async (_: unknown, index: number): Promise<void> => {
    for (let i = 0; i < 4; i++) {
      await sleep((7 * index + i) % 50);
      await client.commands.work();
    }
  };
  await run(Promise.all(Array.from({ length: 400 }, work)));
  expect(await run(client.queries.count())).toBe(1_600);
});

it("stops running the commands whose callers have timed out", { timeout: 60_000 }, async () => {
  const { world, run, client } = await start();
  // Each timeout makes a batch of its own.
  const send = (_: unknown, i: number) =>
    client.commands.work(undefined, { timeoutMs: 500 + i / 9 });
  await run(Promise.allSettled(Array.from({ length: 500 }, send)));
  await world.runFor(3_000);
  expect(await run(client.queries.count())).toBeLessThan(600 / costMs);
});

it("builds an index while every node's turns take 500 ms", { timeout: 60_000 }, async () => {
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
