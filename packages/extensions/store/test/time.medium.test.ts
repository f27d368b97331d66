import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import type { TimerOptions } from "../src/definition/timers.ts";
import { defineStore, table } from "../src/index.ts";

const dayMs = 86_400_000;
const ids = [1, 2, 3];
const definition = defineStore({
  name: "time",
  tables: { counts: table<number>() },
  commands: {
    now: ({ now }) => now,
    count({ db }, key: string) {
      db.counts.set(key, (db.counts.get(key) ?? 0) + 1);
    },
    set: ({ schedule }, timer: TimerOptions) => schedule(timer, "count", timer.key),
  },
  queries: {
    now: ({ now }) => now,
    counts: ({ db }) => db.counts.range().map(({ key, value }) => `${key} ${value}`),
  },
});

async function start() {
  const cluster = await startCluster(definition);
  const { world, nodes, run, leader } = cluster;
  const getTrueTime = (): number => world.clock().wallTime();
  return {
    ...cluster,
    getTrueTime,
    getError: async (call: Promise<number>) => Math.abs((await run(call)) - getTrueTime()),
    step: (id: number, ms: number) => world.process(`n${id}`).stepWallClock(ms),
    getAlarms: () => nodes.map((node) => node.cluster.status().alarms.map(({ type }) => type)),
    getCounts: () => run(leader().queries.counts()),
  };
}

describe("a wrong clock", () => {
  it.each([30, -30])("of %d days on the leader only raises an alarm there", async (days) => {
    const { world, run, leader, step, getError, getAlarms, getCounts } = await start();
    const { commands, cluster } = leader();
    await run(commands.count("key", { idempotencyKey: "a" }));
    await run(commands.set({ key: "soon", afterMs: 2_000 }));
    await run(commands.set({ key: "late", afterMs: dayMs }));
    step(cluster.id, days * dayMs);
    expect(await getError(commands.now())).toBeLessThan(50);
    await world.runFor(2_100);
    await run(commands.count("key", { idempotencyKey: "a" }));
    expect(await getCounts()).toEqual(["key 1", "soon 1"]);
    expect(getAlarms()).toEqual(ids.map((id) => (id === cluster.id ? ["clockSkew"] : [])));
    expect(cluster.status().alarms[0]?.message).toContain("30.0 days");
    step(cluster.id, -days * dayMs);
    await world.runFor(2_100);
    expect(getAlarms()).toEqual([[], [], []]);
  });

  it("has an alarm whose message follows large changes, and ignores small ones", async () => {
    const { world, leader, step } = await start();
    const { cluster } = leader();
    const stepAndRead = async (ms: number) => {
      step(cluster.id, ms);
      await world.runFor(2_100);
      return cluster.status().alarms[0]?.message;
    };
    expect(await stepAndRead(60_000)).toContain("60 s ahead of");
    expect(await stepAndRead(3_000)).toContain("60 s ahead of");
    expect(await stepAndRead(-123_000)).toContain("60 s behind");
    expect(await stepAndRead(-dayMs)).toContain("1.0 days behind");
  });

  it.each([30, -30])("of %d days does not count at a restart of all nodes", async (days) => {
    const { world, nodes, run, restart, elect, step, getError } = await start();
    // Node 1 can win the election below only if it has the whole log.
    await world.runFor(1_000);
    await run(Promise.all(nodes.map((node) => node.close())));
    await world.runFor(60_000);
    step(1, days * dayMs);
    for (const id of ids) await restart(id);
    const startedAt = world.now();
    for (const node of nodes.slice(1)) node.cluster.setElectionEnabled(false);
    expect((await elect()).cluster.id).toBe(1);
    expect(world.now() - startedAt).toBeLessThan(900);
    for (const node of nodes) expect(await getError(node.commands.now())).toBeLessThan(50);
  });
});

describe("a clock that ran fast while its node was cut off", () => {
  async function startFast() {
    const cluster = await start();
    const { world, run } = cluster;
    const node = cluster.follower();
    const name = `n${node.cluster.id}`;
    const query = () => node.queries.now(undefined, { consistency: "stale" });
    world.process(name).setClockRate(300_000);
    world.network.isolate(name);
    await world.runFor(20_000);
    await run(query());
    world.network.heal();
    await world.runFor(2_000);
    return { ...cluster, node, query };
  }

  it("does not move the store's time when that node leads", async () => {
    const { world, run, leader, node, getError } = await startFast();
    await run(leader().cluster.transferLeadership(node.cluster.id));
    await world.runUntil(() => node.isExecuting);
    expect(await getError(node.commands.now())).toBeLessThan(500);
  });

  it("loses its lead, although it still runs fast", async () => {
    const { world, query, getError } = await startFast();
    const errorMs = await getError(query());
    await world.runFor(20_000);
    expect(await getError(query())).toBeLessThan(errorMs - 1_000);
  });
});

it("waits for slow reports of the clocks before it runs a command after a pause", async () => {
  const { world, run, leader } = await startCluster(definition, { options: { tickMs: 200 } });
  const { commands } = leader();
  await world.runFor(1_500);
  for (const id of ids) world.process(`n${id}`).suspend();
  await world.runFor(60_000);
  for (const from of ids)
    for (const to of ids) if (from !== to) world.network.clog(`n${from}`, `n${to}`);
  for (const id of ids) world.process(`n${id}`).resume();
  const sentAt = world.clock().wallTime();
  const call = commands.now();
  await world.runFor(400);
  world.network.heal();
  expect(await run(call)).toBeGreaterThanOrEqual(sentAt - 500);
});

it("runs a command at the current time after the leader's machine was suspended", async () => {
  const { world, leader, getError } = await start();
  const { commands } = leader();
  for (const id of ids) world.process(`n${id}`).suspend();
  await world.runFor(60_000);
  for (const id of ids) world.process(`n${id}`).resume();
  expect(await getError(commands.now())).toBeLessThan(50);
});

// The node first reads the reports that were sent before its connections timed out. The lengths of
// the pause vary the time between its new connections, its next check and the next reports.
it.each(
  [3, 5].flatMap((size) => [0, 200, 400, 600, 800].map((ms) => [size, 12_000 + ms] as const)),
)(
  "raises no alarm about time after the leader of %d nodes was paused for %d ms",
  async (size, pauseMs) => {
    const raised: string[] = [];
    const { world, run, leader, follower } = await startCluster(definition, {
      size,
      options: { tickMs: 100 },
      simulation: { transport: { idleTimeoutMs: 2_000 } },
      dependencies: { onEvent: (event) => event.type === "alarm" && raised.push(event.alarm.type) },
    });
    world.network.configure({ minDelayMs: 60 });
    await world.runFor(2_000);
    const paused = world.process(`n${leader().cluster.id}`);
    const { commands } = follower();
    paused.pause();
    await world.runFor(11_000);
    await run(commands.count("key"));
    await world.runFor(pauseMs - 11_000);
    paused.resume();
    await world.runFor(3_000);
    expect(raised.filter((type) => ["timeAhead", "clockSkew"].includes(type))).toEqual([]);
  },
);

it("gives a query the current time on every node of an idle store", async () => {
  const { world, nodes, run, leader, follower, restart, getError } = await start();
  const { commitIndex } = leader().cluster.status();
  await world.runFor(5_000);
  for (const { queries } of nodes)
    for (const consistency of ["linearizable", "stale"] as const)
      expect(await getError(queries.now(undefined, { consistency }))).toBeLessThan(20);
  expect(await getError((await restart(follower().cluster.id)).queries.now())).toBeLessThan(20);
  expect(leader().cluster.status().commitIndex).toBe(commitIndex);
  const written = await run(leader().commands.now());
  expect(await run(follower().queries.now())).toBeGreaterThanOrEqual(written);
});

describe("a store time that is ahead", () => {
  async function startAhead() {
    const cluster = await start();
    const { world, run, leader, step } = cluster;
    for (const id of ids) step(id, 30 * dayMs);
    await world.runFor(1_100);
    await run(leader().commands.count("old", { idempotencyKey: "a" }));
    // Deletes that batch's record, so that no earlier batch time is accepted any more.
    for (const id of ids) step(id, 600_000);
    await world.runFor(1_100);
    const aheadAt = await run(leader().commands.now());
    for (const id of ids) step(id, -30 * dayMs - 600_000);
    await world.runFor(3_100);
    return { ...cluster, aheadAt };
  }

  it("keeps running, and raises an alarm on every node", async () => {
    const { run, follower, getAlarms, aheadAt } = await startAhead();
    expect(getAlarms()).toEqual(ids.map(() => ["timeAhead"]));
    expect(await run(follower().commands.now())).toBeGreaterThan(aheadAt + 1_000);
  });

  it("keeps its alarm on a node that was paused, and with a voter down", async () => {
    const { world, leader, follower, restart } = await startAhead();
    const { cluster } = follower();
    const getTypes = (node = cluster) => node.status().alarms.map(({ type }) => type);
    world.process(`n${cluster.id}`).pause();
    await world.runFor(12_000);
    world.process(`n${cluster.id}`).resume();
    for (let step = 0; step < 30; step++) {
      await world.runFor(100);
      expect(getTypes()).toContain("timeAhead");
    }
    world.process(`n${leader().cluster.id}`).pause();
    const restarted = await restart(cluster.id);
    await world.runFor(5_000);
    expect(getTypes(restarted.cluster)).toContain("timeAhead");
  });

  it("is corrected by resetTime(), without losing or repeating work", async () => {
    const cluster = await startAhead();
    const { world, nodes, run, leader, follower, getError, getAlarms, getCounts } = cluster;
    await run(leader().commands.set({ key: "delay", afterMs: 3_000 }));
    const at = cluster.getTrueTime() + 30 * dayMs + 603_000;
    await run(leader().commands.set({ key: "date", at }));
    await run(follower().cluster.resetTime());
    await run(leader().commands.set({ key: "new", at: cluster.getTrueTime() + 6_000 }));
    for (const node of nodes) {
      expect(await getError(node.queries.now())).toBeLessThan(50);
      await run(node.commands.count("old", { idempotencyKey: "a" }));
    }
    await world.runFor(4_000);
    expect(await getCounts()).toEqual(["delay 1", "old 1"]);
    expect(getAlarms()).toEqual([[], [], []]);
    for (const id of ids) await cluster.restart(id);
    await world.runFor(10_000);
    expect(await getCounts()).toEqual(["delay 1", "new 1", "old 1"]);
    expect(await getError(follower().commands.now())).toBeLessThan(50);
    for (const id of ids) cluster.step(id, at - cluster.getTrueTime());
    await world.runFor(11_000);
    expect(await getCounts()).toContain("date 1");
  });
});
