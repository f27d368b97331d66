import { expect, it } from "vitest";
import { createStoreNode, table } from "../../../packages/extensions/store/src/index.ts";
import { noopLogger } from "../../../packages/internal/common/src/index.ts";
import { readFixture } from "../fixture.ts";
import { defineLedger } from "../ledger.ts";
import { getDependencies, getNodeOptions, simulate, sleep, spawn } from "../simulation.ts";

const ledger = defineLedger(async () => undefined);

/** Opens the store of 7c2178c4 with each TTL in turn, and returns a row's value after each. */
const deploy = (ttls: number[]) =>
  simulate(async (world) => {
    let process = spawn(world, 1, readFixture("7c2178c4/store-directory"));
    const totals: unknown[] = [];
    for (const ttlMs of ttls) {
      const tables = { ...ledger.tables, totals: table<number>({ ttlMs }) };
      const dependencies = { ...getDependencies(process), logger: noopLogger };
      const node = createStoreNode({ ...ledger, tables }, getNodeOptions(1, 1), dependencies);
      await node.start();
      await sleep(world, 3_000);
      totals.push(await node.queries.total("ada"));
      process = process.restart();
    }
    return totals;
  });

it("lets no row of 7c2178c4 expire, even if the upgraded code has a TTL", async () => {
  expect(await deploy([1_000, 1_000, 500])).toEqual([7, 7, 7]);
});

it("gives those rows a TTL that a later deploy adds", async () => {
  expect(await deploy([Infinity, 1_000])).toEqual([7, undefined]);
});
