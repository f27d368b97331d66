import { startOctopiiCluster } from "../cluster/octopii-cluster.ts";
import { readSettings } from "../cluster/settings.ts";
import { alternate } from "../cluster/take-turns.ts";
import type { Row } from "../row.ts";
import { commands, createShop, queries, type Scan, timeScan } from "./shop.ts";
import type { ShopProbes } from "./shop-node.ts";

const workloads: readonly { name: string; scan: Scan }[] = [
  { name: "command-sweeps-map", scan: "sweep" },
  { name: "command-reads-nested", scan: "sweepNested" },
  { name: "query-sums-field", scan: "sumField" },
  { name: "query-for-of-map", scan: "iterateMap" },
  { name: "query-for-of-array", scan: "iterateArray" },
  { name: "query-find", scan: "findLast" },
  { name: "query-filter", scan: "filter" },
  { name: "command-reads-dates", scan: "sweepDates" },
  { name: "query-reads-dates", scan: "countDates" },
];

/**
 * Compares calls on a single node with their handlers on plain data. The node has its own process,
 * so that V8 optimizes each side for its own kind of collection.
 */
export async function measureScans(directory: string, count: number): Promise<Row[]> {
  const cluster = await startOctopiiCluster<ShopProbes>({
    directory,
    size: 1,
    script: "../typed/shop-node.ts",
  });
  const node = await cluster.findLeader();
  const handlers = { ...commands, ...queries };
  const state = createShop();
  commands.addOrders(state, { from: 0, to: count });
  commands.addEvents(state, { from: 0, to: count });

  try {
    await node.waitUntilServing();
    await node.call("fill", { command: "addOrders", count });
    await node.call("fill", { command: "addEvents", count });
    const rows: Row[] = [];
    for (const { name, scan } of workloads) {
      const expected = (await timeScan(() => handlers[scan](state), 1)).result;
      const measureOurs = async (durationMs: number): Promise<number> => {
        const { result, ms } = await node.call("scan", { scan, durationMs });
        if (result !== expected)
          throw new Error(`${scan} returned ${result}, but ${expected} on plain data.`);
        return ms;
      };
      const measure = async (durationMs: number): Promise<number> =>
        (await timeScan(() => handlers[scan](state), durationMs)).ms;
      rows.push(
        await alternate(
          { name: `typed/scan/${name}`, unit: "ms", better: "less" },
          measureOurs,
          { name: "plain JavaScript", measure },
          readSettings({ roundMs: 250 }),
        ),
      );
    }
    return rows;
  } finally {
    await cluster.close();
  }
}
