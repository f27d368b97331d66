import { z } from "zod";
import { defineStore, type Table, table } from "../../src/index.ts";

export interface Order {
  readonly amount: number;
  readonly currency?: string;
}

const input = z.object({ id: z.string(), amount: z.number() });
const withCurrency = input.extend({ currency: z.string().default("USD") });
const tables = { orders: table<Order>() };

function place(
  { db }: { db: { orders: Table<Order> } },
  { id, ...order }: Order & { id: string },
): Order {
  db.orders.set(id, order);
  return order;
}

const get = ({ db }: { db: { orders: Pick<Table<Order>, "get"> } }, id: string) =>
  db.orders.get(id);

const base = { name: "shop", tables, commands: { place: { input, run: place } }, queries: { get } };
const field = { ...base, commands: { place: { input: withCurrency, run: place } } };

/** The releases of one store. Each of the first three adds to the one before it. */
export const shops = {
  base: defineStore(base),
  field: defineStore({ ...field, release: 1 }),
  /** Adds a table, a command and a query, and changes a handler. */
  notes: defineStore({
    name: "shop",
    release: 2,
    tables: { ...tables, notes: table<string>() },
    commands: { ...field.commands, note: ({ db }, id: string) => db.notes.set(id, id) },
    queries: {
      get: (context, id: string) => ({ ...get(context, id), isNew: true }),
      note: ({ db }, id: string) => db.notes.get(id),
    },
  }),
  /** Stores cents. */
  cents: defineStore({
    name: "shop",
    version: 2,
    tables,
    commands: {
      place: {
        input: withCurrency,
        run: (context, order) => place(context, { ...order, amount: 100 * order.amount }),
      },
    },
    queries: {
      get,
      total({ db }) {
        let total = 0;
        let cursor: string | undefined;
        do {
          const page = db.orders.page({ cursor });
          for (const { value } of page.entries) total += value.amount;
          cursor = page.cursor;
        } while (cursor !== undefined);
        return total;
      },
    },
    migrations: {
      2: { from: tables, rows: { orders: (old) => ({ ...old, amount: 100 * old.amount }) } },
    },
  }),
};

export type ShopName = keyof typeof shops;
