import { members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { defineStore, memoryEngine, table } from "../src/index.ts";

const text = "x".repeat(1_000);
const step = "x".repeat(15);
const logs = Array.from({ length: 400 }, (_, i) => `log${i}`);
const noSpace = { code: "OCTOPII_NO_SPACE", outcome: "failed" };
const retries = { maxAttempts: 2, retryDelayMs: 5_000 };

function createStore(onJob: () => void = () => undefined) {
  return defineStore({
    name: "space",
    tables: { rows: table<string>(), counts: table<number>() },
    commands: {
      put: ({ db }, key: string) => db.rows.set(key, text),
      remove: ({ db }, key: string) => db.rows.delete(key),
      move({ db }, key: string) {
        db.rows.set(key.toUpperCase(), text);
        db.rows.delete(key);
      },
      createLogs({ db }) {
        for (const key of logs) db.rows.set(key, "");
      },
      append: ({ db }, key: string) => db.rows.set(key, (db.rows.get(key) ?? "") + step),
      echo: () => text,
      count: ({ db }, count: number) => db.counts.set("n", count),
      later({ schedule, enqueue }, key: string) {
        schedule({ key: "put", afterMs: 1_000 }, "put", key);
        schedule({ key: "remove", afterMs: 1_000 }, "remove", "k0");
        enqueue("notify", undefined);
      },
    },
    queries: { has: ({ db }, key: string) => db.rows.get(key) !== undefined },
    jobs: { notify: { ...retries, run: onJob } },
  });
}

it("stops concurrent commands at the quota, and accepts those that do not grow the data", async () => {
  const cluster = await startCluster(createStore(), { options: { maxDataBytes: 10_000 } });
  const { run, world, nodes } = cluster;
  const { commands, queries } = cluster.follower();
  await run(commands.count(1));
  const puts = Array.from({ length: 100 }, (_, i) => commands.put(`k${i}`));
  const results = await run(Promise.allSettled(puts));
  expect(results.filter(({ status }) => status === "fulfilled")).toHaveLength(10);
  expect(results.at(-1)).toMatchObject({ reason: noSpace });
  expect(cluster.leader().cluster.status().alarms).toMatchObject([{ type: "quotaExceeded" }]);
  const start = world.now();
  await expect(run(commands.put("new", { idempotencyKey: "a" }))).rejects.toMatchObject(noSpace);
  expect(world.now() - start).toBeLessThan(100);
  await expect(run(commands.later("new"))).rejects.toMatchObject(noSpace);
  expect(await run(queries.has("new"))).toBe(false);
  await run(Promise.all([commands.put("k0"), commands.move("k1"), commands.count(2 ** 31)]));

  await run(commands.remove("k0", { idempotencyKey: "b" }));
  await world.runFor(1_100);
  expect(nodes.flatMap((node) => node.cluster.status().alarms)).toEqual([]);
  await run(commands.put("new", { idempotencyKey: "a" }));
});

it("limits the total of small steps beyond the quota", async () => {
  const cluster = await startCluster(createStore(), { options: { maxDataBytes: 1_000 } });
  const { commands } = cluster.leader();
  await cluster.run(commands.createLogs());
  const accepted: number[] = [];
  for (let round = 0; round < 12; round++) {
    const steps = logs.map((key) => commands.append(key));
    const results = await cluster.run(Promise.allSettled(steps));
    accepted.push(results.filter(({ status }) => status === "fulfilled").length);
  }
  const total = accepted.reduce((sum, count) => sum + count);
  expect(total * step.length).toBeGreaterThan(60 * 1024);
  expect(total * step.length).toBeLessThanOrEqual(64 * 1024);
  await expect(cluster.run(commands.append("log0"))).rejects.toMatchObject(noSpace);
  await cluster.run(commands.append("log2", { reserved: true }));
  await cluster.run(commands.remove("log1"));
  await cluster.run(commands.append("log0"));
});

it("counts idempotency keys, and still replays results and deletes at the quota", async () => {
  const cluster = await startCluster(createStore(), { options: { maxDataBytes: 5_000 } });
  const { commands } = cluster.leader();
  const echo = (key: number) => cluster.run(commands.echo(undefined, { idempotencyKey: `${key}` }));
  await cluster.run(commands.append("log0").then(() => commands.append("log1")));
  for (let key = 0; key < 5; key++) await echo(key);
  await expect(echo(5)).rejects.toMatchObject(noSpace);
  expect(await echo(0)).toBe(text);
  await cluster.run(commands.remove("log0", { idempotencyKey: "remove" }));
});

it("deletes expired keys and records on an idle store at the quota, and then rests", {
  // It simulates a minute of a full cluster, which takes about 15 s on a loaded machine.
  timeout: 120_000,
}, async () => {
  const engine = memoryEngine();
  const limits = { maxDataBytes: 1_500_000, maxEntryBytes: 65_536 };
  const cluster = await startCluster(createStore(), {
    options: (id) => ({
      ...limits,
      ...(id === 1 && { engine }),
    }),
  });
  const { run, world, nodes } = cluster;
  const { commands } = cluster.leader();
  const keys = Array.from({ length: 1_500 }, (_, i) => `${i}`.padEnd(256, "k"));
  await run(
    Promise.allSettled(keys.map((key) => commands.echo(undefined, { idempotencyKey: key }))),
  );
  await expect(run(commands.put("k0"))).rejects.toMatchObject(noSpace);
  const expectNoWrites = async (): Promise<void> => {
    const { commitIndex } = cluster.leader().cluster.status();
    await world.runFor(21_000);
    expect(cluster.leader().cluster.status().commitIndex).toBe(commitIndex);
  };
  await expectNoWrites();
  for (const { id } of members) world.process(`n${id}`).stepWallClock(25 * 3_600_000);
  await world.runFor(20_000);
  for (const node of nodes)
    expect(node.cluster.status()).toMatchObject({ alarms: [], disk: { dataBytes: 0 } });
  expect([...engine.range("$requests\0", "$requests\x01", false)]).toEqual([]);
  await expectNoWrites();
});

it("keeps the size of the data across a snapshot and a restart", async () => {
  const cluster = await startCluster(createStore(), { options: { maxDataBytes: 1_000 } });
  await cluster.run(cluster.leader().commands.put("k0"));
  await cluster.run(cluster.leader().cluster.snapshot());
  const node = await cluster.restart(cluster.leader().cluster.id);
  await cluster.world.runFor(2_000);
  const [first, ...others] = cluster.nodes.map((one) => one.cluster.status().disk?.dataBytes);
  expect(others).toEqual([first, first]);
  expect(node.cluster.status().alarms).toMatchObject([{ type: "quotaExceeded" }]);
  await expect(cluster.run(node.commands.put("k1"))).rejects.toMatchObject(noSpace);
});

it("postpones a growing timer while a follower is low, and runs other timers and jobs", async () => {
  let attempts = 0;
  const store = createStore(() => {
    if (++attempts === 1) throw new Error("Not yet");
  });
  const cluster = await startCluster(store, {
    options: { minFreeBytes: 2 ** 30, timers: retries },
  });
  const { run, world } = cluster;
  const { commands, queries } = cluster.leader();
  const { disk } = world.process(`n${cluster.follower().cluster.id}`);
  await run(commands.put("k0"));
  await world.runFor(1_500 - (world.now() % 1_000));
  disk.configure({ capacityBytes: 2 ** 29 });
  await run(commands.later("new"));
  await world.runFor(30_000);
  expect(await run(Promise.all([queries.has("k0"), queries.has("new")]))).toEqual([false, false]);
  expect(attempts).toBe(2);
  await expect(run(commands.put("k1"))).rejects.toMatchObject(noSpace);
  disk.configure({ capacityBytes: 2 ** 40 });
  await world.runFor(7_000);
  expect(await run(queries.has("new"))).toBe(true);
});
