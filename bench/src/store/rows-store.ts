import type { NodeOptions } from "@octopii/core";
import { defineStore, type StoreNode, startNode, table } from "@octopii/store";
import { lmdbEngine } from "@octopii/store-lmdb";

const batchRows = 1_000;

/** Pads row numbers, so that key order is numeric order. */
export const toKey = (row: number): string => `row-${String(row).padStart(9, "0")}`;

const rowsStore = defineStore({
  name: "rows",
  tables: { rows: table<Uint8Array>() },
  commands: {
    fill({ db }, { from, to, value }: { from: number; to: number; value: Uint8Array }) {
      for (let row = from; row < to; row++) db.rows.set(toKey(row), value);
    },
  },
  queries: {
    has: ({ db }, key: string) => db.rows.get(key) !== undefined,
  },
});

export type RowsNode = StoreNode<typeof rowsStore>;
export type EngineName = "memory" | "lmdb";

export function startRowsNode(options: NodeOptions, engine: EngineName): Promise<RowsNode> {
  return startNode(rowsStore, engine === "lmdb" ? { ...options, engine: lmdbEngine() } : options);
}

/** Writes the rows from 0 to `count`, exclusive, with values of 64 random bytes. */
export async function fill(node: RowsNode, count: number): Promise<void> {
  const value = crypto.getRandomValues(new Uint8Array(64));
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
