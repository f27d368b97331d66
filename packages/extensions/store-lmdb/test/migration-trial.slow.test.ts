import { createStoreNode, defineStore, type Migration, table } from "@octopii/store";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished } from "vitest";
import { lmdbEngine } from "../src/index.ts";

const eventually = { timeout: 60_000 };
const tables = { prices: table<number>() };

const define = (migration?: Migration<typeof tables, typeof tables>) =>
  defineStore({
    name: "shop",
    version: migration ? 2 : 1,
    migrations: migration ? { 2: migration } : {},
    tables,
    commands: { add: ({ db }, price: number) => void db.prices.set(`item-${price}`, price) },
    queries: { list: ({ db }) => db.prices.range().map(({ value }) => value) },
  });

/** Returns a release that converts the prices to cents, and then calls `end`. */
const defineInCents = (end: () => void) =>
  define({
    from: tables,
    step({ db }) {
      for (const { key, value } of db.prices.range()) db.prices.set(key, 100 * value);
      end();
    },
  });

function fail(): never {
  throw new Error("Broken.");
}

function hang(): never {
  for (;;);
}

it("tries migrations on LMDB without keeping their writes", { timeout: 300_000 }, async () => {
  const real = await createRealCluster();
  const running = new Map<number, { close(): Promise<void> }>();
  async function deploy(id: number, code: ReturnType<typeof define>, requestTimeoutMs = 60_000) {
    await running.get(id)?.close();
    const options = { ...(await real.getOptions(id)), requestTimeoutMs };
    const node = createStoreNode(code, { ...options, engine: lmdbEngine() });
    running.set(id, node);
    onTestFinished(() => node.close());
    await node.start();
    const isReady = () => !node.cluster.status().cannotUseState;
    const readAlarm = () => node.cluster.status().alarms.find(({ type }) => type === "deployStuck");
    return { node, isReady, readAlarm };
  }
  async function expectStuck(code: ReturnType<typeof define>, cause: string): Promise<void> {
    // The trial of a hanging step takes three times this timeout.
    const { isReady, readAlarm } = await deploy(3, code, 1_000);
    await expect.poll(() => readAlarm()?.message ?? "", eventually).toContain(cause);
    expect(isReady()).toBe(false);
  }
  const old = define();
  const correct = defineInCents(() => undefined);
  const [first] = await Promise.all([deploy(1, old), deploy(2, old), deploy(3, old)]);
  for (const price of [1, 2]) await first.node.commands.add(price);

  for (const end of [fail, hang]) await expectStuck(defineInCents(end), "version 2 failed");
  await expect.poll((await deploy(3, correct)).isReady, eventually).toBe(true);
  const rolledBack = await deploy(3, old);
  await expect.poll(rolledBack.isReady, eventually).toBe(true);
  expect(await rolledBack.node.queries.list(undefined, { consistency: "stale" })).toEqual([1, 2]);

  const upgraded = await deploy(3, correct);
  await expect.poll(upgraded.isReady, eventually).toBe(true);
  await deploy(2, correct);
  expect(await upgraded.node.queries.list()).toEqual([100, 200]);
  await expectStuck(old, "version 2 or later");
});
