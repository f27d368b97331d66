import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { defineStore, table } from "../../src/index.ts";

const shop = defineStore({
  name: "shop",
  tables: {
    items: table<{ price: number; tags: string[] }, number>()
      .index("price", ["price"])
      .index("tag", ["tags[]", "price"]),
  },
  commands: {
    raise({ db: { items } }, index: "price" | "tag") {
      for (const price of [10, 20, 30]) items.set(price, { price, tags: ["a", "b"] });
      const rows =
        index === "price"
          ? items.by.price.iterate({ lt: [25] })
          : items.by.tag.iterate({ prefix: ["a"], limit: 2 });
      for (const { key, value } of rows) items.update(key, { price: value.price + 1 });
      return [...items.by.tag.iterate()].map(({ value }) => value.price);
    },
  },
});

it.each(["price", "tag"] as const)("returns a row once if the loop moves it: %s", async (index) => {
  const { run, leader } = await startCluster(shop);
  expect(await run(leader().commands.raise(index))).toEqual([11, 21, 30, 11, 21, 30]);
});
