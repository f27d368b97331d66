import { type Expiry, noExpiry, readExpiry } from "../../data/encoding/expiry.ts";
import { getRowExpiry } from "../../data/tables/expiries.ts";
import type { RowAccess } from "../../data/tables/row-access.ts";
import type { Row, RowEdit } from "../../definition/admin.ts";

// `update` renews only an expiry that comes from the table's default TTL. If an import or an edit
// stored such an expiry as the row's own, a row that is still in use would be deleted. Operators
// therefore read and write an expiry together with its origin.

export type RowExpiry = Pick<Row, "expiresAt" | "hasDefaultTtl">;

/** Returns the expiry of a stored row as an operator sees it. */
export function describeExpiry(view: RowAccess, table: string, stored: Uint8Array): RowExpiry {
  const logTime = getRowExpiry(view, table, stored);
  if (logTime === Infinity) return {};
  const expiresAt = logTime - view.timeOffsetMs;
  return readExpiry(stored).writtenAt === undefined
    ? { expiresAt }
    : { expiresAt, hasDefaultTtl: true };
}

/** Returns the header for an operator's `expiresAt`, or undefined without one. */
export function toExpiry(
  tx: RowAccess,
  { table, expiresAt, hasDefaultTtl }: RowEdit,
): Expiry | undefined {
  if (expiresAt === undefined) return undefined;
  const at = Math.ceil(expiresAt + tx.timeOffsetMs);
  const ttlMs = tx.catalog.tables.get(table)?.ttlMs;
  // An export has Infinity for every ordinary row, which must not exempt it from a later default.
  if (at === Infinity) return ttlMs === undefined ? noExpiry : { at };
  // `writtenAt` marks an expiry as the default one. The operator does not supply it, so derive it.
  return hasDefaultTtl && ttlMs !== undefined ? { at, writtenAt: at - ttlMs } : { at };
}
