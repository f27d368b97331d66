import { describe, expect, it } from "vitest";
import { defineStore, table } from "../../src/index.js";
import { startCluster } from "../support/cluster.js";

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
          2({ db }, cursor) {
            db.prices.set("tea", (db.prices.get("tea") ?? 0) * 100);
            return getCursor(cursor as never);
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

  it("fails if it returns the cursor that it received", async () => {
    expect((await upgrade(() => ({ after: "tea" }))).result).toMatchObject(failed);
  });

  it("may modify its cursor and return it", async () => {
    const count = (cursor = { steps: 0 }) => (++cursor.steps < 3 ? cursor : undefined);
    expect((await upgrade(count)).result).toBe(4_000_000);
  });
});
