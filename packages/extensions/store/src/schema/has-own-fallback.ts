import { hasSameBytes } from "../data/tables/inspect-row.ts";
import type { LackingField, StepTables } from "./step-tables.ts";

// The default of a field that a row lacks has one of two origins. A skipped release may have added
// it, and a migration then relies on it, as in `row.role === "member" ? "user" : "guest"`. Or it
// came with this migration, which recognizes the rows to convert by its absence, as in
// `row.cents ?? 100 * row.dollars`. The schema does not say which, so experiments have to.

/**
 * Whether a step converts rows, and has its own way to fill a field that they lack. The schema's
 * default would then make it skip the conversion, and lose the old value.
 * @param seen - The run that saw the default.
 * @param probe - Runs the step again with a value in place of the default.
 */
export function hasOwnFallback(
  field: LackingField,
  seen: StepTables,
  probe: (value: unknown) => StepTables,
): boolean {
  const absent = probe(undefined);
  if (!absent.assigns(field) || absent.listDifferences(seen).length === 0) return false;
  // A random ID differs between any two runs, which says nothing about the default.
  const random = new Set(absent.listDifferences(probe(undefined)).map(({ key }) => key));
  if (random.has(field.key)) return true;
  const compare = (run: StepTables) =>
    absent.listDifferences(run).filter((at) => !random.has(at.key));
  const rowKeys = [...new Set(compare(seen).map(({ rowKey }) => rowKey))];
  if (rowKeys.length === 0) return false;
  // Code that only uses a value treats NaN as it does undefined. `??` and `in` tell them apart.
  if (compare(probe(Number.NaN)).length > 0) return true;
  // The field only marks a converted row, as in `if (row.format !== 2) convert()`.
  const values = [seen, absent].flatMap((run) => run.listWritten(field, rowKeys));
  if (values.every((value) => hasSameBytes(value, field.value))) return true;
  // `||` and `typeof` are tests too, if the step leaves any value as it is, or skips its row.
  const marker = createMarker(field.value);
  const marked = probe(marker);
  return (
    marked.listWritten(field, rowKeys).some((value) => hasSameBytes(value, marker)) ||
    rowKeys.some((rowKey) => !marked.hasWritten(rowKey) && !seen.hasWritten(rowKey))
  );
}

/** Returns a truthy value that is not the default, but of its type where that is possible. */
function createMarker(value: unknown): unknown {
  if (typeof value === "number") return Math.abs(value) + 7;
  if (typeof value === "bigint") return value * value + 7n;
  if (Array.isArray(value)) return ["marker"];
  // oxlint-disable-next-line no-restricted-globals -- a constant, which reads no clock
  return typeof value === "string" ? `${value}marker` : new Date(7);
}
