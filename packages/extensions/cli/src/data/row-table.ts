import { toTemporalText } from "@octopii/common";
import type { Row } from "@octopii/store/admin";
import { measureWidth, showTime, truncate } from "../terminal/text.ts";
import { isRecord, showKey, showValue } from "./json.ts";

const maxFields = 12;
const maxCellColumns = 60;
const minCellColumns = 10;
const defaultGap = "  ";

/**
 * Renders rows for a terminal, with a column for each field if all values are objects. Keys are
 * never shortened, so that they can be copied.
 */
export function renderRows(rows: readonly Row[], width: number | undefined): string {
  const fields = listFields(rows);
  const hasExpiry = rows.some(({ expiresAt }) => expiresAt !== undefined);
  const head = ["key", ...(fields?.map(showKey) ?? ["value"]), ...(hasExpiry ? ["(expires)"] : [])];
  const body = rows.map(({ key, value, expiresAt }) => [
    showKey(key),
    ...(fields?.map((name) => showField(value as object, name)) ?? [showCell(value)]),
    ...(hasExpiry ? [expiresAt === undefined ? "" : showTime(expiresAt)] : []),
  ]);
  const shorten = (limit: number): string[][] =>
    [head, ...body].map((cells) =>
      cells.map((cell, at) => (at === 0 ? cell : truncate(cell.slice(0, 4 * limit), limit))),
    );
  const widths = measureColumns(shorten(maxCellColumns));
  const measureLine = (limit: number): number =>
    widths.reduce(
      (sum, one, at) => sum + (at === 0 ? one : defaultGap.length + Math.min(one, limit)),
      0,
    );
  let limit = maxCellColumns;
  while (width && limit > minCellColumns && measureLine(limit) > width) limit--;
  return renderColumns(shorten(limit));
}

/**
 * Aligns cells in columns, and ends each line with a line break. The caller must escape control
 * characters.
 * @param numeric - The indexes of the columns to align to the right.
 */
export function renderColumns(
  lines: readonly string[][],
  numeric: readonly number[] = [],
  gap: string = defaultGap,
): string {
  const widths = measureColumns(lines);
  const pad = (cell: string, at: number): string => {
    const space = " ".repeat((widths[at] as number) - measureWidth(cell));
    return numeric.includes(at) ? space + cell : cell + space;
  };
  return lines.map((cells) => `${cells.map(pad).join(gap).trimEnd()}\n`).join("");
}

function measureColumns(lines: readonly string[][]): number[] {
  const widths: number[] = [];
  for (const cells of lines)
    for (const [at, cell] of cells.entries())
      widths[at] = Math.max(widths[at] ?? 0, measureWidth(cell));
  return widths;
}

function listFields(rows: readonly Row[]): string[] | undefined {
  const names = new Set<string>();
  for (const { value } of rows) {
    if (!isRecord(value)) return undefined;
    for (const name of Object.keys(value)) names.add(name);
    if (names.size > maxFields) return undefined;
  }
  return names.size === 0 ? undefined : [...names];
}

function showField(value: object, name: string): string {
  return Object.hasOwn(value, name) ? showCell(Reflect.get(value, name)) : "";
}

function showCell(value: unknown): string {
  if (value instanceof Date) return value.toISOString();
  return typeof value === "string"
    ? showKey(value)
    : (toTemporalText(value)?.text ?? showValue(value));
}
