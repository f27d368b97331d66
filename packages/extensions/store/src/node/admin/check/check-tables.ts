import { isDeepStrictEqual } from "node:util";
import { formatValue } from "@octopii/common";
import { getPrefixRange } from "../../../data/encoding/keys.js";
import { type Catalog, findIndex, type StoredIndex } from "../../../data/machine/catalog.js";
import { getRowExpiry } from "../../../data/tables/expiries.js";
import { findProblem, formatRowKey, readProblems } from "../../../data/tables/index-entries.js";
import { inspectStoredRow } from "../../../data/tables/inspect-row.js";
import type { TableDefinition } from "../../../definition/define-table.js";
import type { RowCounts, SchemaCheck, SchemaFinding } from "../../../definition/schema-check.js";
import { hasFields, type Path } from "../../../definition/validate.js";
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
export function* checkTable(
  view: ReadTransaction,
  counts: TableCounts,
  table: TableDefinition | undefined,
  runningTtlMs: number = Infinity,
): Generator<SchemaFinding> {
  const { name, before, after } = counts;
  const ttlMs = Math.ceil(table?.ttlMs ?? Infinity);
  if (after.rows < before.rows)
    yield createNote(
      "rows",
      `The deploy deletes ${formatCount(before.rows - after.rows, "row")} of ${name}.`,
    );
  if (table === undefined && after.rows > 0)
    yield createNote("rows", `The table ${name} is not declared. Its rows are kept.`);
  if (table === undefined || before.rows + after.rows === 0) return;
  yield* checkRows(view, name, table);
  yield* checkExpiry(counts, runningTtlMs, ttlMs);
}

/** The ways in which a stored row can differ from a schema's output, and what each means. */
const deviations = {
  rejected: [createHarm, "rejects", "Add a migration, or relax the schema."],
  converted: [createHarm, "converts a type in", "Reads return the stored type. Add a migration."],
  changed: [
    createNote,
    "adds or changes values in",
    "Reads return a row as it is stored, until its next write.",
  ],
  extended: [createNote, "lacks fields of", "They are kept."],
} as const;

function* checkRows(view: ReadTransaction, name: string, { schema }: TableDefinition) {
  if (schema === undefined) return;
  const structures = view.getStructures(name);
  const tallies = new Map<keyof typeof deviations, Tally>();
  for (const { rowKey, stored } of scanTable(view, name)) {
    const add = (kind: keyof typeof deviations, path: Path, message: string): void => {
      const tally = tallies.get(kind) ?? new Tally();
      tallies.set(kind, tally);
      tally.add(
        () => `Row ${formatRowKey(rowKey)}: ${path.map(String).join(".") || "value"}: ${message}`,
      );
    };
    const {
      output,
      issues: [issue],
      unknownFields: [field],
    } = inspectStoredRow(name, schema, structures.decode(stored));
    if (issue !== undefined) {
      add("rejected", issue.path, issue.message);
      continue;
    }
    if (field !== undefined) add("extended", field, "Unknown field");
    // Decode the row again, because a schema may change its argument in place.
    const changes = [...listChanges(structures.decode(stored), output, [])];
    const converted = changes.find(
      ({ from, to }) => from !== undefined && getType(from) !== getType(to),
    );
    const change = converted ?? changes[0];
    if (change !== undefined)
      add(
        converted ? "converted" : "changed",
        change.path,
        `${formatValue(change.from)} becomes ${formatValue(change.to)}`,
      );
  }
  for (const [kind, tally] of tallies) {
    const [create, verb, advice] = deviations[kind];
    const rows = formatCount(tally.count, "row");
    yield create("rows", `The schema of ${name} ${verb} ${rows}. ${advice}`, tally);
  }
}

const getType = (value: unknown): string => Object.prototype.toString.call(value);

/** Yields the parts of a schema's output that differ from the stored row. */
function* listChanges(
  from: unknown,
  to: unknown,
  path: Path,
): Generator<{ path: Path; from: unknown; to: unknown }> {
  if (hasFields(from) && hasFields(to) && getType(from) === getType(to))
    for (const key of Object.keys(to)) yield* listChanges(from[key], to[key], [...path, key]);
  else if (!isDeepStrictEqual(from, to)) yield { path, from, to };
}

function* checkExpiry({ name, before, after }: TableCounts, runningTtlMs: number, ttlMs: number) {
  const show = (ms: number): string => (ms === Infinity ? "none" : `${ms} ms`);
  const change = `The default TTL of ${name} changes from ${show(runningTtlMs)} to ${show(ttlMs)}.`;
  if (ttlMs > runningTtlMs)
    yield createNote("expiry", `${change} That extends the rows that have the default.`);
  if (ttlMs < runningTtlMs && before.rows > 0)
    yield createHarm(
      "expiry",
      `${change} It applies to each row from its next write, and to the rows that an earlier deploy has extended.`,
    );
  const added = after.rows - after.expiring - (before.rows - before.expiring);
  if (added > 0 && ttlMs < Infinity) {
    const message = `${formatCount(added, "more row")} of ${name} will never expire. A migration applies no default TTL, so pass ttlMs to set().`;
    yield createNote("expiry", message);
  }
}
