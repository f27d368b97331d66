import { isObject } from "@octopii/common";
import type { RowSelection } from "../../definition/admin.js";
import { missing } from "../../definition/table.js";

/** Replaces {@link missing} in the prefix and the bounds, because a symbol cannot be sent. */
export const encodeMissing = (selection: RowSelection): RowSelection =>
  mapValues(selection, (value) => (value === missing ? { $missing: true } : value));

/** Reverses {@link encodeMissing}. */
export const decodeMissing = (selection: RowSelection): RowSelection =>
  mapValues(selection, (value) => (isObject(value) && value.$missing === true ? missing : value));

function mapValues(selection: RowSelection, convert: (value: unknown) => unknown): RowSelection {
  if (selection?.index === undefined) return selection;
  const options = Object.entries(selection).map(([name, values]) => [
    name,
    Array.isArray(values) ? values.map(convert) : values,
  ]);
  return Object.fromEntries(options);
}
