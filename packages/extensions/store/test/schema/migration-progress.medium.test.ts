import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { readTables } from "../../src/admin.ts";
import { defineStore, type Engine, memoryEngine, table } from "../../src/index.ts";

/** Version 2 converts a price to cents in a step that ends with `getCursor`. */
const definePrices = (getCursor?: (cursor: never) => unknown) =>
  defineStore({
    name: "prices",
    tables: { prices: table<number>() },
    commands: { set: ({ db }, price: number) => db.prices.set("tea", price) },
    queries: { get: ({ db }) => db.prices.get("tea") },
    version: getCursor ? 2 : 1,
    migrations: getCursor
      ? {
          2: {
            from: { prices: table<number>() },
            step({ db }, cursor) {
              db.prices.set("tea", (db.prices.get("tea") ?? 0) * 100);
              return getCursor(cursor as never);
            },
          },
        }
      : {},
  });

async function upgrade(getCursor: (cursor: never) => unknown) {
  const { run, leader, restart } = await startCluster(definePrices());
  await run(leader().commands.set(4));
  const deploy = async (definition: ReturnType<typeof definePrices>) => {
    for (const id of [1, 2]) await restart(id, definition);
    const { queries } = await restart(3, definition);
    return run(queries.get().catch((error: unknown) => error));
  };
  return { result: await deploy(definePrices(getCursor)), deploy };
}

const failed = { code: "OCTOPII_STORE_MIGRATION_FAILED" };

describe("a migration step", () => {
  it("ends the migration by returning null", async () => {
    expect((await upgrade(() => null)).result).toBe(400);
  });

  it("changes nothing if it returns a boolean, so the old version still runs", async () => {
    const { result, deploy } = await upgrade(() => true);
    expect(result).toMatchObject(failed);
    expect(await deploy(definePrices())).toBe(4);
  });

  it.each([
    ["is constant", () => ({ after: "tea" })],
    ["changes while the rows stay the same", (count = 0) => count + 1],
  ])("fails before it changes a row if its cursor %s", async (_, getCursor) => {
    const { result, deploy } = await upgrade(getCursor);
    expect(result).toMatchObject(failed);
    expect(await deploy(definePrices())).toBe(4);
  });

  it("fails before it converts a row twice if its cursor starts over", async () => {
    const define = (version: number) =>
      defineStore({
        name: "prices",
        version,
        tables: { prices: table<number, number>() },
        commands: { set: ({ db }, key: number) => db.prices.set(key, 4) },
        queries: { all: ({ db }) => db.prices.range().map(({ value }) => value) },
        migrations:
          version === 1
            ? {}
            : {
                2: {
                  from: { prices: table<number, number>() },
                  step({ db }, cursor) {
                    const page = db.prices.page({ cursor, limit: 1 });
                    for (const { key, value } of page.entries) db.prices.set(key, value * 100);
                    return page.cursor ?? -1;
                  },
                },
              },
      });
    const engines: Engine[] = [];
    const { run, leader, restart, nodes } = await startCluster(define(1), {
      options: (id) => {
        engines[id] = memoryEngine();
        return { engine: engines[id] };
      },
    });
    await run(Promise.all([0, 1, 2].map((key) => leader().commands.set(key))));
    for (const id of [1, 2, 3]) await restart(id, define(2));
    await expect(run(Promise.all(nodes.map(({ queries }) => queries.all())))).rejects.toMatchObject(
      failed,
    );
    const entries = readTables(define(2), engines[1] as Engine).prices.range();
    expect(entries.map(({ value }) => value)).toEqual([400, 400, 400]);
  });

  it("fails before it converts a row twice if it gets stuck after its first step", async () => {
    const stuck = defineStore({
      name: "prices",
      version: 2,
      tables: { prices: table<number>() },
      commands: { set: ({ db }, price: number) => db.prices.set("tea", price) },
      queries: { get: ({ db }) => db.prices.get("tea") },
      migrations: {
        2: {
          from: { prices: table<number>() },
          step({ db }, cursor) {
            const step = Number(cursor ?? 0);
            if (step > 0) db.prices.set("tea", (db.prices.get("tea") ?? 0) * 100);
            return step + 1;
          },
        },
      },
    });
    const engines: Engine[] = [];
    const { run, leader, restart, nodes } = await startCluster(definePrices(), {
      options: (id) => {
        engines[id] = memoryEngine();
        return { engine: engines[id] };
      },
    });
    await run(leader().commands.set(4));
    for (const id of [1, 2, 3]) await restart(id, stuck);
    for (const { queries } of nodes) await expect(run(queries.get())).rejects.toMatchObject(failed);
    expect(readTables(stuck, engines[1] as Engine).prices.get("tea")).toBe(400);
  });

  it("may modify its cursor and return it", async () => {
    const count = (cursor = { steps: 0 }) => (++cursor.steps < 3 ? cursor : undefined);
    expect((await upgrade(count)).result).toBe(4_000_000);
  });
});
