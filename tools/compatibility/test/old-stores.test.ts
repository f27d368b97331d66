import { expect, it } from "vitest";
import {
  createStoreNode,
  defineStore,
  table,
} from "../../../packages/extensions/store/src/index.ts";
import { noopLogger } from "../../../packages/internal/common/src/index.ts";
import { readFixture } from "../fixture.ts";
import { getDependencies, getNodeOptions, simulate, sleep, spawn } from "../simulation.ts";

// In format 1, a row that was older than its table's TTL never expired.
it.each([
  ["keeps old rows if the upgrade adds it", 1_000, 7],
  ["reaches old rows if a later deploy adds it", undefined, undefined],
])("a TTL %s", (_, firstTtlMs, expected) =>
  simulate(async (world) => {
    let process = spawn(world, 1, readFixture("7c840acd/store-directory"));
    let total: unknown;
    for (const ttlMs of [firstTtlMs, 1_000]) {
      const definition = defineStore({
        name: "ledger",
        tables: { totals: table<number>({ ttlMs }) },
        queries: { total: ({ db }, name: string) => db.totals.get(name) },
      });
      process = process.restart();
      const dependencies = { ...getDependencies(process), logger: noopLogger };
      const node = createStoreNode(definition, getNodeOptions(1, 1), dependencies);
      await node.start();
      await sleep(world, 5_000);
      total = await node.queries.total("ada");
      await node.close();
    }
    expect(total).toBe(expected);
  }),
);
