import { startOctopiiCluster } from "../cluster/octopii-cluster.ts";
import { readSettings } from "../cluster/settings.ts";
import { alternate } from "../cluster/take-turns.ts";
import type { Row } from "../row.ts";
import { commands, createShop, queries, type Scan, timeScan } from "./shop.ts";
import type { ShopProbes } from "./shop-node.ts";

/**
 * A command may take 30 times as long as plain JavaScript, and three times that if it opens nested
 * objects or dates. A query reads through proxies, so that its writes throw. Its goal is three
 * times the ratio that frozen rows reach, or eight times if it opens nested objects or dates.
 */
const workloads: readonly { name: string; scan: Scan; goalRatio: number }[] = [
  { name: "command-sweeps-map", scan: "sweep", goalRatio: 30 },
  { name: "command-reads-nested", scan: "sweepNested", goalRatio: 90 },
  { name: "query-sums-field", scan: "sumField", goalRatio: 24 },
  { name: "query-for-of-map", scan: "iterateMap", goalRatio: 30 },
  { name: "query-for-of-array", scan: "iterateArray", goalRatio: 30 },
  { name: "query-find", scan: "findLast", goalRatio: 62 },
  { name: "query-filter", scan: "filter", goalRatio: 18 },
  { name: "command-reads-dates", scan: "sweepDates", goalRatio: 90 },
  { name: "query-reads-dates", scan: "countDates", goalRatio: 118 },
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
    for (const { name, scan, goalRatio } of workloads) {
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
          { name: `typed/scan/${name}`, unit: "ms", better: "less", goalRatio },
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
