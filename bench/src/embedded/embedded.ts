import { deepStrictEqual } from "node:assert";
import { isSelected, readSettings } from "../cluster/settings.ts";
import { alternate } from "../cluster/take-turns.ts";
import type { Row } from "../row.ts";
import { withDirectory } from "../store/cluster.ts";
import type { EngineName } from "../store/rows-store.ts";
import {
  customerCount,
  type OrdersNode,
  openSqlite,
  orderCount,
  type SqliteOrders,
  startOrders,
} from "./orders.ts";

type Read = (step: number) => unknown;

interface Workload {
  readonly name: string;
  readonly ours: Read;
  readonly theirs: Read;
  readonly goals: Partial<Record<EngineName, number>>;
}

const toId = (step: number): string => `order-${step % orderCount}`;
const toCustomer = (step: number): string => `customer-${step % customerCount}`;

/** Compares a request handler's reads from a single node in its process with reads from SQLite. */
export function benchEmbedded(): Promise<Row[]> {
  return withDirectory(async (directory) => {
    const sqlite = openSqlite(directory);
    const rows: Row[] = [];
    for (const engine of ["memory", "lmdb"] as const) {
      const node = await startOrders(directory, engine);
      try {
        await compareResults(node, sqlite);
        for (const { ours, theirs, goals, ...workload } of listWorkloads(node, sqlite)) {
          const name = `embedded/${engine}/${workload.name}`;
          if (!isSelected(name)) continue;
          const figure = { name, unit: "µs", better: "less", goalRatio: goals[engine] } as const;
          const peer = { name: sqlite.name, measure: (ms: number) => time(theirs, ms) };
          rows.push(
            await alternate(figure, (ms) => time(ours, ms), peer, readSettings({ roundMs: 400 })),
          );
        }
      } finally {
        await node.close();
      }
    }
    sqlite.close();
    return rows;
  });
}

function listWorkloads({ queries }: OrdersNode, sqlite: SqliteOrders): Workload[] {
  return [
    {
      name: "row",
      ours: (step) => queries.get(toId(step)),
      theirs: (step) => sqlite.get(toId(step)),
      goals: { memory: 1.25, lmdb: 2 },
    },
    {
      name: "page",
      ours: (step) => queries.page(toCustomer(step)),
      theirs: (step) => sqlite.page(toCustomer(step)),
      goals: { lmdb: 2 },
    },
  ];
}

/** Throws unless both systems return the same rows. */
async function compareResults({ queries }: OrdersNode, sqlite: SqliteOrders): Promise<void> {
  deepStrictEqual(await queries.get(toId(77)), { ...sqlite.get(toId(77)) });
  const { entries } = await queries.page(toCustomer(7));
  deepStrictEqual(
    entries.map(({ value }) => value),
    sqlite.page(toCustomer(7)).map((row) => ({ ...row })),
  );
}

/** Returns the mean time of a read in microseconds. Each read waits for the previous one. */
async function time(read: Read, roundMs: number): Promise<number> {
  const startedAt = performance.now();
  let count = 0;
  // The prime spreads consecutive reads over the table.
  while (performance.now() - startedAt < roundMs) await read(7_919 * count++);
  return (1_000 * (performance.now() - startedAt)) / count;
}
