import { getPrefixRange } from "../../../data/encoding/keys.ts";
import { type Catalog, findIndex, type StoredIndex } from "../../../data/machine/catalog.ts";
import { getRowExpiry } from "../../../data/tables/expiries.ts";
import { findProblem, readProblems } from "../../../data/tables/index-entries.ts";
import type { RowCounts, SchemaCheck, SchemaFinding } from "../../../definition/schema-check.ts";
import type { ReadTransaction } from "../../../execution/executor/transaction.ts";
import { listStoredTables } from "../read-rows.ts";
import { createHarm, createNote, formatCount, Tally } from "./findings.ts";

type TableCounts = SchemaCheck["tables"][number];

/** Yields the rows that have not expired. */
export function* scanTable(
  view: ReadTransaction,
  table: string,
): Generator<{ rowKey: string; stored: Uint8Array; expiresAt: number }> {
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
      yield createNote(
        `index:${table}.${index.name}`,
        `${describe(table, index)} will be dropped.`,
      );
  for (const [table, { indexes }] of view.catalog.tables)
    for (const index of indexes) {
      const problems = new Tally();
      for (const rowKey of readProblems(view, table, index.id)) {
        const problem = findProblem(view, table, index, rowKey);
        if (problem !== null) problems.add(() => problem.message);
      }
      const [name, subject] = [`index:${table}.${index.name}`, describe(table, index)];
      const message = `${subject} cannot be built. Change or delete ${formatCount(problems.count, "row")}.`;
      if (problems.count > 0) yield createHarm(name, message, problems);
      else if (findIndex(earlier, table, index)?.state !== "ready")
        yield createNote(name, `${subject} will be built.`);
    }
}

/** Compares a table's default TTL in the running code with that in the new code. */
export function* checkExpiry(
  { name, before }: TableCounts,
  runningTtlMs: number,
  ttlMs: number,
): Generator<SchemaFinding> {
  const show = (ms: number): string => (ms === Infinity ? "none" : `${ms} ms`);
  const change = `The default TTL of ${name} changes from ${show(runningTtlMs)} to ${show(ttlMs)}.`;
  if (ttlMs > runningTtlMs)
    yield createNote(`ttl:${name}`, `${change} That extends the rows that have the default.`);
  if (ttlMs < runningTtlMs && before.rows > 0)
    yield createHarm(
      `ttl:${name}`,
      runningTtlMs === Infinity
        ? `${change} The existing rows without an expiry get it when the rollout ends.`
        : `${change} It applies to each row from its next write, and to the rows that an earlier deploy has extended.`,
    );
}
