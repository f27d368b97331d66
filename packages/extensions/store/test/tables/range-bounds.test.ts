import { describe, expect, it } from "vitest";
import { startCluster } from "../../../../../tools/suite/simulated-store-cluster.js";
import type { RangeOptions } from "../../src/definition/table.js";
import { defineStore, table } from "../../src/index.js";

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
      expect(await run(queries.days({ [name]: ["acme", 2] }))).toEqual(expected);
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
