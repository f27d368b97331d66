import type { ClientDependencies } from "@octopii/core/client";
import { defaultPageRows } from "../../data/tables/row-range.ts";
import type { AdminClient, RowPage } from "../../definition/admin.ts";
import type { CallByName } from "../../definition/callers.ts";
import { isStoreError } from "../../definition/errors.ts";
import type { TimerClient } from "../../definition/operations.ts";
import { editCommand, importCommand, purgeCommand } from "../../execution/requests/batch.ts";
import type { ConnectOptions } from "../../remote/client/connect-options.ts";
import { openConnection } from "../../remote/client/link.ts";
import { handlerStatsMethod, mayEditMethod } from "../../remote/rpc/protocol.ts";
import { decodeChangePage, type EncodedChangePage } from "./read-row-changes.ts";
import { encodeMissing, type SizeStep } from "./read-rows.ts";

/**
 * Creates a client that inspects and repairs any store. It accepts every schema version unless
 * `options.version` is given. Reading needs only the `read-only` role.
 * @throws {TypeError} as `connect`.
 */
export function connectAdmin(
  options: ConnectOptions,
  dependencies: Partial<ClientDependencies> = {},
): AdminClient {
  const { command, query, store, callAnyNode } = openConnection(
    { version: "any", ...options },
    dependencies,
  );
  return {
    command,
    query,
    watch: store.watch as AdminClient["watch"],
    jobs: store.jobs,
    close: store.close,
    [Symbol.asyncDispose]: store.close,
    mayEdit: (limits) => callAnyNode(mayEditMethod, limits),
    handlerStats: (limits) => callAnyNode(handlerStatsMethod, limits),
    timers: createTimerClient(command, query),
    describe: (limits) => query("$data.describe", undefined, limits) as never,
    get: (table, key, limits) => query("$data.get", [table, key], limits) as never,
    async page(selection, limits) {
      for (let request = selection; ;) {
        try {
          return (await query("$data.page", encodeMissing(request), limits)) as RowPage;
        } catch (error) {
          // Rows that each fit in a response may together exceed its bytes or its items.
          const limit = (request?.limit ?? defaultPageRows) >> 1;
          const isTooLarge =
            isStoreError(error, "OCTOPII_TOO_LARGE") ||
            isStoreError(error, "OCTOPII_STORE_INVALID_VALUE");
          if (limit === 0 || !isTooLarge) throw error;
          request = { ...selection, limit };
        }
      }
    },
    async changePage(table, after, limits) {
      const page = await query("$data.changePage", [table, after], limits);
      return decodeChangePage(page as EncodedChangePage);
    },
    edit: (edits, limits) => command(editCommand, edits, limits) as never,
    purgeHistory: (limits) => command(purgeCommand, undefined, limits) as never,
    importRows: (batch, limits) => command(importCommand, batch, limits) as never,
    checkImport: (batch, limits) => query("$data.checkImport", batch, limits) as never,
    async measure(table, index, limits) {
      const size = { rows: 0, bytes: 0 };
      let next: string | undefined;
      do {
        const [rows, bytes, end] = (await query(
          "$data.measure",
          [table, index, next],
          limits,
        )) as SizeStep;
        size.rows += rows;
        size.bytes += bytes;
        next = end;
      } while (next !== undefined);
      return size;
    },
  };
}

/** Implements `AdminClient.timers`. */
function createTimerClient(command: CallByName, query: CallByName): TimerClient {
  const bind = (call: CallByName, method: string) => call.bind(null, `$timers.${method}`);
  const client: Record<keyof TimerClient, unknown> = {
    status: bind(query, "status").bind(null, undefined),
    page: bind(query, "page"),
    get: bind(query, "get"),
    cancel: bind(command, "cancel"),
    retry: bind(command, "retry"),
    pause: bind(command, "pause"),
    resume: bind(command, "resume"),
  };
  return client as TimerClient;
}
