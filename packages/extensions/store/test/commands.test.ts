import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import { defineModule, defineStore, isRejection, table } from "../src/index.ts";

const audit = defineModule({
  tables: { elections: table<number>() },
  queries: { elections: ({ db }) => db.elections.get("count") },
  onElected: ({ db }) => db.elections.set("count", (db.elections.get("count") ?? 0) + 1),
});

const shop = defineStore({
  name: "shop",
  include: [audit],
  tables: { stock: table<number>() },
  commands: {
    restock: ({ db }, input: { sku: string; quantity: number }) =>
      db.stock.set(input.sku, input.quantity),
    reserve: {
      input: z.object({ sku: z.string(), quantity: z.number().positive().default(1) }),
      run({ db, reject }, { sku, quantity }) {
        expectTypeOf(quantity).toEqualTypeOf<number>();
        const available = db.stock.get(sku) ?? 0;
        db.stock.set(sku, available - quantity);
        if (available < quantity) return reject("OUT_OF_STOCK", { available });
        return available - quantity;
      },
    },
  },
  queries: { available: ({ db }, sku: string) => db.stock.get(sku) ?? 0 },
});

describe("commands", () => {
  it("commit on the leader, and queries on every node see them", async () => {
    const { run, leader, nodes } = await startCluster(shop);
    await run(leader().commands.restock({ sku: "tea", quantity: 3 }));
    const left = await run(leader().commands.reserve({ sku: "tea" }));
    expectTypeOf(left).toEqualTypeOf<number>();
    expect(left).toBe(2);
    expect(await run(Promise.all(nodes.map((node) => node.queries.available("tea"))))).toEqual([
      2, 2, 2,
    ]);
  });

  it("roll back a rejection, which has a typed code and data", async () => {
    const { run, leader } = await startCluster(shop);
    const error = await run(
      leader()
        .commands.reserve({ sku: "tea" })
        .catch((one: unknown) => one),
    );
    if (!isRejection<typeof shop>(error)) throw error;
    expectTypeOf(error.code).toEqualTypeOf<"OUT_OF_STOCK" | "KEY_EXISTS">();
    if (error.code === "KEY_EXISTS") throw error;
    expectTypeOf(error.data).toEqualTypeOf<{ available: number }>();
    expect(error).toMatchObject({ code: "OUT_OF_STOCK", data: { available: 0 } });
    expect(await run(leader().queries.available("tea"))).toBe(0);
  });

  it("run after onElected of each new leader", async () => {
    const { run, leader, elect, restart } = await startCluster(shop);
    expect(await run(leader().queries.elections())).toBe(1);
    await restart(leader().cluster.id);
    expect(await run((await elect()).queries.elections())).toBe(2);
  });
});
