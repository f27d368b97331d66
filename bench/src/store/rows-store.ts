import type { NodeOptions } from "@octopii/core";
import { defineStore, type StoreNode, startNode, table } from "@octopii/store";
import { lmdbEngine } from "@octopii/store-lmdb";
import { sendInBatches } from "../load/timing.ts";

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
  await sendInBatches({ count, size: 1_000, inFlight: 8 }, (from, to) =>
    node.commands.fill({ from, to, value }, { timeoutMs: 120_000 }),
  );
}
