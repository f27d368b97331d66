import type { NodeOptions } from "@octopii/core";
import { defineStore, type StoreNode, startNode, table } from "@octopii/store";
import { lmdbEngine } from "@octopii/store-lmdb";

const pageRows = 1_000;
const batchBytes = 128 * 1024;

/** Pads row numbers, so that key order is numeric order. */
export const toKey = (row: number): string => `row-${String(row).padStart(9, "0")}`;

const rowsStore = defineStore({
  name: "rows",
  tables: { rows: table<Uint8Array>() },
  commands: {
    put({ db }, { key, value }: { key: string; value: Uint8Array }) {
      db.rows.set(key, value);
    },
    fill({ db }, { from, to, value }: { from: number; to: number; value: Uint8Array }) {
      for (let row = from; row < to; row++) db.rows.set(toKey(row), value);
    },
  },
  queries: {
    has: ({ db }, key: string) => db.rows.get(key) !== undefined,
    page({ db }, after: string) {
      const entries = db.rows.range({ gt: after, limit: pageRows });
      return { count: entries.length, last: entries.at(-1)?.key ?? null };
    },
  },
});

export type RowsNode = StoreNode<typeof rowsStore>;
export type EngineName = "memory" | "lmdb";

export function startRowsNode(options: NodeOptions, engine: EngineName): Promise<RowsNode> {
  return startNode(rowsStore, engine === "lmdb" ? { ...options, engine: lmdbEngine() } : options);
}

/** Writes the rows from 0 to `count`, exclusive, with values of `valueBytes` random bytes. */
export async function fill(node: RowsNode, count: number, valueBytes: number): Promise<void> {
  const value = crypto.getRandomValues(new Uint8Array(valueBytes));
  const batchRows = Math.min(pageRows, Math.ceil(batchBytes / valueBytes));
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < count) {
      const from = next;
      next = Math.min(count, from + batchRows);
      await node.commands.fill({ from, to: next, value }, { timeoutMs: 120_000 });
    }
  };
  await Promise.all(Array.from({ length: 8 }, write));
}

/** Reads all rows, one page per query, and throws unless there are `expected` of them. */
export async function scan(node: RowsNode, expected: number): Promise<void> {
  let total = 0;
  for (let after: string | null = ""; after !== null; ) {
    const page: { count: number; last: string | null } = await node.queries.page(after);
    total += page.count;
    after = page.last;
  }
  if (total !== expected) throw new Error(`The scan found ${total} rows instead of ${expected}.`);
}
