import { defineService, unary } from "@octopii/rpc";
import { getTableName } from "../data/encoding/keys.ts";
import { getBackfill, maxAwaitedRows } from "../data/tables/defaults.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import { tryFillRow } from "./backfill-rows.ts";
import type { StoreParts } from "./store-parts.ts";

const backfillService = defineService("octopii-store-backfill.v1", {
  fill: unary<string[], null>(),
});

/**
 * Has the leader write the rows that calls wait for, ahead of its backfill. A call thus waits for
 * one commit instead of a pass over the whole table. A lost request does no harm, because the call
 * is retried, and its next attempt repeats the request.
 */
export function serveAwaitedRows(parts: StoreParts, isLeading: () => boolean): void {
  const { cluster, definition, executor, handlers, releaseGate, scheduler } = parts;
  function fill(tx: Transaction, rowKeys: readonly string[]): void {
    for (const rowKey of rowKeys) {
      const table = getTableName(rowKey);
      const { schema, release } = definition.tables[table] ?? {};
      const stored = schema && getBackfill(tx, { table, schema, release }) && tx.reader.get(rowKey);
      if (stored) tryFillRow(tx, { table, rowKey, schema }, stored, true);
      if (tx.isLarge) return;
    }
  }
  cluster.serve(backfillService, {
    async fill(rowKeys) {
      if (isLeading()) await executor.submit((tx) => fill(tx, rowKeys.slice(0, maxAwaitedRows)));
      return null;
    },
  });
  const awaited = new Set<string>();
  async function send(): Promise<void> {
    const rowKeys = [...awaited];
    awaited.clear();
    await cluster.service(backfillService, cluster.status().leaderId).fill(rowKeys);
  }
  handlers.onRowsAwaited = (rowKeys) => {
    if (awaited.size === 0) scheduler.nextTurn(() => void send().catch(() => undefined));
    for (const rowKey of rowKeys) {
      releaseGate.awaitDefaults(getTableName(rowKey));
      if (awaited.size < maxAwaitedRows) awaited.add(rowKey);
    }
  };
}
