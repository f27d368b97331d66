import type { Row, StoreDescription, TableDescription } from "@octopii/store/admin";
import { systemClock } from "@octopii/system";
import { showValue } from "./json.ts";

/**
 * The version of the file format. Format 1 lacks the tags of Temporal values and of `Float16Array`,
 * which its reader would import as plain objects.
 */
export const exportFormat = 2;

/** Says where the rows of an export came from. The first line is `{"$export": HEADER}`. */
export interface ExportHeader {
  readonly format: typeof exportFormat;
  /** The name of the store. */
  readonly store: string;
  /** The schema version of the rows. */
  readonly version: number;
  /** The revision at which the store had exactly these rows. */
  readonly revision: number;
  /** Identifies the cluster that has issued the revision. */
  readonly clusterId: number;
  /** When the export was written, in ISO 8601. */
  readonly createdAt: string;
  /** The exported tables. Some may have no rows. */
  readonly tables: readonly string[];
  /** The tables that have rows but are not exported. */
  readonly omitted: readonly { readonly table: string; readonly reason: string }[];
}

/** The last line of an export, without which an import rejects it as truncated. */
export const endMark = '{"$export":"end"}';

export function createExportHeader(
  store: StoreDescription,
  tables: readonly string[],
): ExportHeader {
  return {
    format: exportFormat,
    store: store.name,
    version: store.version,
    revision: store.revision,
    clusterId: store.clusterId,
    createdAt: new Date(systemClock.wallTime()).toISOString(),
    tables,
    omitted: store.tables
      .filter((table) => hasData(table) && !tables.includes(table.name))
      .map((table) => ({ table: table.name, reason: explainOmission(table) })),
  };
}

/** Whether a table has rows that an operator could miss. Every store has rows in `$settings`. */
export const hasData = ({ name, isEmpty }: TableDescription): boolean =>
  !isEmpty && name !== "$settings";

function explainOmission({ name, isReadOnly }: TableDescription): string {
  if (!isReadOnly) return "not selected";
  return name[0] === "$" ? "holds jobs or timers" : "belongs to a module";
}

/** Returns a line for stderr that names the omitted tables, by reason, or "" if there are none. */
export function describeOmissions({ omitted }: ExportHeader): string {
  if (omitted.length === 0) return "";
  const lists = Array.from(
    Map.groupBy(omitted, ({ reason }) => reason),
    ([reason, group]) => `${group.map(({ table }) => table).join(", ")} (${reason})`,
  );
  return `The export leaves out these tables, which have rows: ${lists.join("; ")}. To copy the whole store, use "octopii backup" and "octopii restore".\n`;
}

/** Formats a row without a line break. The result is safe in a terminal. */
export function formatLine(table: string, { key, value, expiresAt, hasDefaultTtl }: Row): string {
  const line = { table, key, value, expiresAt: expiresAt ?? null };
  return showValue(hasDefaultTtl ? { ...line, hasDefaultTtl } : line);
}
