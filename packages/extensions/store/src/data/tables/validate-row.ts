import type { StandardSchema } from "@octopii/rpc";
import {
  createIssuesError,
  type Issue,
  isKept,
  type Path,
  toUnknownIssue,
} from "../../definition/validate.js";
import { getRowExpiry } from "./expiries.js";
import { copyRow, getAt, inspectRow, inspectStoredRow } from "./inspect-row.js";
import { keepFields } from "./keep-fields.js";
import type { RowAccess } from "./row-access.js";
import { StoredDeviations } from "./stored-deviations.js";

/** The row that a write replaces, and the schema of the running code. */
interface Target {
  readonly table: string;
  readonly rowKey: string;
  readonly schema: StandardSchema;
  readonly isMigration: boolean;
}

/**
 * Returns the value to store in a table with a schema. Another release may have written the stored
 * row, so the result keeps the fields that this schema does not know, as Protocol Buffers does. An
 * issue that the row already has is tolerated too. A migration keeps only the fields that it
 * writes, and must supply the required ones.
 * @throws {StoreError} `INVALID_VALUE` for a new issue or a new unknown field.
 */
export function validateRow(access: RowAccess, target: Target, value: unknown): unknown {
  const { table, rowKey, schema, isMigration } = target;
  const subject = `Table ${table}`;
  const { output, issues, unknownFields, unusedFields } = inspectRow(table, schema, value);
  const structures = access.getStructures(table);
  let stored = access.reader.get(rowKey, true);
  if (stored && getRowExpiry(access, table, stored) <= access.now) stored = undefined;
  const previous = stored && !isMigration ? structures.decode(stored) : undefined;
  let passed: Path[] = [];
  if (issues.length + unknownFields.length + unusedFields.length > 0) {
    const deviations = access.deviations ?? new StoredDeviations();
    if (stored !== undefined) deviations.add(schema, structures, stored);
    const isNew = (issue: Issue): boolean =>
      !deviations.hasIssue(value, issue) || (isMigration && getAt(value, issue.path) === undefined);
    let added = issues.filter(isNew);
    if (added.length === 0)
      added = unknownFields.filter((path) => !deviations.hasUnknownField(path)).map(toUnknownIssue);
    if (added.length > 0) throw createIssuesError(subject, "INVALID_VALUE", added);
    // The schema may mean to drop a new field that it reads, so that is not an error.
    passed = [...unknownFields, ...unusedFields.filter((path) => deviations.hasUnknownField(path))];
  }
  const omitted = isKept(previous, output)
    ? []
    : inspectStoredRow(table, schema, previous).unknownFields;
  if (output === undefined || passed.length + omitted.length === 0) return output;
  // Work on copies, because the handler's value must not change, and the output may share its
  // parts.
  const [whole, row] = [copyRow(value), copyRow(output)];
  if (omitted.length > 0) keepFields(previous, copyRow(previous, omitted), whole, "update");
  keepFields(whole, copyRow(value, passed), row, "output");
  return row;
}
