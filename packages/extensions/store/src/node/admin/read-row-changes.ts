import { checkArgument, integer } from "@octopii/common";
import { decodeKey, encodeKey, getPrefixRange } from "../../data/encoding/keys.ts";
import { decodeValue } from "../../data/encoding/values.ts";
import type { ChangePosition, RowChangePage } from "../../definition/admin.ts";
import { aTableName } from "../../definition/rules.ts";
import type { ReadTransaction } from "../../execution/executor/transaction.ts";
import { checkResumeWindow } from "../../features/feed/expire-history.ts";
import { measureChange, type Position, readChanges } from "../../features/feed/history.ts";
import type { StoreParts } from "../../schema/store-parts.ts";
import { describeExpiry, type RowExpiry } from "./row-expiry.ts";

/** A page whose values are still encoded, so that its bytes alone decide whether it can be sent. */
export interface EncodedChangePage {
  readonly changes: [
    revision: number,
    rowKey: string,
    value: Uint8Array | null,
    expiry: RowExpiry,
  ][];
  readonly next: Position;
}

const maxPageBytes = 512 * 1024;
/** Bounds the work of one call, because each step reads a bounded part of the history. */
const maxSteps = 32;

/**
 * Implements `AdminClient.changePage` on a node. Only the `admin` role may read changes older than
 * `resumeWindowMs`. A query does not know its caller, so here that limit applies to all roles.
 */
export function readRowChanges(
  view: ReadTransaction,
  parts: StoreParts,
  [table, after]: [string, ChangePosition],
): EncodedChangePage {
  const { head } = parts.machine;
  checkArgument("changePage()", "table", table, aTableName);
  checkArgument("changePage()", "after.revision", after?.revision, integer(0, head.revision));
  const selection = { table, prefix: getPrefixRange(table)[0] };
  const maxBytes = Math.min(maxPageBytes, parts.executor.maxEntryBytes / 2);
  const changes: EncodedChangePage["changes"] = [];
  const structures = view.getStructures(table);
  const expiries = new Map<Uint8Array | null, RowExpiry>();
  let next: Position = {
    revision: after.revision,
    rowKey: after.key === undefined ? undefined : encodeKey(table, after.key),
  };
  for (let step = 0, bytes = 0; step < maxSteps; step++) {
    const page = readChanges(view.reader, selection, next, head, (stored) => {
      // A stored row refers to its table's lists of field names, which the client lacks. Inline
      // them.
      const value = structures.expand(stored);
      expiries.set(value, describeExpiry(view, table, stored));
      return value;
    });
    checkResumeWindow(parts, table, page, view.now);
    for (const [, rowKey, value] of page.changes) bytes += measureChange(rowKey, value);
    if (changes.length > 0 && bytes > maxBytes) break;
    for (const [revision, rowKey, value] of page.changes)
      changes.push([revision, rowKey, value, expiries.get(value) ?? {}]);
    next = { revision: page.revision, rowKey: page.rowKey };
    if (next.revision === head.revision && next.rowKey === undefined) break;
  }
  return { changes, next };
}

/** Decodes the result of {@link readRowChanges} in the client. */
export function decodeChangePage({ changes, next }: EncodedChangePage): RowChangePage {
  return {
    changes: changes.map(([revision, rowKey, value, expiry]) => ({
      revision,
      key: decodeKey(rowKey),
      value: value === null ? undefined : decodeValue(value),
      ...expiry,
    })),
    next: {
      revision: next.revision,
      ...(next.rowKey !== undefined && { key: decodeKey(next.rowKey) }),
    },
  };
}
