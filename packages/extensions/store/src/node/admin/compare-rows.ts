import { isSameValue } from "@octopii/machine-common";
import { encodeKey } from "../../data/encoding/keys.ts";
import { memoryEngine } from "../../data/engine/memory-engine.ts";
import { RowTable } from "../../data/tables/row-table.ts";
import type { Row } from "../../definition/admin.ts";
import type { Key } from "../../definition/table.ts";
import { viewRows } from "../../execution/executor/transaction.ts";

/** The keys of a table that satisfy all given bounds, as in a scan. */
export interface TableRange extends Partial<Record<"prefix" | "gt" | "gte" | "lt" | "lte", Key>> {
  readonly table: string;
}

/** A row whose value or expiry differs between two states. Undefined means that it is absent. */
export interface RowDifference {
  readonly key: Key;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

/** Returns a table without rows, which encodes and checks the bounds of a range as a scan does. */
const createEmptyTable = ({ table }: TableRange): RowTable<unknown, Key> =>
  new RowTable(table, viewRows(memoryEngine()));

/** Returns a test for the row keys of a range. */
export function createRangeFilter(range: TableRange): (rowKey: string) => boolean {
  const [{ from, to }] = createEmptyTable(range).encodeBounds(range);
  return (rowKey) => rowKey >= from && rowKey < to;
}

/**
 * Yields the differences within a range, in constant memory. Both inputs must be in key order,
 * and include the rows outside the bounds. For rows that are already selected, pass no bounds.
 * @throws {StoreError} `INVALID_VALUE` after the last row, if a key has another type than a
 *   bound. To detect that before you act on a difference, read a page of the range first.
 */
export async function* compareRows(
  range: TableRange,
  before: AsyncIterable<Row>,
  after: AsyncIterable<Row>,
): AsyncGenerator<RowDifference, void, void> {
  const table = createEmptyTable(range);
  const [span, fields] = table.encodeBounds(range);
  /** The row keys so far, cut after a field's type tag. Each field adds at most one per type. */
  const keyStarts = new Set<string>();
  async function* select(rows: AsyncIterable<Row>): AsyncGenerator<[string, Row], void, void> {
    for await (const { key, value, expiresAt, hasDefaultTtl } of rows) {
      const rowKey = encodeKey(range.table, key);
      for (const { head } of fields)
        if (rowKey.startsWith(head)) keyStarts.add(rowKey.slice(0, head.length + 1));
      const expiry = expiresAt !== undefined && {
        expiresAt,
        ...(hasDefaultTtl && { hasDefaultTtl }),
      };
      if (rowKey >= span.from && rowKey < span.to) yield [rowKey, { key, value, ...expiry }];
    }
  }
  const earlier = select(before);
  try {
    let old = await earlier.next();
    for await (const [rowKey, row] of select(after)) {
      for (; !old.done && old.value[0] < rowKey; old = await earlier.next())
        yield { key: old.value[1].key, before: old.value[1], after: undefined };
      const match = !old.done && old.value[0] === rowKey ? old.value[1] : undefined;
      if (!isSameValue(match, row)) yield { key: row.key, before: match, after: row };
      if (match !== undefined) old = await earlier.next();
    }
    for (; !old.done; old = await earlier.next())
      yield { key: old.value[1].key, before: old.value[1], after: undefined };
  } finally {
    await earlier.return();
  }
  table.checkTypes(fields, (from, to) => [...keyStarts].find((key) => key >= from && key < to));
}
