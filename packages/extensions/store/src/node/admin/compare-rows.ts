import { isDeepStrictEqual } from "node:util";
import {
  createPrefixError,
  encodeKey,
  endOfKeys,
  getPrefixRange,
  isOpenStart,
  validateOpenRange,
} from "../../data/encoding/keys.js";
import {
  addBoundFields,
  type BoundField,
  createBoundTypeError,
  describeKeyElement,
  findConflictingType,
} from "../../data/tables/bound-fields.js";
import type { Row } from "../../definition/admin.js";
import type { Key } from "../../definition/table.js";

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

/** Returns a test for the row keys of a range. */
export function createRangeFilter(range: TableRange): (rowKey: string) => boolean {
  if (range.prefix === undefined) validateOpenRange(range.table, range);
  const [from, to] = getPrefixRange(range.table, range.prefix);
  const at = (bound: Key | undefined) =>
    bound === undefined ? bound : encodeKey(range.table, bound);
  for (const name of ["gt", "gte", "lt", "lte"] as const)
    if (
      at(range[name])?.startsWith(from) === false &&
      !isOpenStart(name, range[name], range.prefix)
    )
      throw createPrefixError(range.table, name, range.prefix);
  // A tuple bound stands for every key that starts with its elements.
  const after = (bound: Key | undefined) =>
    bound === undefined ? bound : at(bound) + (Array.isArray(bound) ? endOfKeys : "\0");
  const starts = [from, at(range.gte) ?? from, after(range.gt) ?? from];
  const ends = [to, at(range.lt) ?? to, after(range.lte) ?? to];
  return (key) => starts.every((start) => key >= start) && ends.every((end) => key < end);
}

/** Returns the values of the bounds whose types a scan would compare with those of the keys. */
function listBoundFields({ table, prefix, gt, gte, lt, lte }: TableRange): BoundField[] {
  // One key as both ends is an exact lookup, which finds nothing if the key has another type.
  if (gte !== undefined && isDeepStrictEqual(gte, lte)) return [];
  // A bound starts with the prefix, so only a tuple prefix leaves a type open.
  if (prefix !== undefined && !Array.isArray(prefix)) return [];
  const firstElement = prefix === undefined ? -1 : prefix.length;
  const [from] = getPrefixRange(table, prefix);
  const fields: BoundField[] = [];
  for (const bound of [gt, gte, lt, lte])
    if (bound !== undefined)
      addBoundFields(fields, encodeKey(table, bound), from.length, firstElement);
  return fields;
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
  const isSelected = createRangeFilter(range);
  const fields = listBoundFields(range);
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
      if (isSelected(rowKey)) yield [rowKey, { key, value, ...expiry }];
    }
  }
  const earlier = select(before);
  try {
    let old = await earlier.next();
    for await (const [rowKey, row] of select(after)) {
      for (; !old.done && old.value[0] < rowKey; old = await earlier.next())
        yield { key: old.value[1].key, before: old.value[1], after: undefined };
      const match = !old.done && old.value[0] === rowKey ? old.value[1] : undefined;
      if (!isDeepStrictEqual(match, row)) yield { key: row.key, before: match, after: row };
      if (match !== undefined) old = await earlier.next();
    }
    for (; !old.done; old = await earlier.next())
      yield { key: old.value[1].key, before: old.value[1], after: undefined };
  } finally {
    await earlier.return();
  }
  const find = (from: string, to: string) => [...keyStarts].find((key) => key >= from && key < to);
  for (const field of fields) {
    const stored = findConflictingType(field, find);
    if (stored !== undefined)
      throw createBoundTypeError(range.table, field, describeKeyElement(field.element), stored);
  }
}
