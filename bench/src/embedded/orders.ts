import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { defineStore, type StoreNode, startNode, table } from "@octopii/store";
import { lmdbEngine } from "@octopii/store-lmdb";
import { planCluster } from "../store/cluster.ts";
import type { EngineName } from "../store/rows-store.ts";

export const orderCount = 100_000;
export const customerCount = 2_000;
const pageRows = 20;
const transactionRows = 1_000;

const createOrder = (number: number) => ({
  id: `order-${number}`,
  tenant: `tenant-${number % 50}`,
  customer: `customer-${number % customerCount}`,
  status: "paid",
  total: 1_999 + number,
  currency: "EUR",
  placedAt: 1.7e12 + number,
  note: "leave it at the door, please",
  items: 3,
});
export type Order = ReturnType<typeof createOrder>;

const ordersStore = defineStore({
  name: "orders",
  tables: { orders: table<Order>().index("customer", ["customer", "placedAt"]) },
  commands: {
    fill({ db }, from: number) {
      for (let number = from; number < from + transactionRows; number++)
        db.orders.set(`order-${number}`, createOrder(number));
    },
  },
  queries: {
    get: ({ db }, id: string) => db.orders.get(id),
    page: ({ db }, customer: string) =>
      db.orders.by.customer.page({ prefix: [customer], limit: pageRows }),
  },
});

export type OrdersNode = StoreNode<typeof ordersStore>;

/** Starts a single node and fills it. */
export async function startOrders(directory: string, engine: EngineName): Promise<OrdersNode> {
  const { nodes } = await planCluster({ directory: join(directory, engine), size: 1 });
  const node = await startNode(ordersStore, {
    ...nodes[0],
    ...(engine === "lmdb" && { engine: lmdbEngine() }),
  });
  for (let from = 0; from < orderCount; from += transactionRows) await node.commands.fill(from);
  // LMDB's reads would otherwise come from the engine's buffer of recent writes.
  await node.cluster.snapshot({ timeoutMs: 120_000 });
  return node;
}

/** The same reads as the store's queries, as prepared statements. */
export interface SqliteOrders {
  readonly name: string;
  get(id: string): Order;
  page(customer: string): Order[];
  close(): void;
}

/** Creates and fills a database. */
export function openSqlite(directory: string): SqliteOrders {
  const db = new DatabaseSync(join(directory, "sqlite"));
  const columns = Object.keys(createOrder(0));
  db.exec(`
    pragma journal_mode = wal; pragma synchronous = full; pragma cache_size = -200000;
    create table orders (${columns.join(", ")}, primary key (id)) without rowid;
    create index customer on orders (customer, placedAt);
    begin`);
  const insert = db.prepare(`insert into orders values (:${columns.join(", :")})`);
  for (let number = 0; number < orderCount; number++) insert.run(createOrder(number));
  db.exec("commit; pragma wal_checkpoint(truncate)");
  const get = db.prepare("select * from orders where id = ?");
  const page = db.prepare(
    `select * from orders where customer = ? order by placedAt limit ${pageRows}`,
  );
  return {
    name: `SQLite ${process.versions.sqlite}`,
    get: (id) => get.get(id) as Order,
    page: (customer) => page.all(customer) as Order[],
    close: () => db.close(),
  };
}
