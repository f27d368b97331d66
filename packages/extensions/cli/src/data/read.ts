import type { Key } from "@octopii/store";
import type {
  Row,
  RowSelection,
  TableDescription,
  TableRange,
  TableSize,
} from "@octopii/store/admin";
import { runQuery } from "../client/requests.ts";
import { failedError } from "../errors.ts";
import { writeAndDrain } from "../terminal/output.ts";
import { escapeText, formatSize, showTime } from "../terminal/text.ts";
import { describeStore, type ReadCall } from "./calls.ts";
import { formatLine, hasData } from "./export-header.ts";
import { parseKey, parseValue, showKey, showValue } from "./json.ts";
import { renderColumns, renderRows } from "./row-table.ts";

const maxPageRows = 1_000;

export async function listTables(call: ReadCall, { system }: { system?: true }): Promise<void> {
  const { name, revision, tables: all, failedRow } = await describeStore(call);
  const tables: Awaited<ReturnType<typeof measureTable>>[] = [];
  for (const table of all)
    if (system || !table.isSystem) tables.push(await measureTable(table, call));
  const omitted = getNames(all.filter((one) => one.isSystem && !system && hasData(one)));
  if (call.json)
    return void call.io.stdout.write(
      `${showValue({ name, revision, tables, omitted, ...(failedRow && { failedRow }) })}\n`,
    );
  const showSize = ({ rows, bytes }: Partial<TableSize>): string[] =>
    bytes === undefined ? ["-", "-"] : [String(rows), formatSize(bytes)];
  const lines = tables.flatMap((table) => [
    [table.name, "", ...showSize(table), "", ""],
    ...table.indexes.map((index) => [
      table.name,
      index.name,
      ...showSize(index),
      index.fields.join(", ") +
        (index.isUnique ? " (unique)" : "") +
        (index.state === "ready" ? "" : ` (${index.state})`),
      index.declaredBy.join(", "),
    ]),
  ]);
  const problems = tables.flatMap(({ name, indexes }) =>
    indexes.flatMap((one) => one.problems.map(({ message }) => `${name}.${one.name}: ${message}`)),
  );
  const cells = [["table", "index", "rows", "size", "fields", "declared by"], ...lines];
  const owned = getNames(tables.filter(({ isSystem, isReadOnly }) => isReadOnly && !isSystem));
  const notes = [
    ...problems,
    ...(failedRow
      ? [`The migration has failed at row ${showKey(failedRow.key)} of table ${failedRow.table}.`]
      : []),
    ...(owned.length > 0 ? [`Read-only tables of modules: ${owned.join(", ")}.`] : []),
    ...(omitted.length > 0
      ? [
          `System tables with rows: ${omitted.join(", ")}. List them with "octopii data tables --system".`,
        ]
      : []),
    `Store ${name} at revision ${revision}.`,
  ].map(escapeText);
  const text = renderColumns(
    cells.map((line) => line.map(escapeText)),
    [2, 3],
  );
  call.io.stdout.write(`${text}\n${notes.join("\n")}\n`);
}

const getNames = (tables: readonly { name: string }[]): string[] => tables.map(({ name }) => name);

async function measureTable({ indexes: all, ...table }: TableDescription, call: ReadCall) {
  const measure = (index?: string): Promise<TableSize> =>
    runQuery((limits) => call.client.measure(table.name, index, limits), call);
  const indexes: (TableDescription["indexes"][number] & Partial<TableSize>)[] = [];
  for (const index of all)
    indexes.push({ ...index, ...(index.state === "ready" && (await measure(index.name))) });
  return { ...table, ...(await measure()), indexes };
}

export async function getRow(call: ReadCall, table: string, key: string): Promise<void> {
  const { json, io } = call;
  const row = await requireRow(table, parseKey(key), call);
  io.stdout.write(`${json ? formatLine(table, row) : showValue(row.value, 2)}\n`);
  if (!json && row.expiresAt !== undefined)
    io.stderr.write(`Expires at ${showTime(row.expiresAt)}.\n`);
}

/** @throws {CliError} `FAILED` if the row does not exist. */
export async function requireRow(table: string, key: Key, call: ReadCall): Promise<Row> {
  const row = await runQuery((limits) => call.client.get(table, key, limits), call);
  if (row !== undefined) return row;
  const hint = typeof key === "number" ? ` If the key is a string, write '"${key}"'.` : "";
  throw failedError(`Table ${table} has no row ${showKey(key)}.${hint}`);
}

const boundNames = ["prefix", "gt", "gte", "lt", "lte"] as const;

/** The options that select a range. */
export type BoundOptions = Partial<Record<(typeof boundNames)[number], string>>;

/** The options of `octopii data scan`. */
export interface ScanOptions extends BoundOptions {
  readonly index?: string;
  readonly reverse?: true;
  readonly limit: number;
  readonly cursor?: string;
}

export async function scanRows(call: ReadCall, table: string, options: ScanOptions): Promise<void> {
  const { client, json, io } = call;
  const selection = toSelection(table, options);
  const shown: Row[] = [];
  let { cursor, limit: left } = options;
  do {
    const request = { ...selection, cursor, limit: Math.min(left, maxPageRows) };
    const page = await runQuery((limits) => client.page(request, limits), call);
    cursor = page.cursor;
    left -= page.rows.length;
    if (!json) shown.push(...page.rows);
    else {
      const text = page.rows.map((row) => `${formatLine(table, row)}\n`).join("");
      if (!(await writeAndDrain(io.stdout, text))) return;
    }
  } while (cursor !== undefined && left > 0);
  if (shown.length > 0) io.stdout.write(renderRows(shown, io.stdout.columns));
  else if (!json) {
    const isIndexPrefix = options.index !== undefined && options.prefix !== undefined;
    const hint =
      " With --index, --prefix matches whole values. For the start of a text, use --gte.";
    const other = [selection.prefix].flat().find((value) => typeof value === "number");
    const typeHint =
      other === undefined
        ? ""
        : ` If ${other} is stored as a string, put it in double quotes: '"${other}"'.`;
    io.stderr.write(`No rows.${typeHint}${isIndexPrefix ? hint : ""}\n`);
  }
  if (cursor !== undefined)
    io.stderr.write(`More rows follow. Raise --limit, or add --cursor=${cursor}\n`);
}

function toSelection(table: string, options: Partial<ScanOptions>): RowSelection {
  const { index, reverse } = options;
  const bounds = boundNames.flatMap((name) => {
    const text = options[name];
    const parse = index !== undefined ? parseValues : name === "prefix" ? parsePrefix : parseKey;
    return text === undefined ? [] : [[name, parse(text)]];
  });
  return { table, index, reverse, ...Object.fromEntries(bounds) };
}

export const toRange = (table: string, options: BoundOptions): TableRange =>
  toSelection(table, options) as TableRange;

/** Parses `--prefix` like a key, except that `42` is a string, because numbers have no prefixes. */
export function parsePrefix(text: string): Exclude<Key, number> {
  const key = parseKey(text);
  return typeof key === "number" ? text : key;
}

/** Parses the values of an index's leading fields. A single one needs no brackets. */
function parseValues(text: string): unknown[] {
  const isJson = /^[[{]|^(true|false|null)$/.test(text);
  return [isJson ? parseValue(text, "The value for the index") : parseKey(text)].flat();
}
