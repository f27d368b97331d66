import { formatValue, type Path } from "@octopii/common";
import { hasFields, isSameValue } from "@octopii/machine-common";
import type { StandardSchema } from "@octopii/rpc";
import { getTableName } from "../../../data/encoding/keys.ts";
import type { Structures } from "../../../data/encoding/structures.ts";
import type { ReadRows } from "../../../data/engine/engine.ts";
import type { Catalog } from "../../../data/machine/catalog.ts";
import { type FilledRow, fillDefaults } from "../../../data/tables/defaults.ts";
import { getRowExpiry } from "../../../data/tables/expiries.ts";
import { formatRowKey } from "../../../data/tables/index-entries.ts";
import { inspectStoredRow } from "../../../data/tables/inspect-row.ts";
import type { StoreDefinition } from "../../../definition/definition.ts";
import type { SchemaFinding } from "../../../definition/schema-check.ts";
import type { ReadTransaction } from "../../../execution/executor/transaction.ts";
import { scanTable } from "./check-tables.ts";
import { createHarm, createNote, formatCount, Tally } from "./findings.ts";

/** The data before the deploy. */
export interface EarlierState {
  readonly readRows: ReadRows;
  readonly catalog: Catalog;
  /** For each of the application's tables, the lists of field names that decode its rows. */
  readonly structures: ReadonlyMap<string, Structures>;
  /** Whether the running code can read a table. */
  isDeclared(table: string): boolean;
  /** Whether the new code gives a table to a module, or takes it from one. */
  isReassigned(table: string): boolean;
}

/** What a deploy can do to a row. `%` stands for the table or field. */
const effects = {
  deleted: "The deploy deletes rows of %.",
  shortened: "The deploy makes rows of % expire earlier.",
  added: "The deploy adds % to existing rows.",
  dropped: "The deploy removes data from %.",
  changed: "The deploy changes the values of %.",
  orphaned: "The new code does not declare data in %. Declare it, or move it in a migration.",
  reassigned:
    "The rows of % pass to or from a module, which may read them differently. Rename the table.",
  rejected: "The schema rejects %. Add a migration, or relax the schema.",
  missing: "Stored rows cannot get the default of %, which a unique index covers. Add a migration.",
  backfilled: "Stored rows get the default of %.",
  converted: "The schema converts %, but reads return the stored value. Add a migration.",
};
type Effect = keyof typeof effects;
type Difference = readonly [effect: Effect, path: Path, detail: string];

/** Names the effect of a value that only the second side has, only the first, or both. */
type Sides = readonly [onlySecond: Effect, onlyFirst: Effect, both: Effect];
const byDeploy: Sides = ["added", "dropped", "changed"];
const bySchema: Sides = ["missing", "orphaned", "converted"];

/** Findings beyond this name only the table, because a dictionary has any number of fields. */
const maxFieldFindings = 200;

/**
 * Reports every difference between a row before the deploy, the row after it, and the new schema's
 * output for that row. Rows with the same effect on the same top-level field share a finding.
 *
 * The check cannot distinguish an intended change from a mistake, so each difference counts as harm
 * until the user accepts it by name.
 */
export async function checkRows(
  earlier: EarlierState,
  view: ReadTransaction,
  { tables, ownedTables }: StoreDefinition,
): Promise<SchemaFinding[]> {
  const found = new Map<string, { effect: Effect; message: string; tally: Tally }>();
  function record(table: string, rowKey: string, differences: Iterable<Difference>): void {
    const counted = new Set<string>();
    for (const [effect, path, detail] of differences) {
      const field = typeof path[0] === "string" ? `${table}.${path[0]}` : table;
      const hasRoom = found.size < maxFieldFindings || found.has(`${effect}:${field}`);
      const subject = hasRoom ? field : `${table}.*`;
      const name = `${effect}:${subject}`;
      if (counted.has(name)) continue;
      counted.add(name);
      const message = effects[effect].replace("%", () => subject);
      const entry = found.getOrInsert(name, { effect, message, tally: new Tally() });
      const place = path.map(String).join(".") || "value";
      entry.tally.add(() => `Row ${formatRowKey(rowKey)}: ${place}: ${detail}`);
    }
  }
  const later = new Map([...earlier.structures.keys()].map((t) => [t, view.getStructures(t)]));
  function* compareStored(table: string, rowKey: string, old: Uint8Array): Generator<Difference> {
    const [before, after] = [earlier.structures.get(table), later.get(table)];
    if (before === undefined || after === undefined) return;
    const expiredAt = getRowExpiry(earlier, table, old);
    if (expiredAt <= view.now) return;
    const stored = view.reader.get(rowKey);
    const expiresAt = stored === undefined ? view.now : getRowExpiry(view, table, stored);
    if (stored === undefined || expiresAt <= view.now) return yield ["deleted", [], "Deleted"];
    if (expiresAt < expiredAt) yield ["shortened", [], `Expires in ${expiresAt - view.now} ms`];
    if (!Object.hasOwn(tables, table) && earlier.isDeclared(table))
      yield ["orphaned", [], "Kept, but unreachable"];
    if (earlier.isReassigned(table)) yield ["reassigned", [], "Kept for another owner"];
    // A module updates its own rows at every election, with or without a deploy.
    if (ownedTables.includes(table) || tables[table]?.isSystem) return;
    if (Buffer.compare(old, stored) !== 0)
      yield* compareValues(before.decode(old), after.decode(stored), byDeploy, []);
  }
  for await (const batch of earlier.readRows())
    for (const [rowKey, old] of batch) {
      const table = getTableName(rowKey);
      record(table, rowKey, compareStored(table, rowKey, old));
    }
  for (const [table, { schema, indexes }] of Object.entries(tables)) {
    if (schema === undefined) continue;
    const structures = view.getStructures(table);
    const unique = indexes.flatMap(({ isUnique, fields }) => (isUnique ? fields : []));
    for (const { rowKey, stored } of scanTable(view, table)) {
      const differences = compareWithSchema(table, schema, () => structures.decode(stored));
      const fill = () => fillDefaults(schema, structures, stored);
      record(table, rowKey, markBackfilled(differences, unique, fill));
    }
  }
  return [...found].map(([name, { effect, message, tally }]) =>
    (effect === "backfilled" ? createNote : createHarm)(
      name,
      `${formatCount(tally.count, "row")}: ${message}`,
      tally,
    ),
  );
}

/** A backfill skips duplicates, so only a volatile default can fill one of the `unique` fields. */
function* markBackfilled(
  differences: Iterable<Difference>,
  unique: readonly string[],
  fill: () => FilledRow,
): Generator<Difference> {
  const isFilled = (path: Path): boolean =>
    !unique.some((field) => `${field.replace("[]", "")}.`.startsWith(`${path.join(".")}.`)) ||
    fill().added.some(({ name, isVolatile }) => isVolatile && name === path.at(-1));
  for (const [effect, path, detail] of differences)
    yield [effect === "missing" && isFilled(path) ? "backfilled" : effect, path, detail];
}

/** @param decode - Returns a new copy of the row, because a schema may change its argument. */
function compareWithSchema(
  table: string,
  schema: StandardSchema,
  decode: () => unknown,
): Iterable<Difference> {
  const { output, issues } = inspectStoredRow(table, schema, decode());
  if (issues.length === 0) return compareValues(decode(), output, bySchema, []);
  return issues.map(({ path, message }) => ["rejected", path, message]);
}

function* compareValues(
  from: unknown,
  to: unknown,
  sides: Sides,
  path: Path,
): Generator<Difference> {
  if (isSameValue(from, to)) return;
  if (hasFields(from) && hasFields(to) && Array.isArray(from) === Array.isArray(to)) {
    const [first, second] = [new Map(Object.entries(from)), new Map(Object.entries(to))];
    for (const key of new Set([...first.keys(), ...second.keys()])) {
      const step = Array.isArray(from) ? Number(key) : key;
      yield* compareValues(first.get(key), second.get(key), sides, [...path, step]);
    }
    return;
  }
  const [onlySecond, onlyFirst, both] = sides;
  if (to === undefined) yield [onlyFirst, path, "Has a value"];
  else if (from === undefined) yield [onlySecond, path, `Would be ${formatValue(to)}`];
  else yield [both, path, `${formatValue(from)} becomes ${formatValue(to)}`];
}
