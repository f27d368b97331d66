import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import type { RangeOptions } from "../../src/definition/table.ts";
import { defineStore, table } from "../../src/index.ts";
import { createRangeFilter } from "../../src/node/admin/compare-rows.ts";

type DayKey = [tenant: string, day: number, order: string];

const store = defineStore({
  name: "bounds",
  tables: { orders: table<true, DayKey>() },
  commands: {
    fill({ db }) {
      for (const day of [1, 2, 3]) db.orders.set(["acme", day, "order"], true);
    },
  },
  queries: {
    days: ({ db }, options: RangeOptions<DayKey>) =>
      db.orders.range(options).map(({ key }) => key[1]),
  },
});

describe("the bounds of a range", () => {
  it("compare only the elements that they have", async () => {
    const { run, leader } = await startCluster(store);
    const { commands, queries } = leader();
    await run(commands.fill());
    const days = { gt: [3], gte: [2, 3], lt: [1], lte: [1, 2] };
    for (const [name, expected] of Object.entries(days))
      expect(await run(queries.days({ prefix: [], [name]: ["acme", 2] }))).toEqual(expected);
  });

  it("need a prefix if a tuple limits only one side", async () => {
    const orders = table<{ tenant: string; day: number }, [string, number]>()
      .index("both", ["tenant", "day"])
      .index("day", ["day"]);
    const tenants = defineStore({
      name: "tenants",
      tables: { orders },
      commands: {
        test({ db }) {
          for (const tenant of ["a", "b"]) db.orders.insert([tenant, 1], { tenant, day: 1 });
          const ranges: object[] = [
            { gte: ["a", 1] },
            { lte: ["b"] },
            { lt: ["b", 1] },
            { gt: ["a", 0], gte: ["a", 1] },
          ];
          const methods = ["range", "iterate", "page", "keys", "keyPage", "count"] as const;
          for (const range of ranges)
            expect(() => createRangeFilter({ table: "orders", ...range })).toThrow("no prefix");
          for (const rows of [db.orders, db.orders.by.both]) {
            for (const method of methods)
              for (const range of ranges) expect(() => rows[method](range)).toThrow("no prefix");
            expect(rows.count({ prefix: ["a"], gte: ["a", 1] })).toBe(1);
            expect(rows.count({ prefix: [], gte: ["a", 1] })).toBe(2);
            expect(rows.count({ gte: ["a", 1], lte: ["a"] })).toBe(1);
          }
          return db.orders.by.day.count({ gte: [1] });
        },
      },
    });
    const { run, leader } = await startCluster(tenants);
    expect(await run(leader().commands.test())).toBe(2);
  });

  it("must not be undefined", async () => {
    const { run, leader } = await startCluster(store);
    for (const name of ["prefix", "gt", "gte", "lt", "lte"])
      await expect(run(leader().queries.days({ [name]: undefined }))).rejects.toMatchObject({
        code: "OCTOPII_STORE_INVALID_VALUE",
        message: expect.stringContaining(`The ${name} for table orders is undefined`),
      });
    expect(() => leader().watch("orders", { prefix: undefined as never })).toThrow("is undefined");
  });
});
