import { deepStrictEqual } from "node:assert";
import { createRow, type Row } from "../row.js";
import { readSize, withDirectory } from "../store/cluster.js";
import type { EngineName } from "../store/rows-store.js";
import {
  customerCount,
  type OrdersNode,
  openSqlite,
  orderCount,
  type SqliteOrders,
  startOrders,
} from "./orders.js";

type Read = (step: number) => unknown;

interface Workload {
  readonly name: string;
  readonly ours: Read;
  readonly peer: { readonly name: string; readonly read: Read | undefined };
  readonly goals: Readonly<Record<EngineName, number>>;
}

const stale = { consistency: "stale" } as const;
const toId = (step: number): string => `order-${step % orderCount}`;
const toCustomer = (step: number): string => `customer-${step % customerCount}`;

/** Compares a request handler's reads from a single node in its process with reads from SQLite. */
export function benchEmbedded(progress: (line: string) => void): Promise<Row[]> {
  const selected = new RegExp(process.env.OCTOPII_BENCH_WORKLOADS ?? "");
  return withDirectory(async (directory) => {
    const sqlite = openSqlite(directory);
    if (sqlite === null) progress("embedded: SQLite is missing. Use Node.js 22.13 or later.");
    const rows: Row[] = [];
    for (const engine of ["memory", "lmdb"] as const) {
      const node = await startOrders(directory, engine);
      try {
        if (sqlite !== null) await compareResults(node, sqlite);
        for (const workload of listWorkloads(node, sqlite)) {
          const name = `embedded/${engine}/${workload.name}`;
          if (!selected.test(name)) continue;
          progress(name);
          rows.push(await measure(name, workload, workload.goals[engine]));
        }
      } finally {
        await node.close();
      }
    }
    sqlite?.close();
    return rows;
  });
}

function listWorkloads(node: OrdersNode, sqlite: SqliteOrders | null): Workload[] {
  const { queries } = node;
  const session = node.startCausalSession();
  const inSqlite = (read: (db: SqliteOrders, step: number) => unknown) => ({
    name: sqlite?.name ?? "SQLite",
    read: sqlite ? read.bind(null, sqlite) : undefined,
  });
  const getStale: Read = (step) => queries.get(toId(step), stale);
  const getInSqlite = inSqlite((db, step) => db.get(toId(step)));
  return [
    { name: "row-stale", ours: getStale, peer: getInSqlite, goals: { memory: 0.9, lmdb: 1.5 } },
    {
      name: "row-linearizable",
      ours: (step) => queries.get(toId(step)),
      peer: getInSqlite,
      goals: { memory: 1.25, lmdb: 2 },
    },
    {
      name: "row-causal",
      ours: (step) => session.queries.get(toId(step)),
      peer: { name: "a stale read", read: getStale },
      goals: { memory: 1.1, lmdb: 1.1 },
    },
    {
      name: "page",
      ours: (step) => queries.page(toCustomer(step), stale),
      peer: inSqlite((db, step) => db.page(toCustomer(step))),
      goals: { memory: 1, lmdb: 2 },
    },
    {
      name: "scan",
      ours: () => queries.sum(undefined, stale),
      peer: inSqlite((db) => db.sum()),
      goals: { memory: 1, lmdb: 1.75 },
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
  deepStrictEqual(await queries.sum(), sqlite.sum());
}

async function measure(name: string, { ours, peer }: Workload, goalRatio: number): Promise<Row> {
  const samples: number[] = [];
  const peerSamples: number[] = [];
  // Round 0 warms up the JIT compiler.
  for (let round = 0; round <= readSize("OCTOPII_BENCH_ROUNDS", 5); round++) {
    const [own, other] = [await time(ours), peer.read && (await time(peer.read))];
    if (round === 0) continue;
    samples.push(own);
    if (other !== undefined) peerSamples.push(other);
  }
  const compared = { name: peer.name, samples: peerSamples };
  return createRow({ name, unit: "µs", better: "less", samples, peer: compared, goalRatio });
}

/** Returns the mean time of a read in microseconds. Each read waits for the previous one. */
async function time(read: Read): Promise<number> {
  const roundMs = readSize("OCTOPII_BENCH_ROUND_MS", 500);
  const startedAt = performance.now();
  let count = 0;
  // The prime spreads consecutive reads over the table.
  while (performance.now() - startedAt < roundMs) await read(7_919 * count++);
  return (1_000 * (performance.now() - startedAt)) / count;
}
