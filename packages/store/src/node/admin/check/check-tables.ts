import { getErrorMessage } from "@octopii/common";
import { decodeStored } from "../../../data/encoding/expiry.js";
import { getPrefixRange } from "../../../data/encoding/keys.js";
import { type Catalog, findIndex, type StoredIndex } from "../../../data/machine/catalog.js";
import { getRowExpiry } from "../../../data/tables/expiries.js";
import { findProblem, formatRowKey, readProblems } from "../../../data/tables/index-entries.js";
import { inspectRow } from "../../../data/tables/inspect-row.js";
import type { TableDefinition } from "../../../definition/define-table.js";
import type { RowCounts, SchemaCheck, SchemaFinding } from "../../../definition/schema-check.js";
import type { Inspection, Path } from "../../../definition/validate.js";
import type { ReadTransaction } from "../../../execution/executor/transaction.js";
import { listStoredTables } from "../read-rows.js";
import { createHarm, createNote, formatCount, Tally } from "./findings.js";

type TableCounts = SchemaCheck["tables"][number];

/** Yields the rows that have not expired. */
function* scanTable(view: ReadTransaction, table: string) {
  for (const [rowKey, stored] of view.reader.range(...getPrefixRange(table), false)) {
    const expiresAt = getRowExpiry(view, table, stored);
    if (expiresAt > view.now) yield { rowKey, stored, expiresAt };
  }
}

/** Counts the rows of the application's stored tables. */
export function countTables(view: ReadTransaction): Map<string, RowCounts> {
  const tables = new Map<string, RowCounts>();
  for (const table of listStoredTables(view.reader).filter((name) => name[0] !== "$")) {
    const counts = { rows: 0, expiring: 0 };
    for (const { expiresAt } of scanTable(view, table)) {
      counts.rows++;
      if (expiresAt < Infinity) counts.expiring++;
    }
    tables.set(table, counts);
  }
  return tables;
}

/** Compares the indexes, whose builds have ended, with those of an earlier catalog. */
export function* checkIndexes(view: ReadTransaction, earlier: Catalog): Generator<SchemaFinding> {
  const describe = (table: string, { isUnique, name, fields }: StoredIndex): string =>
    `The ${isUnique ? "unique " : ""}index ${table}.${name} (${fields.join(", ")})`;
  for (const [table, { indexes }] of earlier.tables)
    for (const index of indexes.filter((one) => !findIndex(view.catalog, table, one)))
      yield createNote("index", `${describe(table, index)} will be dropped.`);
  for (const [table, { indexes }] of view.catalog.tables)
    for (const index of indexes) {
      const problems = new Tally();
      for (const rowKey of readProblems(view, table, index.id)) {
        const problem = findProblem(view, table, index, rowKey);
        if (problem !== null) problems.add(() => problem.message);
      }
      const subject = describe(table, index);
      const message = `${subject} cannot be built. Change or delete ${formatCount(problems.count, "row")}.`;
      if (problems.count > 0) yield createHarm("index", message, problems);
      else if (findIndex(earlier, table, index)?.state !== "ready")
        yield createNote("index", `${subject} will be built.`);
    }
}

/** @param runningTtlMs - The default TTL that the members declare, if they have the table. */
export function checkTable(
  view: ReadTransaction,
  counts: TableCounts,
  table: TableDefinition | undefined,
  runningTtlMs: number = Infinity,
): SchemaFinding[] {
  const { name, after } = counts;
  if (after.rows === 0) return [];
  if (table === undefined)
    return [createNote("rows", `The table ${name} is not declared. Its rows are kept.`)];
  const ttlMs = Math.ceil(table.ttlMs ?? Infinity);
  return [...checkRows(view, name, table), ...checkExpiry(counts, runningTtlMs, ttlMs)];
}

function* checkRows(view: ReadTransaction, name: string, { schema }: TableDefinition) {
  if (schema === undefined) return;
  const [rejected, extended] = [new Tally(), new Tally()];
  const inspect = (value: unknown): Omit<Inspection, "output"> => {
    try {
      return inspectRow(name, schema, value);
    } catch (error) {
      return { issues: [{ path: [], message: getErrorMessage(error) }], unknownFields: [] };
    }
  };
  for (const { rowKey, stored } of scanTable(view, name)) {
    const describe = (path: Path, message: string): string =>
      `Row ${formatRowKey(rowKey)}: ${path.map(String).join(".") || "value"}: ${message}`;
    const inspection = inspect(decodeStored(stored));
    const [issue] = inspection.issues;
    const [field] = issue === undefined ? inspection.unknownFields : [];
    if (issue !== undefined) rejected.add(() => describe(issue.path, issue.message));
    if (field !== undefined) extended.add(() => describe(field, "Unknown field"));
  }
  const subject = `The schema of ${name}`;
  if (rejected.count > 0) {
    const message = `${subject} rejects ${formatCount(rejected.count, "row")}. Add a migration, or relax the schema.`;
    yield createHarm("rows", message, rejected);
  }
  if (extended.count > 0) {
    const message = `${subject} lacks fields of ${formatCount(extended.count, "row")}. They are kept.`;
    yield createNote("rows", message, extended);
  }
}

function* checkExpiry({ name, before, after }: TableCounts, runningTtlMs: number, ttlMs: number) {
  const show = (ms: number): string => (ms === Infinity ? "none" : `${ms} ms`);
  const change = `The default TTL of ${name} changes from ${show(runningTtlMs)} to ${show(ttlMs)}.`;
  if (ttlMs > runningTtlMs)
    yield createNote("expiry", `${change} That extends the rows that have the default.`);
  if (ttlMs < runningTtlMs && before.rows > 0)
    yield createHarm("expiry", `${change} Each row gets it with its next write.`);
  const added = after.rows - after.expiring - (before.rows - before.expiring);
  if (added > 0 && ttlMs < Infinity) {
    const message = `${formatCount(added, "more row")} of ${name} will never expire. A migration applies no default TTL, so pass ttlMs to set().`;
    yield createNote("expiry", message);
  }
}
